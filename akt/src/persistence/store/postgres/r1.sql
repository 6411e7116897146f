-- Autovacuum gives way only after `deadlock_timeout`. Waiting for this lock blocks no reads or writes.
SET LOCAL lock_timeout = '2s';
LOCK akt_entities IN SHARE UPDATE EXCLUSIVE MODE;
-- A statement that waits for an exclusive lock blocks all later ones, so it gives up quickly.
SET LOCAL lock_timeout = '250ms';

ALTER TABLE akt_entities ADD summary BYTEA;
ALTER TABLE akt_meta ADD revision BIGINT NOT NULL DEFAULT 1;
