CREATE TABLE akt_projections (
    name TEXT COLLATE "C" PRIMARY KEY,
    kind TEXT COLLATE "C" NOT NULL,
    version BIGINT NOT NULL,
    data BYTEA NOT NULL
);

CREATE TABLE akt_offsets (
    kind TEXT COLLATE "C" NOT NULL,
    slice BIGINT NOT NULL,
    projection TEXT COLLATE "C" NOT NULL,
    position BIGINT NOT NULL,
    PRIMARY KEY (kind, slice, projection)
) WITH (fillfactor = 20);

-- Each kind counts its own positions.
DROP TABLE akt_slices;
CREATE TABLE akt_slices (
    kind TEXT COLLATE "C" NOT NULL,
    slice BIGINT NOT NULL,
    position BIGINT NOT NULL,
    PRIMARY KEY (kind, slice)
) WITH (fillfactor = 20);
INSERT INTO akt_slices SELECT kind, slice, max(position) FROM akt_events GROUP BY kind, slice;

-- The slice comes first, so that the planner never uses these indexes to find an entity.
ALTER TABLE akt_events
    DROP CONSTRAINT akt_events_slice_position_key,
    ADD UNIQUE (slice, kind, position),
    ADD is_expired BOOLEAN NOT NULL DEFAULT false;
CREATE INDEX akt_events_expired ON akt_events (slice, kind, position) WHERE is_expired;

UPDATE akt_meta SET version = 2;
