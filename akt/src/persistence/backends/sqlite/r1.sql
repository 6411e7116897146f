ALTER TABLE akt_entities ADD COLUMN summary BLOB;

-- An index ends with the rowid, and a new row gets a higher one than all existing rows.
CREATE INDEX akt_records_order ON akt_records (kind, key, due) WHERE due IS NOT NULL;

ALTER TABLE akt_meta ADD COLUMN revision INTEGER NOT NULL DEFAULT 0;
UPDATE akt_meta SET revision = 1;
