DO $$
DECLARE
    -- More ordinals than other sessions can take while this block runs.
    margin CONSTANT BIGINT := 1000000;
    missing TEXT;
    stored BIGINT;
    issued BIGINT;
    target BIGINT;
BEGIN
    SELECT string_agg(name, '`, `') INTO missing FROM unnest(ARRAY[
        'akt_entities', 'akt_events', 'akt_slices', 'akt_records', 'akt_projections', 'akt_offsets',
        to_regclass('akt_indexes')::text, to_regclass('akt_index_values')::text
    ]) name WHERE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = to_regclass(name) AND indisprimary);
    IF missing IS NOT NULL THEN
        RAISE 'the table or the primary key of `%` is missing; restore the whole schema', missing
        USING ERRCODE = 'undefined_object';
    END IF;

    -- Logical replication does not copy sequences, and finding the highest ordinal would read every reminder.
    -- So the sequence is advanced to the time in microseconds, which grows faster than it. A sample covers
    -- a wrong clock, and tells a role that may not advance the sequence whether it can do without.
    SELECT max(ordinal) INTO stored FROM (SELECT ordinal FROM akt_records WHERE due IS NOT NULL LIMIT 10000) sample;
    -- The next commit flushes this change too.
    SET LOCAL synchronous_commit = off;
    PERFORM pg_advisory_xact_lock(hashtext('akt_records_ordinal'));
    issued := nextval('akt_records_ordinal');
    target := greatest(
        (date_part('epoch', clock_timestamp()) * 1e6)::bigint, CASE WHEN stored >= issued THEN stored + margin END
    );
    IF target >= issued + margin AND has_sequence_privilege('akt_records_ordinal', 'UPDATE') THEN
        PERFORM setval('akt_records_ordinal', target);
    ELSIF stored >= issued THEN
        RAISE 'the sequence `akt_records_ordinal` is behind its table, which would reorder durable sends; '
            'start one node as its owner, or grant this role `UPDATE` on it'
        USING ERRCODE = 'insufficient_privilege';
    END IF;
END $$
