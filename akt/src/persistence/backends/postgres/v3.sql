-- The tables are unchanged. The version locks out the releases before 0.2.
UPDATE akt_meta SET version = 3;
