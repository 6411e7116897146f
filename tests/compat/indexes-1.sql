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
CREATE FUNCTION public.akt_begin_build(of_kind text, of_name text, new_build bigint) RETURNS void
    LANGUAGE plpgsql
    SET lock_timeout TO '250ms'
    AS $$
BEGIN
    -- Waits for the writers that have seen the previous state.
    LOCK akt_indexes IN SHARE ROW EXCLUSIVE MODE;
    INSERT INTO akt_indexes (kind, name, state, build, progress) VALUES (of_kind, of_name, 'building', new_build, '')
    ON CONFLICT (kind, name) DO UPDATE SET state = 'building', build = new_build, progress = '';
END $$;
CREATE FUNCTION public.akt_claim_values(kinds text[], names text[], claimed bytea[]) RETURNS bytea[]
    LANGUAGE plpgsql
    SET lock_timeout TO '250ms'
    AS $$
BEGIN
    -- The values of a kind share 1,024 locks, because the server's lock table has a fixed size.
    PERFORM pg_advisory_xact_lock(scope, bucket) FROM (
        SELECT DISTINCT 'akt_indexes'::regclass::int # hashtext(kind), hashtext(name || encode(value, 'hex')) & 1023
        FROM unnest(kinds, names, claimed) c (kind, name, value) ORDER BY 1, 2
    ) locks (scope, bucket);
    RETURN ARRAY (
        SELECT (
            SELECT v.key FROM akt_index_values v WHERE v.value = c.value
                AND ~v.index_id = (SELECT ~x.id FROM akt_indexes x WHERE (x.kind, x.name) = (c.kind, c.name))
            LIMIT 1
        ) FROM unnest(kinds, names, claimed) WITH ORDINALITY c (kind, name, value, place) ORDER BY place
    );
END $$;
CREATE FUNCTION public.akt_drop_index(of_kind text, of_name text, page bigint) RETURNS boolean
    LANGUAGE plpgsql
    SET lock_timeout TO '250ms'
    AS $$
DECLARE
    target BIGINT := (SELECT id FROM akt_indexes WHERE (kind, name) = (of_kind, of_name));
BEGIN
    IF EXISTS (SELECT FROM akt_index_values WHERE index_id = target OFFSET page) THEN
        UPDATE akt_indexes SET state = 'stale' WHERE (kind, name, id) = (of_kind, of_name, target);
        DELETE FROM akt_index_values WHERE ctid = ANY (ARRAY (
            SELECT ctid FROM akt_index_values WHERE index_id = target LIMIT page FOR UPDATE SKIP LOCKED
        ));
        RETURN false;
    ELSIF target IS NOT NULL THEN
        -- Waits for the writers that may still add values.
        LOCK akt_indexes IN SHARE ROW EXCLUSIVE MODE;
        DELETE FROM akt_index_values WHERE index_id = target;
        DELETE FROM akt_indexes WHERE (kind, name, id) = (of_kind, of_name, target);
    END IF;
    RETURN true;
END $$;
CREATE FUNCTION public.akt_entity_changed() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);
    LOCK akt_indexes IN ROW EXCLUSIVE MODE;
    IF TG_OP = 'DELETE' OR NEW.kind <> OLD.kind THEN
        DELETE FROM akt_index_values
        WHERE index_id = ANY (ARRAY (SELECT id FROM akt_indexes WHERE kind = OLD.kind)) AND key = OLD.key;
    END IF;
    IF TG_OP = 'DELETE' OR NOT EXISTS (SELECT FROM akt_indexes WHERE kind = NEW.kind) THEN
        RETURN NULL;
    ELSIF (NEW.kind, NEW.last_event, NEW.state_event, NEW.state)
        IS NOT DISTINCT FROM (OLD.kind, OLD.last_event, OLD.state_event, OLD.state) THEN
        RETURN NULL;
    ELSIF NEW.state IS NULL AND NEW.last_event <= NEW.state_event THEN
        INSERT INTO akt_index_values SELECT id, NEW.key, NEW.sequence FROM akt_indexes WHERE kind = NEW.kind
        ON CONFLICT (index_id, key) DO UPDATE SET sequence = excluded.sequence, value = NULL;
    ELSE
        UPDATE akt_indexes SET state = 'stale' WHERE kind = NEW.kind AND state <> 'stale';
    END IF;
    RETURN NULL;
