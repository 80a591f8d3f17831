-- PostgreSQL refuses to update a published table that has neither a primary key nor a replica identity.
ALTER TABLE counterfoil.schema_version REPLICA IDENTITY FULL;
ALTER TABLE counterfoil.cluster REPLICA IDENTITY FULL;
ALTER TABLE counterfoil.leader REPLICA IDENTITY FULL;
ALTER TABLE counterfoil.audit_tip REPLICA IDENTITY FULL;

-- A gateway of an older release would skip this release's checks. If one was paused or cut off during the upgrade, it
-- can no longer commit a batch, renew a lease or lead. Gateways report their schema version in counterfoil.schema.
UPDATE counterfoil.writer SET fence = fence + 1;
CREATE FUNCTION counterfoil.refuse_older_gateway() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    needed constant integer := (SELECT version FROM counterfoil.schema_version);
BEGIN
    IF coalesce(nullif(current_setting('counterfoil.schema', true), '')::integer, 0) < needed THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format(
            'the database now has schema version %s, which this gateway does not support: upgrade counterfoil', needed);
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER version BEFORE INSERT ON counterfoil.owner EXECUTE FUNCTION counterfoil.refuse_older_gateway();
CREATE TRIGGER version BEFORE INSERT ON counterfoil.gateway EXECUTE FUNCTION counterfoil.refuse_older_gateway();
CREATE TRIGGER version BEFORE UPDATE OF fence ON counterfoil.writer
    EXECUTE FUNCTION counterfoil.refuse_older_gateway();
CREATE TRIGGER version BEFORE UPDATE OF renewed_ms ON counterfoil.leader
    EXECUTE FUNCTION counterfoil.refuse_older_gateway();

-- Receivers of the write-ahead log, remembered while they are disconnected: the last holder of each physical slot, and
-- replicas without a slot. `kind` is backup, archiver, logical, or physical if it may be a standby.
CREATE TABLE counterfoil.receiver (
    slot text NOT NULL,
    name text NOT NULL,
    kind text NOT NULL,
    timeline text NOT NULL, -- changes when the database is promoted or copied
    PRIMARY KEY (slot, name)
);

-- Some managed services have no WAL position, so this is called only on a server that has had a physical receiver.
CREATE FUNCTION counterfoil.timeline() RETURNS text LANGUAGE sql AS $$
    SELECT counterfoil.location() || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8)
$$;

CREATE FUNCTION counterfoil.is_current(timeline text) RETURNS boolean LANGUAGE sql AS $$
    SELECT CASE WHEN starts_with($1, counterfoil.location() || '/') THEN $1 = counterfoil.timeline() ELSE false END
$$;

-- Works for any role. Only members of pg_read_all_stats see the positions, which give away an archiver.
CREATE FUNCTION counterfoil.connected_receivers() RETURNS SETOF counterfoil.receiver LANGUAGE plpgsql AS $$
BEGIN
    RETURN QUERY WITH sender AS (
        SELECT coalesce(r.application_name, '') AS name,
            CASE WHEN NOT s.temporary THEN s.slot_name::text ELSE '' END AS slot,
            EXISTS (SELECT FROM pg_stat_get_activity(r.pid) WHERE datid IS NOT NULL) AND s.slot_type
                IS DISTINCT FROM 'physical' AS is_logical,
            r.pid IN (SELECT pid FROM pg_stat_progress_basebackup)
                OR s.temporary AND s.slot_name LIKE 'pg\_basebackup\_%' AS is_backup,
            r.write_lsn IS NOT NULL AND r.replay_lsn IS NULL AS never_replays
        FROM pg_stat_replication r LEFT JOIN pg_replication_slots s ON s.active_pid = r.pid)
    SELECT slot, name,
        CASE WHEN is_logical THEN 'logical'
            -- A backup streams the log over a second connection with the same name.
            WHEN is_backup OR name IN (SELECT name FROM sender WHERE is_backup) AND (slot, name) NOT IN (
                SELECT slot, name FROM counterfoil.receiver WHERE kind = 'physical') THEN 'backup'
            WHEN never_replays THEN 'archiver' ELSE 'physical' END,
        CASE WHEN is_logical THEN '' ELSE counterfoil.timeline() END
    FROM sender;
END $$;

-- Update the table, and return the connected receivers. The commit need not wait for a standby.
CREATE FUNCTION counterfoil.observe_receivers() RETURNS counterfoil.receiver[] LANGUAGE plpgsql AS $$
DECLARE
    connected counterfoil.receiver[] := ARRAY(SELECT r FROM counterfoil.connected_receivers() r);
