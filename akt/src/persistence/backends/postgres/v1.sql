CREATE TABLE akt_meta (version BIGINT NOT NULL, id BIGINT PRIMARY KEY);
INSERT INTO akt_meta VALUES (1, hashtextextended(gen_random_uuid()::text, 0));

CREATE TABLE akt_entities (
    kind TEXT COLLATE "C" NOT NULL,
    key BYTEA NOT NULL,
    epoch BIGINT NOT NULL DEFAULT 1,
    sequence BIGINT NOT NULL DEFAULT 0,
    last_event BIGINT NOT NULL DEFAULT 0,
    state_event BIGINT NOT NULL DEFAULT 0,
    state BYTEA,
    PRIMARY KEY (kind, key)
);

CREATE TABLE akt_slices (slice BIGINT PRIMARY KEY, position BIGINT NOT NULL);

CREATE TABLE akt_events (
    kind TEXT COLLATE "C" NOT NULL,
    key BYTEA NOT NULL,
    number BIGINT NOT NULL,
    slice BIGINT NOT NULL,
    position BIGINT NOT NULL,
    time BIGINT NOT NULL,
    data BYTEA NOT NULL,
    PRIMARY KEY (kind, key, number),
    UNIQUE (slice, position)
);

CREATE TABLE akt_records (
    kind TEXT COLLATE "C" NOT NULL,
    key BYTEA NOT NULL,
    name BYTEA NOT NULL,
    due BIGINT,
    wake BIGINT,
    data BYTEA NOT NULL,
    PRIMARY KEY (kind, key, name)
);

CREATE INDEX akt_records_due ON akt_records (kind, key, name) WHERE due IS NOT NULL;
CREATE INDEX akt_records_wake ON akt_records (kind, wake) WHERE wake IS NOT NULL;

-- Free space lets an update stay on its page, which leaves the index unchanged.
ALTER TABLE akt_entities SET (fillfactor = 50);
ALTER TABLE akt_slices SET (fillfactor = 20);
