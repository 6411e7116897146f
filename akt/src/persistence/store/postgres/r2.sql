-- Autovacuum gives way only after `deadlock_timeout`. Waiting for this lock blocks no reads or writes.
SET LOCAL lock_timeout = '2s';
LOCK akt_records IN SHARE UPDATE EXCLUSIVE MODE;
-- A statement that waits for an exclusive lock blocks all later ones, so it gives up quickly.
SET LOCAL lock_timeout = '250ms';

-- A default in the first statement would rewrite the table. Existing rows keep NULL, and sort first.
ALTER TABLE akt_records ADD ordinal BIGINT;
-- `OWNED BY` would fail for a role that is only a member of the table's owner.
CREATE SEQUENCE IF NOT EXISTS akt_records_ordinal;
ALTER TABLE akt_records ALTER ordinal SET DEFAULT nextval('akt_records_ordinal');

-- Every role that inserts records now uses the sequence.
GRANT USAGE ON SEQUENCE akt_records_ordinal TO PUBLIC;

UPDATE akt_meta SET revision = 2;
