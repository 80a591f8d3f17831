-- Functions that services call inside their own transactions: see docs/guide/sql.md.

-- The accounts that a role and its members may use; '*' is all of them.
CREATE TABLE counterfoil.role_account (
    role name NOT NULL,
    account text NOT NULL,
    PRIMARY KEY (role, account)
);

-- Separate from the gateways' keys, so that a service behind a gateway can claim the key it receives.
-- `status` is null until finish(), which only the claiming transaction can see.
CREATE TABLE counterfoil.service_claim (
    account text COLLATE "C" NOT NULL,
    token text COLLATE "C" NOT NULL,
    fingerprint bytea NOT NULL,
    status integer,
    result text,
    expires_at timestamptz NOT NULL DEFAULT 'infinity',
    reusable_at timestamptz NOT NULL DEFAULT 'infinity',
    PRIMARY KEY (account, token)
);
CREATE INDEX service_claim_expiry ON counterfoil.service_claim (expires_at) WHERE result IS NOT NULL;
CREATE INDEX service_claim_reusable ON counterfoil.service_claim (reusable_at) WHERE status IS NOT NULL;

-- A request is pending while it has a `head`. It ends with an operation or a problem.
CREATE TABLE counterfoil.intake (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    account text COLLATE "C" NOT NULL,
    token text COLLATE "C" NOT NULL,
    role name NOT NULL,
    head text,
    body bytea,
    due_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    op bigint,
    operation text,
    problem json
);
CREATE INDEX intake_pending ON counterfoil.intake (due_at, id) WHERE head IS NOT NULL;
CREATE INDEX intake_ended ON counterfoil.intake (due_at) WHERE head IS NULL;
CREATE INDEX intake_token ON counterfoil.intake (account, token);

-- Inside SECURITY DEFINER, current_user is the owner.
CREATE FUNCTION counterfoil.calling_role() RETURNS name LANGUAGE sql STABLE
RETURN coalesce(nullif(current_setting('role'), 'none')::name, session_user);

CREATE FUNCTION counterfoil.check_call(account text, token text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF (octet_length(account) BETWEEN 1 AND 255 AND account !~ '[\x01-\x1f\x7f-\x9f]|^inbox/') IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE =
            'the account must be 1 to 255 bytes without control characters, and not start with inbox/';
    END IF;
    IF (octet_length(token) <= 255 AND token ~ '^[!-~]+$') IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE = 'the idempotency key must be 1 to 255 visible ASCII characters';
    END IF;
    IF NOT pg_has_role(counterfoil.calling_role(), current_user, 'USAGE') AND NOT EXISTS (
        SELECT FROM counterfoil.role_account a JOIN pg_roles r ON r.rolname = a.role
        WHERE a.account IN ($1, '*') AND pg_has_role(counterfoil.calling_role(), r.oid, 'USAGE'))
    THEN
        RAISE insufficient_privilege USING MESSAGE = format(
            'role %I may not use account %L: allow it with counterfoil.grant_account', counterfoil.calling_role(), $1);
    END IF;
END $$;

-- The location is compared too, because a service may reach a restored database before any gateway marks it.
CREATE FUNCTION counterfoil.check_restore_hold() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM counterfoil.store
               WHERE id = 1 AND (restored_ms > acknowledged_ms OR location <> counterfoil.location()))
    THEN
        RAISE operator_intervention USING MESSAGE =
            'writes are paused after a restore: an operator resumes them with counterfoil restore --acknowledge';
    END IF;
END $$;

CREATE FUNCTION counterfoil.claim(account text, token text, fingerprint bytea,
                                  OUT outcome text, OUT result text, OUT status integer)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    stored counterfoil.service_claim;
    called_at constant timestamptz := clock_timestamp();
