ALTER TABLE akt_entities ADD summary BYTEA;
ALTER TABLE akt_meta ADD revision BIGINT NOT NULL DEFAULT 1;