END $$;
CREATE FUNCTION public.akt_fill_index(of_kind text, of_name text, of_build bigint, is_unique boolean, old_progress bytea, new_progress bytea, keys bytea[], epochs bigint[], sequences bigint[], filled bytea[], OUT changed boolean[], OUT holders bytea[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    target BIGINT;
    holder BYTEA;
    w RECORD;
BEGIN
    LOCK akt_indexes IN ROW EXCLUSIVE MODE;
    -- Excludes other builders. Writers lock the index's row last, so locking it here could deadlock.
    PERFORM pg_advisory_xact_lock(id) FROM akt_indexes WHERE (kind, name) = (of_kind, of_name);
    SELECT id INTO target FROM akt_indexes
    WHERE (kind, name, build, progress, state) = (of_kind, of_name, of_build, old_progress, 'building');
    IF NOT FOUND THEN
        RETURN;
    END IF;
    changed := '{}';
    holders := '{}';
    FOR w IN SELECT * FROM unnest(keys, epochs, sequences, filled) u (key, epoch, sequence, value) LOOP
        holder := NULL;
        -- This lock prevents the removal of the row, but no write.
        PERFORM FROM akt_entities
        WHERE (kind, key, epoch) = (of_kind, w.key, w.epoch) AND sequence >= w.sequence FOR KEY SHARE;
        changed := array_append(changed, NOT FOUND);
        IF FOUND AND NOT EXISTS (
            SELECT FROM akt_index_values WHERE (index_id, key) = (target, w.key) AND sequence > w.sequence
        ) THEN
            IF is_unique THEN
                SELECT key INTO holder FROM akt_index_values WHERE ~index_id = ~target AND value = w.value AND key <> w.key;
            END IF;
            INSERT INTO akt_index_values AS v VALUES (target, w.key, w.sequence, CASE WHEN holder IS NULL THEN w.value END)
            ON CONFLICT (index_id, key) DO UPDATE SET sequence = excluded.sequence, value = excluded.value
            WHERE v.sequence <= excluded.sequence;
        END IF;
        holders := array_append(holders, holder);
    END LOOP;
    UPDATE akt_indexes SET progress = new_progress WHERE (kind, name) = (of_kind, of_name);
END $$;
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
CREATE TABLE public.akt_index_values (
    index_id bigint NOT NULL,
    key bytea NOT NULL,
    sequence bigint NOT NULL,
    value bytea
);
CREATE TABLE public.akt_indexes (
    kind text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    id bigint DEFAULT hashtextextended((gen_random_uuid())::text, (0)::bigint) NOT NULL,
    state text NOT NULL,
    build bigint NOT NULL,
    progress bytea NOT NULL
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
INSERT INTO public.akt_entities VALUES ('User', '\x61', 1, 1, 0, 0, '\x30', NULL);
INSERT INTO public.akt_index_values VALUES (-1624273284670801833, '\x61', 1, '\x61406578616d706c652e636f6d');
INSERT INTO public.akt_indexes VALUES ('User', 'email', -1624273284670801833, 'complete', 1, '\x');
INSERT INTO public.akt_meta VALUES (2, -4891501255388413427, 2);
SELECT pg_catalog.setval('public.akt_records_ordinal', 1, false);
ALTER TABLE ONLY public.akt_entities
    ADD CONSTRAINT akt_entities_pkey PRIMARY KEY (kind, key);
ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_pkey PRIMARY KEY (kind, key, number);
ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_slice_kind_position_key UNIQUE (slice, kind, "position");
ALTER TABLE ONLY public.akt_index_values
    ADD CONSTRAINT akt_index_values_pkey PRIMARY KEY (index_id, key);
ALTER TABLE ONLY public.akt_indexes
    ADD CONSTRAINT akt_indexes_pkey PRIMARY KEY (kind, name);
ALTER TABLE ONLY public.akt_meta
    ADD CONSTRAINT akt_meta_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.akt_offsets
    ADD CONSTRAINT akt_offsets_pkey PRIMARY KEY (kind, slice, projection);
ALTER TABLE ONLY public.akt_projections
    ADD CONSTRAINT akt_projections_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.akt_records
    ADD CONSTRAINT akt_records_pkey PRIMARY KEY (kind, key, name);
ALTER TABLE ONLY public.akt_slices
    ADD CONSTRAINT akt_slices_pkey PRIMARY KEY (kind, slice);
CREATE INDEX akt_events_expired ON public.akt_events USING btree (slice, kind, "position") WHERE is_expired;
CREATE INDEX akt_index_values_order ON public.akt_index_values USING btree (((~ index_id)), value, key) WHERE (value IS NOT NULL);
CREATE INDEX akt_records_due ON public.akt_records USING btree (kind, key, name) WHERE (due IS NOT NULL);
CREATE INDEX akt_records_wake ON public.akt_records USING btree (kind, wake) WHERE (wake IS NOT NULL);
CREATE TRIGGER akt_entity_imported AFTER INSERT ON public.akt_entities FOR EACH ROW WHEN (((new.state IS NOT NULL) OR (new.last_event > new.state_event))) EXECUTE FUNCTION public.akt_entity_changed();
CREATE TRIGGER akt_entity_removed AFTER DELETE ON public.akt_entities FOR EACH ROW EXECUTE FUNCTION public.akt_entity_changed();
CREATE TRIGGER akt_entity_updated AFTER UPDATE OF kind, state ON public.akt_entities FOR EACH ROW WHEN ((current_setting('akt.checks_indexes'::text, true) IS DISTINCT FROM 'on'::text)) EXECUTE FUNCTION public.akt_entity_changed();
