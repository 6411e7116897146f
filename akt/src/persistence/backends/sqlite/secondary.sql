CREATE TABLE akt_indexes (
    id INTEGER PRIMARY KEY,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    state TEXT NOT NULL,
    build INTEGER NOT NULL,
    progress BLOB NOT NULL,
    UNIQUE (kind, name)
) STRICT;

-- A row without a value keeps a build from storing an older one.
CREATE TABLE akt_index_values (
    index_id INTEGER NOT NULL,
    key BLOB NOT NULL,
    sequence INTEGER NOT NULL,
    value BLOB,
    PRIMARY KEY (index_id, key)
) STRICT, WITHOUT ROWID;

CREATE INDEX akt_index_values_order ON akt_index_values (index_id, value, key) WHERE value IS NOT NULL;

-- A commit that changes this column has itself marked the indexes that it does not maintain.
ALTER TABLE akt_entities ADD COLUMN checked_sequence INTEGER;

CREATE TRIGGER akt_entity_updated AFTER UPDATE OF kind, state ON akt_entities
WHEN NEW.checked_sequence IS OLD.checked_sequence
    AND EXISTS (SELECT 1 FROM akt_indexes WHERE kind = NEW.kind)
    AND (NEW.state IS NOT NULL OR NEW.last_event > NEW.state_event)
    AND (NEW.kind, NEW.last_event, NEW.state_event, NEW.state) IS NOT (OLD.kind, OLD.last_event, OLD.state_event, OLD.state)
BEGIN
    UPDATE akt_indexes SET state = 'stale' WHERE kind = NEW.kind AND state <> 'stale';
END;

CREATE TRIGGER akt_entity_imported AFTER INSERT ON akt_entities
WHEN NEW.state IS NOT NULL OR NEW.last_event > NEW.state_event
BEGIN
    UPDATE akt_indexes SET state = 'stale' WHERE kind = NEW.kind AND state <> 'stale';
END;

CREATE TRIGGER akt_state_deleted AFTER UPDATE OF state ON akt_entities
WHEN NEW.state IS NULL AND NEW.last_event <= NEW.state_event AND (OLD.state IS NOT NULL OR NEW.state_event <> OLD.state_event)
BEGIN
    REPLACE INTO akt_index_values SELECT id, NEW.key, NEW.sequence, NULL FROM akt_indexes WHERE kind = NEW.kind;
END;

CREATE TRIGGER akt_entity_renamed AFTER UPDATE OF kind ON akt_entities WHEN NEW.kind <> OLD.kind
BEGIN
    DELETE FROM akt_index_values WHERE index_id IN (SELECT id FROM akt_indexes WHERE kind = OLD.kind) AND key = OLD.key;
END;

CREATE TRIGGER akt_entity_removed AFTER DELETE ON akt_entities
BEGIN
    DELETE FROM akt_index_values WHERE index_id IN (SELECT id FROM akt_indexes WHERE kind = OLD.kind) AND key = OLD.key;
END;
