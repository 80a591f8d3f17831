-- Lets releases share a database. The upgrade runs this once, directly before migration 7, so schema 6 has none of it.

-- A gateway can use a later schema than its own if every migration that it lacks allows its release.
CREATE TABLE counterfoil.migration (
    version integer PRIMARY KEY,
    oldest_release text NOT NULL CHECK (oldest_release ~ '^[0-9]+[.][0-9]+[.][0-9]+$')
);

-- Null for a gateway that was already running.
ALTER TABLE counterfoil.owner ADD release text;
ALTER TABLE counterfoil.owner ALTER release SET DEFAULT nullif(current_setting('counterfoil.release', true), '');

-- Releases before 0.9.0 do not set counterfoil.release, so no migration allows them.
CREATE OR REPLACE FUNCTION counterfoil.refuse_older_gateway() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    needed constant integer := (SELECT version FROM counterfoil.schema_version);
    known constant integer := coalesce(nullif(current_setting('counterfoil.schema', true), '')::integer, 0);
    release constant integer[] := string_to_array(current_setting('counterfoil.release', true), '.');
BEGIN
    IF needed - known > (SELECT count(*) FROM counterfoil.migration WHERE version > known AND version <= needed
                         AND string_to_array(oldest_release, '.')::integer[] <= release) THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format(
            'the database now has schema version %s, which this gateway does not support: upgrade counterfoil', needed);
    END IF;
    RETURN NULL;
END $$;
