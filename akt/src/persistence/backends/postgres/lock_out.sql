-- Precedes the scripts that raise the version, in their transaction.
--
-- A running node polls the tables at least once a second. So this locks them, and fails as soon as a session waits
-- for one. Any role can see that, also through a pooler, and it delays a running cluster by only one check.
DO $$
DECLARE
    tables CONSTANT regclass[] := array_remove(ARRAY[
        to_regclass('akt_entities'), to_regclass('akt_records'), to_regclass('akt_events'),
        to_regclass('akt_slices'), to_regclass('akt_projections'), to_regclass('akt_offsets')
    ], NULL);
    deadline TIMESTAMPTZ;
    waiter TEXT;
BEGIN
    EXECUTE 'LOCK ' || array_to_string(tables, ', ') || ' IN ACCESS EXCLUSIVE MODE';
    deadline := clock_timestamp() + interval '3 seconds';
    WHILE clock_timestamp() < deadline LOOP
        PERFORM pg_sleep(0.01), pg_stat_clear_snapshot();
        -- An autovacuum worker has no user.
        SELECT concat('PID ', pid, ' of the role ', usename, ' from ' || host(client_addr)) INTO waiter
        FROM pg_locks JOIN pg_stat_activity USING (pid)
        WHERE NOT granted AND database = datid AND datname = current_database()
            AND relation = ANY (tables::oid[]) AND usesysid IS NOT NULL;
        IF FOUND THEN
            RAISE 'the session with % is using it', waiter USING ERRCODE = 'object_in_use';
        END IF;
    END LOOP;
END $$;
