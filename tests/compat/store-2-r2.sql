SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.akt_entities (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    epoch bigint DEFAULT 1 NOT NULL,
    sequence bigint DEFAULT 0 NOT NULL,
    last_event bigint DEFAULT 0 NOT NULL,
    state_event bigint DEFAULT 0 NOT NULL,
    state bytea,
    summary bytea
)
WITH (fillfactor='50');
CREATE TABLE public.akt_events (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    number bigint NOT NULL,
    slice bigint NOT NULL,
    "position" bigint NOT NULL,
    "time" bigint NOT NULL,
    data bytea NOT NULL,
    is_expired boolean DEFAULT false NOT NULL
);
CREATE TABLE public.akt_meta (
    version bigint NOT NULL,
    id bigint NOT NULL,
    revision bigint DEFAULT 1 NOT NULL
);
CREATE TABLE public.akt_offsets (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    projection text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
)
WITH (fillfactor='20');
CREATE TABLE public.akt_projections (
    name text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    data bytea NOT NULL
);
CREATE SEQUENCE public.akt_records_ordinal
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
CREATE TABLE public.akt_records (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    name bytea NOT NULL,
    due bigint,
    wake bigint,
    data bytea NOT NULL,
    ordinal bigint DEFAULT nextval('public.akt_records_ordinal'::regclass)
);
CREATE TABLE public.akt_slices (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    "position" bigint NOT NULL
)
WITH (fillfactor='20');
INSERT INTO public.akt_entities VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 1, 12, 12, 10, '\x010c0100000002000000070062616c616e6365030000000301140f00616b742e66697273745f6576656e740a00000003080100000000000000', NULL);
INSERT INTO public.akt_entities VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 1, 2, 0, 0, '\x010c010000000200000005006974656d73080000000801000000030101040074657874050000000600000000', '\x01000000000000000200000000000000010000000000000000');
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 6, 54, 6, 372, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 7, 54, 7, 373, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 8, 54, 8, 374, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 9, 54, 9, 375, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 10, 54, 10, 376, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 11, 54, 11, 379, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_events VALUES ('Account', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', 12, 54, 12, 381, '\x010d0100000009004465706f73697465640100000001003003000000030102', false);
INSERT INTO public.akt_meta VALUES (2, 7995487581272799192, 2);
INSERT INTO public.akt_records VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', '\x6b0933b9ee697427732022c3a92200f09f98803b202d2d', NULL, NULL, '\x01080200000003000b07750000000d0000000002004f6b04000000010030030000000301010800616b742e74696d65050000000b03027f010d00616b742e617267756d656e74731a0000000b07140000005acd4d35018411118eb5d47743eba17cc68781750d00616b742e726574656e74696f6e0b0000000b08020000000301030300', 1);
INSERT INTO public.akt_records VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', '\x7261', 500387, 500387, '\x0108040000000304eeb9330907160000000c010000000100000004006974656d030000000301020a0a', 2);
INSERT INTO public.akt_records VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', '\x7262', 1000387, 1000387, '\x0108040000000304eeb9330907160000000c010000000100000004006974656d030000000301030b030340420f0a', 3);
INSERT INTO public.akt_records VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', '\x7263', 3600000, 3600000, '\x0108040000000304eeb9330907160000000c010000000100000004006974656d030000000301040a0b0802000000060900000030202a202a202a202a0603000000555443', 4);
INSERT INTO public.akt_records VALUES ('List', '\x0000000000000012697427732022c3a92200f09f98803b202d2d', '\x73b30098d553e9ae82000000000000000000000000000000010000000000000012697427732022c3a92200f09f98803b202d2d', 0, 5390, '\x0108040000000304eeb9330907280000000c010000000200000004006974656d030000000301050800616b742e73656e7404000000030286010a0a', 5);
INSERT INTO public.akt_slices VALUES ('Account', 54, 12);
SELECT pg_catalog.setval('public.akt_records_ordinal', 5, true);
ALTER TABLE ONLY public.akt_entities
    ADD CONSTRAINT akt_entities_pkey PRIMARY KEY (kind, key);
ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_pkey PRIMARY KEY (kind, key, number);
ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_slice_kind_position_key UNIQUE (slice, kind, "position");
ALTER TABLE ONLY public.akt_offsets
    ADD CONSTRAINT akt_offsets_pkey PRIMARY KEY (kind, slice, projection);
ALTER TABLE ONLY public.akt_projections
    ADD CONSTRAINT akt_projections_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.akt_records
    ADD CONSTRAINT akt_records_pkey PRIMARY KEY (kind, key, name);
ALTER TABLE ONLY public.akt_slices
    ADD CONSTRAINT akt_slices_pkey PRIMARY KEY (kind, slice);
CREATE INDEX akt_events_expired ON public.akt_events USING btree (slice, kind, "position") WHERE is_expired;
CREATE INDEX akt_records_due ON public.akt_records USING btree (kind, key, name) WHERE (due IS NOT NULL);
CREATE INDEX akt_records_order ON public.akt_records USING btree (kind, key, due, ordinal NULLS FIRST, name) WHERE (due IS NOT NULL);
CREATE INDEX akt_records_wake ON public.akt_records USING btree (kind, wake) WHERE (wake IS NOT NULL);
GRANT USAGE ON SEQUENCE public.akt_records_ordinal TO PUBLIC;