BEGIN
    PERFORM counterfoil.check_call(account, token);
    IF fingerprint IS NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'the fingerprint must not be null';
    END IF;
    -- A second pass reads what was committed between the first read and the lock.
    FOR pass IN 1..2 LOOP
        SELECT * INTO stored FROM counterfoil.service_claim c
            WHERE c.account = $1 AND c.token = $2 AND c.reusable_at > called_at;
        EXIT WHEN FOUND;
        -- Without the lock, INSERT would wait for the other transaction.
        EXIT WHEN NOT pg_try_advisory_xact_lock(
            ('x' || encode(sha256(convert_to(token || ' ' || account, 'UTF8')), 'hex'))::bit(64)::bigint);
        -- Above READ COMMITTED, a row that the snapshot cannot see raises a serialization failure.
        INSERT INTO counterfoil.service_claim AS c VALUES ($1, $2, sha256($3))
            ON CONFLICT ON CONSTRAINT service_claim_pkey DO UPDATE
            SET fingerprint = excluded.fingerprint, status = NULL, result = NULL,
                expires_at = DEFAULT, reusable_at = DEFAULT
            WHERE c.reusable_at <= called_at;
        IF FOUND THEN
            PERFORM counterfoil.check_restore_hold();
            outcome := 'new';
            RETURN;
        END IF;
    END LOOP;
    PERFORM counterfoil.confirm_reads();
    outcome := CASE
        WHEN stored.expires_at <= called_at OR stored.status IS NOT NULL AND stored.result IS NULL THEN 'expired'
        WHEN stored.fingerprint <> sha256(fingerprint) THEN 'conflict'
        WHEN stored.status IS NULL THEN 'running'
        ELSE 'replay' END;
    IF outcome = 'replay' THEN
        result := stored.result;
        status := stored.status;
    END IF;
END $$;

CREATE FUNCTION counterfoil.claim(account text, token text, fingerprint text,
                                  OUT outcome text, OUT result text, OUT status integer)
LANGUAGE sql RETURN counterfoil.claim(account, token, convert_to(fingerprint, 'UTF8'));

CREATE FUNCTION counterfoil.finish(account text, token text, result text, status integer DEFAULT 200,
                                   retention interval DEFAULT '24 hours', tombstone interval DEFAULT '30 days')
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM counterfoil.check_call(account, token);
    IF result IS NULL OR (status BETWEEN 200 AND 599 AND retention > '0' AND tombstone >= '0') IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE =
            'finish needs a result, a status from 200 to 599, a positive retention and a tombstone of 0 or more';
    END IF;
    UPDATE counterfoil.service_claim c SET result = $3, status = $4,
        expires_at = clock_timestamp() + retention, reusable_at = clock_timestamp() + retention + tombstone
        WHERE c.account = $1 AND c.token = $2 AND c.status IS NULL;
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE =
            'call counterfoil.finish once, in the transaction in which counterfoil.claim returned new';
    END IF;
END $$;

-- The audit entry is written here, so that a long transaction does not look like a backlog.
CREATE FUNCTION counterfoil.commit_claim() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    entry_outcome constant integer := 4;
BEGIN
    INSERT INTO counterfoil.audit_pending (number, body)
        SELECT entry_outcome, convert_to(row_to_json(entry)::text, 'UTF8') FROM (
            SELECT ARRAY['attempted', CASE WHEN status < 400 THEN 'completed' ELSE 'failed' END] AS events,
                account, token, encode(fingerprint, 'hex') AS fingerprint, counterfoil.calling_role() AS agent,
                status, encode(sha256(convert_to(result, 'UTF8')), 'hex') AS digest
            FROM counterfoil.service_claim
            WHERE account = NEW.account AND token = NEW.token AND status IS NOT NULL) entry;
    IF NOT FOUND THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE =
            'a claim cannot commit without counterfoil.finish: call both in one transaction';
    END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER finished AFTER INSERT OR UPDATE ON counterfoil.service_claim
    INITIALLY DEFERRED FOR EACH ROW WHEN (NEW.status IS NULL) EXECUTE FUNCTION counterfoil.commit_claim();

-- The head is HTTP/1.0 because that needs no Host. A gateway validates the rest.
CREATE FUNCTION counterfoil.enqueue(account text, token text, method text, target text, body text DEFAULT '',
                                    headers jsonb DEFAULT '{}')
RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    lines text := format(E'%s %s HTTP/1.0\r\n', method, target);
    header record;
    new_id bigint;
