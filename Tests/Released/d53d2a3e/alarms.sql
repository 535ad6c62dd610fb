CREATE TABLE public.states (
    role text NOT NULL,
    name text NOT NULL,
    claim bigint DEFAULT 1 NOT NULL,
    value json,
    save bigint DEFAULT 0 NOT NULL,
    alarm timestamp(3) with time zone,
    empty boolean DEFAULT false NOT NULL
);
INSERT INTO public.states VALUES ('stores', 'entities/reminders', 3570572676762289976, '"8f9e1299a3d11c2d"', 2, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'später', 1976779575918793697, '{"text":"größe","due":4102444800125}', 6, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/reminders', 'due', 109608519143811667, '{"due":1700000000000,"text":"größe"}', 9, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('entities/reminders', 'never', 3633850494328458934, '{"text":"größe"}', 10, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'deleted', 827382466693867895, NULL, 13, NULL, true);
INSERT INTO public.states VALUES ('stores', 'entities/outboxes', 3762289741530594166, '"2c93cf84e7dafea4"', 15, NULL, false);
INSERT INTO public.states VALUES ('entities/outboxes', 'später', 323205199454354408, '{"times":[5000000000000,4102444800125]}', 21, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'due', 1928685245521984848, '{"times":[4000000000000,1700000000000]}', 22, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'never', 3700229524338436822, '{"times":[]}', 24, NULL, false);
ALTER TABLE ONLY public.states
    ADD CONSTRAINT states_pkey PRIMARY KEY (role, name);
CREATE INDEX states_alarms ON public.states USING btree (role, alarm, name) WHERE (alarm IS NOT NULL);
CREATE INDEX states_empty ON public.states USING btree (role, name) WHERE empty;
