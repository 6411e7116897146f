--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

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

--
-- Name: akt_entities; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_entities (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    epoch bigint DEFAULT 1 NOT NULL,
    sequence bigint DEFAULT 0 NOT NULL,
    last_event bigint DEFAULT 0 NOT NULL,
    state_event bigint DEFAULT 0 NOT NULL,
    state bytea
)
WITH (fillfactor='50');


--
-- Name: akt_events; Type: TABLE; Schema: public; Owner: -
--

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


--
-- Name: akt_meta; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_meta (
    version bigint NOT NULL,
    id bigint NOT NULL
);


--
-- Name: akt_offsets; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_offsets (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    projection text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
)
WITH (fillfactor='20');


--
-- Name: akt_projections; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_projections (
    name text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    data bytea NOT NULL
);


--
-- Name: akt_records; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_records (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    name bytea NOT NULL,
    due bigint,
    wake bigint,
    data bytea NOT NULL
);


--
-- Name: akt_slices; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_slices (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    "position" bigint NOT NULL
)
WITH (fillfactor='20');


--
-- Name: balances; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.balances (
    id text NOT NULL,
    amount integer,
    last integer,
    events integer NOT NULL,
    CONSTRAINT balances_last_check CHECK ((last <> 13))
);


--
-- Name: log; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.log (
    id text
);


--
-- Data for Name: akt_entities; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_entities VALUES ('Account', '\x000000000000000161', 1, 2, 3, 3, NULL);
INSERT INTO public.akt_entities VALUES ('Label', '\x0000000000000001', 1, 1, 1, 1, '\x010c010000000100000004007465787406000000060100000078');
INSERT INTO public.akt_entities VALUES ('Label', '\x0000000000000002', 1, 1, 1, 1, NULL);


--
-- Data for Name: akt_events; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_events VALUES ('Account', '\x000000000000000161', 3, 62, 3, 1798239087256, '\x010d0100000009004465706f73697465640100000001003003000000030102', true);
INSERT INTO public.akt_events VALUES ('Account', '\x000000000000000161', 2, 62, 2, 1798239087256, '\x010d0100000009004465706f7369746564010000000100300300000003010d', true);
INSERT INTO public.akt_events VALUES ('Label', '\x0000000000000001', 1, 48, 1, 1798239087490, '\x010c010000000100000004007465787406000000060100000078', false);
INSERT INTO public.akt_events VALUES ('Label', '\x0000000000000002', 1, 40, 1, 1798239087512, '\x01', false);


--
-- Data for Name: akt_meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_meta VALUES (2, 6774030865813452357);


--
-- Data for Name: akt_offsets; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_offsets VALUES ('Account', 0, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 1, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 2, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 3, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 4, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 5, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 6, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 7, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 8, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 9, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 10, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 11, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 12, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 13, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 14, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 15, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 16, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 17, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 18, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 19, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 20, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 21, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 22, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 23, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 24, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 25, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 26, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 27, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 28, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 29, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 30, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 31, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 32, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 33, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 34, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 35, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 36, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 37, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 38, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 39, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 40, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 41, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 42, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 43, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 44, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 45, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 46, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 47, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 48, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 49, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 50, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 51, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 52, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 53, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 54, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 55, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 56, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 57, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 58, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 59, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 60, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 61, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 63, 'p', 0);
INSERT INTO public.akt_offsets VALUES ('Account', 62, 'p', 1);


--
-- Data for Name: akt_projections; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_projections VALUES ('p', 'Account', 249183954024171, '\x0108070000000301020208000000000900000000090100000003013e03010209000000000b080200000003060aeb66afa20106670000006576656e742032206f66204163636f756e74202261223a206e657720726f7720666f722072656c6174696f6e202262616c616e636573222076696f6c6174657320636865636b20636f6e73747261696e74202262616c616e6365735f6c6173745f636865636b22');


--
-- Data for Name: akt_records; Type: TABLE DATA; Schema: public; Owner: -
--



--
-- Data for Name: akt_slices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_slices VALUES ('Account', 62, 3);
INSERT INTO public.akt_slices VALUES ('Label', 48, 1);
INSERT INTO public.akt_slices VALUES ('Label', 40, 1);


--
-- Data for Name: balances; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.balances VALUES ('a', 1, 1, 1);


--
-- Data for Name: log; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.log VALUES ('a3c1d5326b00c504-62-1-1798239087256');


--
-- Name: akt_entities akt_entities_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_entities
    ADD CONSTRAINT akt_entities_pkey PRIMARY KEY (kind, key);


--
-- Name: akt_events akt_events_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_pkey PRIMARY KEY (kind, key, number);


--
-- Name: akt_events akt_events_slice_kind_position_key; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_slice_kind_position_key UNIQUE (slice, kind, "position");


--
-- Name: akt_offsets akt_offsets_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_offsets
    ADD CONSTRAINT akt_offsets_pkey PRIMARY KEY (kind, slice, projection);


--
-- Name: akt_projections akt_projections_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_projections
    ADD CONSTRAINT akt_projections_pkey PRIMARY KEY (name);


--
-- Name: akt_records akt_records_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_records
    ADD CONSTRAINT akt_records_pkey PRIMARY KEY (kind, key, name);


--
-- Name: akt_slices akt_slices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_slices
    ADD CONSTRAINT akt_slices_pkey PRIMARY KEY (kind, slice);


--
-- Name: balances balances_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.balances
    ADD CONSTRAINT balances_pkey PRIMARY KEY (id);


--
-- Name: akt_events_expired; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_events_expired ON public.akt_events USING btree (slice, kind, "position") WHERE is_expired;


--
-- Name: akt_records_due; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_records_due ON public.akt_records USING btree (kind, key, name) WHERE (due IS NOT NULL);


--
-- Name: akt_records_wake; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_records_wake ON public.akt_records USING btree (kind, wake) WHERE (wake IS NOT NULL);


--
-- PostgreSQL database dump complete
--


