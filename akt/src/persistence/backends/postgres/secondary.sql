-- This script also repairs a database that has only some of these objects.
DROP FUNCTION IF EXISTS akt_entity_changed, akt_claim_values, akt_begin_build, akt_fill_index, akt_drop_index CASCADE;

CREATE TABLE IF NOT EXISTS akt_indexes (
    kind TEXT COLLATE "C" NOT NULL,
    name TEXT COLLATE "C" NOT NULL,
    id BIGINT NOT NULL DEFAULT hashtextextended(gen_random_uuid()::text, 0),
    state TEXT NOT NULL,
    build BIGINT NOT NULL,
    progress BYTEA NOT NULL,
    PRIMARY KEY (kind, name)
);

-- A row without a value keeps a build from storing an older one.
CREATE TABLE IF NOT EXISTS akt_index_values (
    index_id BIGINT NOT NULL,
    key BYTEA NOT NULL,
    sequence BIGINT NOT NULL,
    value BYTEA,
    PRIMARY KEY (index_id, key)
);

-- Without the triggers, the indexes may have missed deletions, whose values no build would remove.
UPDATE akt_indexes SET state = 'stale';
TRUNCATE akt_index_values;

-- Searches by value name `~index_id`, so that the planner never uses the primary key for them.
CREATE INDEX IF NOT EXISTS akt_index_values_order ON akt_index_values ((~index_id), value, key) WHERE value IS NOT NULL;

-- Locks unique values, and returns the key that has each. Unlike its caller, it sees the commits that it waited for.
-- The timeout applies to each step of halving a batch, and all steps must end before its other writes expire.
CREATE FUNCTION akt_claim_values(kinds TEXT[], names TEXT[], claimed BYTEA[]) RETURNS BYTEA[]
LANGUAGE plpgsql SET lock_timeout = '250ms' AS $$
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

CREATE FUNCTION akt_begin_build(of_kind TEXT, of_name TEXT, new_build BIGINT) RETURNS void
LANGUAGE plpgsql SET lock_timeout = '250ms' AS $$
BEGIN
    -- Waits for the writers that have seen the previous state.
    LOCK akt_indexes IN SHARE ROW EXCLUSIVE MODE;
    INSERT INTO akt_indexes (kind, name, state, build, progress) VALUES (of_kind, of_name, 'building', new_build, '')
    ON CONFLICT (kind, name) DO UPDATE SET state = 'building', build = new_build, progress = '';
END $$;

-- Returns NULL if the build has ended or advanced. Otherwise, each entity has an element in both arrays.
CREATE FUNCTION akt_fill_index(
    of_kind TEXT, of_name TEXT, of_build BIGINT, is_unique BOOLEAN, old_progress BYTEA, new_progress BYTEA,
    keys BYTEA[], epochs BIGINT[], sequences BIGINT[], filled BYTEA[],
    OUT changed BOOLEAN[], OUT holders BYTEA[]
) LANGUAGE plpgsql AS $$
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

-- The last argument is unused. It keeps the signature of the function that akt 0.1 has stored.
CREATE FUNCTION akt_drop_index(of_kind TEXT, of_name TEXT, BIGINT) RETURNS BOOLEAN
LANGUAGE plpgsql SET lock_timeout = '250ms' AS $$
DECLARE
    target BIGINT := (SELECT id FROM akt_indexes WHERE (kind, name) = (of_kind, of_name));
BEGIN
    IF target IS NOT NULL THEN
        -- Waits for the writers that may still add values.
        LOCK akt_indexes IN SHARE ROW EXCLUSIVE MODE;
        DELETE FROM akt_index_values WHERE index_id = target;
        DELETE FROM akt_indexes WHERE (kind, name, id) = (of_kind, of_name, target);
    END IF;
    RETURN true;
END $$;

-- Runs as its owner, because the writer may have no privileges on the new tables.
CREATE FUNCTION akt_entity_changed() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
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

-- A commit that sets `akt.checks_indexes` maintains the indexes itself.
CREATE TRIGGER akt_entity_updated AFTER UPDATE OF kind, state ON akt_entities FOR EACH ROW
WHEN (current_setting('akt.checks_indexes', true) IS DISTINCT FROM 'on')
EXECUTE FUNCTION akt_entity_changed();

CREATE TRIGGER akt_entity_imported AFTER INSERT ON akt_entities FOR EACH ROW
WHEN (NEW.state IS NOT NULL OR NEW.last_event > NEW.state_event) EXECUTE FUNCTION akt_entity_changed();

CREATE TRIGGER akt_entity_removed AFTER DELETE ON akt_entities FOR EACH ROW EXECUTE FUNCTION akt_entity_changed();

REVOKE ALL ON FUNCTION akt_entity_changed FROM PUBLIC;
-- These run with the privileges of their caller.
GRANT EXECUTE ON FUNCTION akt_claim_values, akt_begin_build, akt_fill_index, akt_drop_index TO PUBLIC;

-- Each role may use the new tables as it may use `akt_entities`.
DO $$
DECLARE
    granted RECORD;
BEGIN
    FOR granted IN
        SELECT privilege_type, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS grantee
        FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) WHERE oid = 'akt_entities'::regclass
    LOOP
        EXECUTE format('GRANT %s ON akt_indexes, akt_index_values TO %s', granted.privilege_type, granted.grantee);
    END LOOP;
END $$;