BEGIN
    PERFORM counterfoil.check_call(account, token);
    IF (method ~ '^[A-Z]+$' AND target ~ '^/[!-~]*$' AND jsonb_typeof(headers) = 'object') IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE =
            'enqueue needs a method such as POST, a percent-encoded path and headers as a JSON object';
    END IF;
    FOR header IN SELECT * FROM jsonb_each_text(headers) LOOP
        IF (header.key ~ '^[A-Za-z0-9_.-]+$' AND header.value !~ '[\r\n]') IS NOT TRUE THEN
            RAISE invalid_parameter_value USING MESSAGE = format(
                'the header %L needs a valid name and a value on one line', header.key);
        END IF;
        lines := lines || format(E'%s: %s\r\n', header.key, header.value);
    END LOOP;
    IF body <> '' AND lines !~* '\ncontent-type:' THEN
        lines := lines || E'Content-Type: application/json\r\n';
    END IF;
    IF (octet_length(lines) <= 32000 AND octet_length(body) <= 1048576) IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE =
            'the body must not be null or exceed 1 MiB, and the path and headers must not exceed 32,000 bytes';
    END IF;
    PERFORM counterfoil.check_restore_hold();
    INSERT INTO counterfoil.intake (account, token, role, head, body)
        VALUES ($1, $2, counterfoil.calling_role(), lines || E'\r\n', convert_to($5, 'UTF8')) RETURNING id INTO new_id;
    RETURN new_id;
END $$;

CREATE FUNCTION counterfoil.enqueued(account text, token text)
RETURNS TABLE (id bigint, state text, operation text, problem json)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    states constant text[] := '{awaiting_approval, queued, running, unknown, completed, failed, cancelled}';
BEGIN
    PERFORM counterfoil.check_call(account, token);
    PERFORM counterfoil.confirm_reads();
    RETURN QUERY SELECT i.id, CASE WHEN i.head IS NOT NULL THEN 'pending' WHEN i.op IS NULL THEN 'refused'
            ELSE coalesce(states[o.state], 'expired') END, i.operation, i.problem
        FROM counterfoil.intake i LEFT JOIN counterfoil.operation o USING (op)
        WHERE i.account = $1 AND i.token = $2 ORDER BY i.id;
END $$;

-- The leader's. Returns whether more rows may be due.
CREATE FUNCTION counterfoil.purge_services(batch bigint) RETURNS boolean LANGUAGE sql AS $$
    WITH results AS (
        UPDATE counterfoil.service_claim SET result = NULL WHERE ctid = ANY(ARRAY(
            SELECT ctid FROM counterfoil.service_claim
            WHERE result IS NOT NULL AND expires_at <= now() AND reusable_at > now()
            ORDER BY expires_at LIMIT batch FOR UPDATE SKIP LOCKED)) RETURNING 1
    ), claims AS (
        DELETE FROM counterfoil.service_claim WHERE ctid = ANY(ARRAY(
            SELECT ctid FROM counterfoil.service_claim WHERE status IS NOT NULL AND reusable_at <= now()
            LIMIT batch FOR UPDATE SKIP LOCKED)) RETURNING 1
    ), requests AS (
        DELETE FROM counterfoil.intake WHERE id = ANY(ARRAY(
            SELECT id FROM counterfoil.intake WHERE head IS NULL AND due_at <= now() - interval '30 days'
            LIMIT batch FOR UPDATE SKIP LOCKED)) RETURNING 1
    )
    SELECT count(*) >= batch FROM (TABLE results UNION ALL TABLE claims UNION ALL TABLE requests) purged
$$;

CREATE FUNCTION counterfoil.grant_account(role name, account text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE format(
        'GRANT USAGE ON SCHEMA counterfoil TO %1$s; GRANT EXECUTE ON FUNCTION counterfoil.claim(text, text, bytea),'
        ' counterfoil.claim(text, text, text), counterfoil.finish, counterfoil.enqueue, counterfoil.enqueued TO %1$s',
        quote_ident(role)::regrole);
    INSERT INTO counterfoil.role_account VALUES (role, account) ON CONFLICT DO NOTHING;
END $$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA counterfoil FROM PUBLIC;
