CREATE TABLE public.states (
    role text NOT NULL,
    name text NOT NULL,
    claim bigint DEFAULT 1 NOT NULL,
    value json,
    save bigint DEFAULT 0 NOT NULL,
    alarm timestamp(3) with time zone,
    empty boolean DEFAULT false NOT NULL
);
INSERT INTO public.states VALUES ('stores', 'entities/reminders', 2152690099976053161, '"f6778b5b415fc6e6"', 2, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'später', 1681813236509303789, '{"text":"größe","due":4102444800125}', 6, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/reminders', 'never', 2399263295057655741, '{"text":"größe"}', 9, NULL, false);
INSERT INTO public.states VALUES ('entities/reminders', 'due', 170557518577787649, '{"text":"größe","due":1700000000000}', 10, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('entities/reminders', 'deleted', 424771994251511355, NULL, 13, NULL, true);
INSERT INTO public.states VALUES ('stores', 'entities/outboxes', 940327019854769879, '"998ea0a1c71c94df"', 15, NULL, false);
INSERT INTO public.states VALUES ('entities/outboxes', 'due', 1111776052983174338, '{"times":[4000000000000,1700000000000]}', 18, '2023-11-14 22:13:20+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'später', 1175043287479884859, '{"times":[5000000000000,4102444800125]}', 20, '2100-01-01 00:00:00.125+00', false);
INSERT INTO public.states VALUES ('entities/outboxes', 'never', 3500602228194069683, '{"times":[]}', 22, NULL, false);
ALTER TABLE ONLY public.states
    ADD CONSTRAINT states_pkey PRIMARY KEY (role, name);
CREATE INDEX states_alarms ON public.states USING btree (role, alarm, name) WHERE (alarm IS NOT NULL);
CREATE INDEX states_empty ON public.states USING btree (role, name) WHERE empty;
