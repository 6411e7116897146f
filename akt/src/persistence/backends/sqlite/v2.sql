CREATE TABLE akt_projections (
    name TEXT PRIMARY KEY,
    kind TEXT NOT NULL,
    version INTEGER NOT NULL,
    data BLOB NOT NULL
) STRICT;

CREATE TABLE akt_offsets (
    kind TEXT NOT NULL,
    slice INTEGER NOT NULL,
    projection TEXT NOT NULL,
    position INTEGER NOT NULL,
    PRIMARY KEY (kind, slice, projection)
) STRICT, WITHOUT ROWID;

-- Each kind counts its own positions.
DROP TABLE akt_slices;
CREATE TABLE akt_slices (
    kind TEXT NOT NULL,
    slice INTEGER NOT NULL,
    position INTEGER NOT NULL,
    PRIMARY KEY (kind, slice)
) STRICT, WITHOUT ROWID;
INSERT INTO akt_slices SELECT kind, slice, max(position) FROM akt_events GROUP BY kind, slice;

ALTER TABLE akt_events RENAME TO akt_events_1;
CREATE TABLE akt_events (
    kind TEXT NOT NULL,
    key BLOB NOT NULL,
    number INTEGER NOT NULL,
    slice INTEGER NOT NULL,
    position INTEGER NOT NULL,
    time INTEGER NOT NULL,
    is_expired INTEGER NOT NULL,
    data BLOB NOT NULL,
    PRIMARY KEY (kind, key, number),
    UNIQUE (slice, kind, position)
) STRICT;
INSERT INTO akt_events SELECT kind, key, number, slice, position, time, FALSE, data FROM akt_events_1;
DROP TABLE akt_events_1;
CREATE INDEX akt_events_expired ON akt_events (slice, kind, position) WHERE is_expired;

UPDATE akt_meta SET version = 2;
