CREATE TABLE akt_meta (version INTEGER NOT NULL, id INTEGER NOT NULL) STRICT;
INSERT INTO akt_meta VALUES (1, random());

CREATE TABLE akt_entities (
    kind TEXT NOT NULL,
    key BLOB NOT NULL,
    epoch INTEGER NOT NULL DEFAULT 1,
    sequence INTEGER NOT NULL DEFAULT 0,
    last_event INTEGER NOT NULL DEFAULT 0,
    state_event INTEGER NOT NULL DEFAULT 0,
    state BLOB,
    PRIMARY KEY (kind, key)
) STRICT;

CREATE TABLE akt_slices (slice INTEGER PRIMARY KEY, position INTEGER NOT NULL) STRICT;

CREATE TABLE akt_events (
    kind TEXT NOT NULL,
    key BLOB NOT NULL,
    number INTEGER NOT NULL,
    slice INTEGER NOT NULL,
    position INTEGER NOT NULL,
    time INTEGER NOT NULL,
    data BLOB NOT NULL,
    PRIMARY KEY (kind, key, number),
    UNIQUE (slice, position)
) STRICT;

CREATE TABLE akt_records (
    kind TEXT NOT NULL,
    key BLOB NOT NULL,
    name BLOB NOT NULL,
    due INTEGER,
    wake INTEGER,
    data BLOB NOT NULL,
    PRIMARY KEY (kind, key, name)
) STRICT;

CREATE INDEX akt_records_due ON akt_records (kind, key, name) WHERE due IS NOT NULL;
CREATE INDEX akt_records_wake ON akt_records (kind, wake) WHERE wake IS NOT NULL;
