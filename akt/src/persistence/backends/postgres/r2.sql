-- A default in the first statement would rewrite the table. Existing rows keep NULL, and sort first.
ALTER TABLE akt_records ADD ordinal BIGINT;
-- `OWNED BY` would fail for a role that is only a member of the table's owner.
CREATE SEQUENCE IF NOT EXISTS akt_records_ordinal;
ALTER TABLE akt_records ALTER ordinal SET DEFAULT nextval('akt_records_ordinal');

-- Every role that inserts records now uses the sequence.
GRANT USAGE ON SEQUENCE akt_records_ordinal TO PUBLIC;

UPDATE akt_meta SET revision = 2;