BEGIN
    -- While it connects and disconnects, a backup looks like a standby.
    IF EXISTS (SELECT * FROM unnest(connected) WHERE kind = 'physical' EXCEPT TABLE counterfoil.receiver) THEN
        PERFORM pg_sleep(0.25), pg_stat_clear_snapshot();
        connected := ARRAY(SELECT r FROM counterfoil.connected_receivers() r
                           WHERE r.kind <> 'physical' OR (r.slot, r.name) IN (SELECT slot, name FROM unnest(connected)));
    END IF;
    IF NOT pg_try_advisory_xact_lock(hashtext('counterfoil'), 3) THEN
        RETURN connected;
    END IF;
    SET LOCAL synchronous_commit = local;
    DELETE FROM counterfoil.receiver r WHERE r <> ALL(connected) AND CASE
        WHEN slot = '' THEN name IN (SELECT name FROM unnest(connected) WHERE kind IN ('physical', 'archiver'))
            OR NOT counterfoil.is_current(timeline)
        ELSE slot IN (SELECT slot FROM unnest(connected))
            OR slot NOT IN (SELECT slot_name FROM pg_replication_slots) END;
    INSERT INTO counterfoil.receiver
        SELECT * FROM unnest(connected) WHERE kind = 'physical' OR slot <> '' AND kind <> 'logical'
        ON CONFLICT DO NOTHING;
    RETURN connected;
END $$;

-- Connected and absent receivers, for store/postgres/replication.c. A commit waits for `quorum` of the connected ones
-- that synchronous_standby_names lists. A slot without wal_status has never been used.
CREATE FUNCTION counterfoil.receivers()
RETURNS TABLE (slot text, name text, kind text, is_connected boolean, is_listed boolean, quorum integer)
LANGUAGE plpgsql AS $$
DECLARE
    connected constant counterfoil.receiver[] := counterfoil.observe_receivers();
    setting constant text := current_setting('synchronous_standby_names');
    listed constant text[] := ARRAY(
        SELECT lower(coalesce(replace(part[1], '""', '"'), part[2]))
        FROM regexp_matches(regexp_replace(setting, '^[^("]*\(', ''), '"((?:[^"]|"")*)"|([^\s,()"]+)', 'g') part);
    needed constant integer := CASE WHEN setting = '' THEN 0
        ELSE coalesce(substring(setting FROM '^[^("0-9]*([0-9]+)\s*\(')::integer, 1) END;
BEGIN
    RETURN QUERY
    SELECT c.slot, c.name, c.kind, true, listed && ARRAY['*', lower(c.name)], needed FROM unnest(connected) c
    UNION ALL
    SELECT s.slot_name::text, coalesce(r.name, ''), coalesce(r.kind, 'physical'), false, false, needed
        FROM pg_replication_slots s LEFT JOIN counterfoil.receiver r ON r.slot = s.slot_name
        WHERE s.slot_type = 'physical' AND NOT s.temporary AND s.wal_status IS NOT NULL
            AND s.slot_name::text NOT IN (SELECT c.slot FROM unnest(connected) c)
            AND (s.active_pid IS NULL OR r.slot IS NOT NULL)
    UNION ALL
    SELECT r.slot, r.name, r.kind, false, false, needed FROM counterfoil.receiver r
        WHERE r.slot = '' AND r <> ALL(connected) AND counterfoil.is_current(r.timeline);
END $$;

REVOKE ALL ON FUNCTION counterfoil.refuse_older_gateway, counterfoil.timeline, counterfoil.is_current,
    counterfoil.connected_receivers, counterfoil.observe_receivers, counterfoil.receivers FROM PUBLIC;

-- Keyed digests of the first request's headers. Empty for older operations, whose headers are not compared.
ALTER TABLE counterfoil.operation ADD header_digests bytea NOT NULL DEFAULT '';

-- See struct store_repeat. Both are 0 in rows of earlier releases.
ALTER TABLE counterfoil.alias
    ADD scope bigint NOT NULL DEFAULT 0,
    ADD connection bigint NOT NULL DEFAULT 0;

-- The masked request of an operation that was unknown.
CREATE TABLE counterfoil.preview (
    op bigint PRIMARY KEY,
    value bytea NOT NULL,
    is_sealed bigint NOT NULL
);

-- Report the unknown outcomes that nothing will update again; see ledger_notify_unknown().
INSERT INTO counterfoil.notice SELECT op, 100 + epoch, 8, now_ms, now_ms, 0, now_ms, 0, 0
    FROM counterfoil.operation, counterfoil.clock_ms() now_ms WHERE state = 4 AND due_ms IN (0, 9223372036854775807);

-- Keyed digests of the values of searchable fields.
CREATE TABLE counterfoil.term (
    hash bigint NOT NULL,
    op bigint NOT NULL,
    PRIMARY KEY (hash, op)
);
CREATE INDEX term_op ON counterfoil.term (op);

-- Digests of a request that the upstream refused, by which its corrected retry is recognised. Otherwise empty.
ALTER TABLE counterfoil.operation ADD refusal bytea NOT NULL DEFAULT '';
