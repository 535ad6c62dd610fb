CREATE TABLE public.states (
    role text NOT NULL,
    name text NOT NULL,
    claim bigint DEFAULT 1 NOT NULL,
    value json,
    save bigint DEFAULT 0 NOT NULL,
    alarm timestamp(3) with time zone,
    empty boolean DEFAULT false NOT NULL
);
INSERT INTO public.states VALUES ('stores', 'entities/reminders', 840359464826550760, '"691a6c56366b5760"', 2, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'später', 2761674566013165320, '{"text":"größe","due":4102444800125}', 6, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/reminders', 'never', 1408992338911070754, '{"text":"größe"}', 8, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'deleted', 586061882047057066, NULL, 12, NULL, true);
INSERT INTO public.states VALUES ('entities/reminders', 'due', 2813827716162758468, '{"text":"größe","due":1700000000000}', 13, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('stores', 'entities/outboxes', 1625395656360255415, '"35bf07342bade5c7"', 15, NULL, false);
INSERT INTO public.states VALUES ('entities/outboxes', 'due', 4007584256064614123, '{"times":[4000000000000,1700000000000]}', 17, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'später', 2371458476870694046, '{"times":[5000000000000,4102444800125]}', 19, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'never', 654451876622788248, '{"times":[]}', 22, NULL, false);
ALTER TABLE ONLY public.states
    ADD CONSTRAINT states_pkey PRIMARY KEY (role, name);
CREATE INDEX states_alarms ON public.states USING btree (role, alarm, name) WHERE (alarm IS NOT NULL);
CREATE INDEX states_empty ON public.states USING btree (role, name) WHERE empty;
