-- Follows the scripts that raise the version, in their transaction.
--
-- A node that was paused or cut off during the migration does not read the version again, so these triggers refuse
-- its writes. Every release before 0.2 gives its sessions the two timeouts, and none sets `akt.schema`. Other
-- sessions, such as an operator's, are not affected. Every write of a node includes one of these tables.
CREATE OR REPLACE FUNCTION akt_check_writer() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('akt.schema', true) IS DISTINCT FROM '3'
        AND current_setting('statement_timeout') = '8s'
        AND current_setting('idle_in_transaction_session_timeout') = '5s'
    THEN
        RAISE 'the store was upgraded to akt 0.2; stop this node, and upgrade it' USING ERRCODE = 'insufficient_privilege';
    END IF;
    RETURN NULL;
END $$;

DO $$
DECLARE
    fenced TEXT;
BEGIN
    FOREACH fenced IN ARRAY ARRAY['akt_entities', 'akt_records', 'akt_events', 'akt_projections', 'akt_offsets'] LOOP
        EXECUTE format('DROP TRIGGER IF EXISTS akt_check_writer ON %I', fenced);
        EXECUTE format(
            'CREATE TRIGGER akt_check_writer BEFORE INSERT OR UPDATE OR DELETE ON %I EXECUTE FUNCTION akt_check_writer()',
            fenced
        );
    END LOOP;
END $$;
