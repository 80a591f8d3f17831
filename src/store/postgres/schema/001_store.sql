-- The rows of store/logic. Strings are bytea because clients may send any byte. Times are Unix milliseconds.
-- States: 1 awaiting approval, 2 queued, 3 running, 4 unknown, 5 completed, 6 failed, 7 cancelled.

-- One row: the key of the hashes in `name`, and the last row key imported from SQLite schema 8 or older.
CREATE TABLE counterfoil.store (
    name_key bytea NOT NULL,
    legacy_op bigint NOT NULL
);
INSERT INTO counterfoil.store VALUES (uuid_send(gen_random_uuid()), 0);

-- Differs in every copy that pg_restore makes, but not on a physical standby.
CREATE FUNCTION counterfoil.location() RETURNS text LANGUAGE sql STABLE AS $$
    SELECT concat_ws('/', system_identifier, d.oid, to_regclass('counterfoil.store')::oid)
    FROM pg_control_system(), pg_database d WHERE datname = current_database()
$$;
REVOKE ALL ON FUNCTION counterfoil.location FROM PUBLIC;

-- Writes are paused while restored_ms > acknowledged_ms.
ALTER TABLE counterfoil.store
    ADD id bigint PRIMARY KEY DEFAULT 1,
    ADD location text NOT NULL DEFAULT counterfoil.location(),
    ADD restored_ms bigint NOT NULL DEFAULT 0,
    ADD acknowledged_ms bigint NOT NULL DEFAULT 0;

-- Live gateways. A row is deleted when its heartbeat stands still for lease_ms.
CREATE TABLE counterfoil.owner (
    id bigint PRIMARY KEY,
    heartbeat bigint NOT NULL,
    lease_ms bigint NOT NULL,
    instance bytea NOT NULL
);

-- One row per gateway, reused after it stops. Counters are deltas: only their sums mean anything.
CREATE TABLE counterfoil.writer (
    slot bigint PRIMARY KEY CHECK (slot BETWEEN 0 AND 255),
    owner bigint NOT NULL DEFAULT 0,
    fence bigint NOT NULL DEFAULT 0,
    batch bigint NOT NULL DEFAULT 0,
    last_op bigint NOT NULL DEFAULT 0,
    waiting bigint NOT NULL DEFAULT 0,
    awaiting bigint NOT NULL DEFAULT 0,
    queued bigint NOT NULL DEFAULT 0,
    running bigint NOT NULL DEFAULT 0,
    unknown bigint NOT NULL DEFAULT 0,
    completed bigint NOT NULL DEFAULT 0,
    failed bigint NOT NULL DEFAULT 0,
    cancelled bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 20);

-- Ends every batch. Fails if the connection was fenced off or the database lost a batch.
CREATE FUNCTION counterfoil.advance(slot bigint, fence bigint, batch bigint, last_op bigint, delta bigint[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    UPDATE counterfoil.writer w SET
        batch = w.batch + 1, last_op = advance.last_op,
        waiting = waiting + delta[1], awaiting = awaiting + delta[2], queued = queued + delta[3],
        running = running + delta[4], unknown = unknown + delta[5], completed = completed + delta[6],
        failed = failed + delta[7], cancelled = cancelled + delta[8]
    WHERE w.slot = advance.slot AND w.fence = advance.fence AND w.batch = advance.batch;
    IF NOT FOUND THEN
        RAISE serialization_failure USING MESSAGE = 'this connection no longer owns its writer row';
    END IF;
END $$;
REVOKE ALL ON FUNCTION counterfoil.advance FROM PUBLIC;

-- Makes the transaction's commit wait until the standby has everything it read. Only a write does that.
CREATE TABLE counterfoil.barrier ();
CREATE FUNCTION counterfoil.confirm_reads() RETURNS void LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    written tid;
BEGIN
    IF current_setting('synchronous_standby_names') <> '' AND current_setting('transaction_read_only') = 'off' THEN
        INSERT INTO counterfoil.barrier DEFAULT VALUES RETURNING ctid INTO written;
        DELETE FROM counterfoil.barrier WHERE ctid = written;
    END IF;
END $$;
-- Under a publication for all tables, DELETE needs a replica identity.
ALTER TABLE counterfoil.barrier REPLICA IDENTITY FULL;

-- The newest row under each idempotency key, origin, business key, lock and budget.
CREATE TABLE counterfoil.name (
    hash bytea PRIMARY KEY,
    op bigint NOT NULL
);

-- Includes the first attempt (see `attempt`) and the response, unless that is large. Numbers come first, then indexed
-- strings: every UPDATE compares the indexed columns, and finding one means walking all strings before it.
-- `downstream` is the downstream key. `owner` is sending the request; `prober` is probing for it.
CREATE TABLE counterfoil.operation (
    op bigint PRIMARY KEY,
    random bigint NOT NULL,
    created_ms bigint NOT NULL,
    tenant bigint NOT NULL,
    origin_flags bigint NOT NULL,
    principal bigint NOT NULL,
    is_summary_sealed bigint NOT NULL,
    state bigint NOT NULL,
    epoch bigint NOT NULL,
    owner bigint NOT NULL,
    updated_ms bigint NOT NULL,
    expires_ms bigint NOT NULL,
    tries bigint NOT NULL,
    uncertain bigint NOT NULL,
    accepted_ms bigint NOT NULL,
    prober bigint NOT NULL,
    probed_ms bigint NOT NULL,
    due_ms bigint NOT NULL,
    scheduled_ms bigint NOT NULL,
    attempts bigint NOT NULL,
    at_ms bigint NOT NULL,
    outcome bigint NOT NULL,
    delivered bigint NOT NULL,
    sends bigint NOT NULL,
    actor bigint NOT NULL,
    status bigint NOT NULL,
    is_kept bigint NOT NULL,
    length bigint NOT NULL,
    is_sealed bigint NOT NULL,
    overflow_bytes bigint NOT NULL,
    upstream bytea NOT NULL,
    account bytea NOT NULL,
    action bytea NOT NULL,
    token bytea NOT NULL,
    downstream bytea NOT NULL,
    origin bytea NOT NULL,
    reference bytea NOT NULL,
    task bytea NOT NULL,
    run bytea NOT NULL,
    fingerprint bytea NOT NULL,
    method bytea NOT NULL,
    path bytea NOT NULL,
    retry_of bytea NOT NULL,
    summary bytea NOT NULL,
    reason bytea NOT NULL,
    decided_by bytea NOT NULL,
    resource bytea NOT NULL,
    job_state bytea NOT NULL,
    agent bytea NOT NULL,
    step bytea NOT NULL,
    request bytea NOT NULL,
    credential bytea NOT NULL,
    trace bytea NOT NULL,
    client bytea NOT NULL,
    note bytea NOT NULL,
    digest bytea NOT NULL,
    headers bytea NOT NULL,
    body bytea NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0.05, toast_tuple_target = 8160);
CREATE INDEX operation_open ON counterfoil.operation (state, op) WHERE state < 5;
CREATE INDEX operation_expiry ON counterfoil.operation (expires_ms) WHERE state > 4;
CREATE INDEX operation_due ON counterfoil.operation (upstream, ((state = 2)::int), due_ms, op) WHERE due_ms <> 0;
CREATE INDEX operation_scheduled ON counterfoil.operation (upstream, ((state = 2)::int), scheduled_ms, op)
    WHERE scheduled_ms <> 0;
CREATE INDEX operation_reference ON counterfoil.operation (sha256(reference), op) WHERE reference <> '';
CREATE INDEX operation_repeated ON counterfoil.operation (origin, principal) WHERE origin_flags & 16 <> 0;
CREATE INDEX operation_action ON counterfoil.operation (action, account, state) WHERE state <> 3 AND action <> '';
CREATE INDEX operation_probed ON counterfoil.operation (prober) WHERE prober <> 0;
CREATE INDEX operation_queue ON counterfoil.operation (upstream, account, due_ms, op) WHERE state = 2 AND due_ms <> 0;
-- Search indexes omit running operations, so that a claim and its settlement write one entry, not two.
CREATE INDEX operation_token ON counterfoil.operation (token, op) WHERE state <> 3;
CREATE INDEX operation_downstream ON counterfoil.operation (substr(downstream, 1, 7)) WHERE state <> 3;
CREATE INDEX operation_task ON counterfoil.operation (task, op) WHERE state <> 3 AND task <> '';
CREATE INDEX operation_run ON counterfoil.operation (run, op) WHERE state <> 3 AND run <> '';

-- Responses of operations whose overflow_bytes is not 0.
CREATE TABLE counterfoil.answer (
    op bigint PRIMARY KEY,
    headers bytea NOT NULL,
    body bytea NOT NULL
);

-- Attempts after the first.
CREATE TABLE counterfoil.attempt (
    op bigint NOT NULL,
    n bigint NOT NULL,
    at_ms bigint NOT NULL,
    outcome bigint NOT NULL,
    agent bytea NOT NULL,
    task bytea NOT NULL,
    step bytea NOT NULL,
    request bytea NOT NULL,
    delivered bigint NOT NULL,
    credential bytea NOT NULL,
    trace bytea NOT NULL,
    run bytea NOT NULL,
    client bytea NOT NULL,
    sends bigint NOT NULL,
    actor bigint NOT NULL,
    note bytea NOT NULL,
    PRIMARY KEY (op, n)
);
CREATE INDEX attempt_run ON counterfoil.attempt (run, op) WHERE run <> '';
CREATE INDEX attempt_task ON counterfoil.attempt (task, op) WHERE task <> '';

CREATE TABLE counterfoil.tombstone (
    op bigint PRIMARY KEY,
    hash bytea NOT NULL,
    until_ms bigint NOT NULL
);
CREATE INDEX tombstone_until ON counterfoil.tombstone (until_ms);

CREATE TABLE counterfoil.alias (
    hash bytea PRIMARY KEY,
    op bigint NOT NULL,
    delivered_ms bigint NOT NULL
);
CREATE INDEX alias_op ON counterfoil.alias (op);

CREATE TABLE counterfoil.rule (
    op bigint PRIMARY KEY,
    flags bigint NOT NULL,
    plain_ms bigint NOT NULL,
    identity bytea NOT NULL,
    until_ms bigint NOT NULL,
    lock bigint NOT NULL,
    fence bigint NOT NULL,
    version bigint NOT NULL,
    budget bigint NOT NULL,
    spends bigint NOT NULL,
    currency bytea NOT NULL,
    opens bigint NOT NULL,
    opens_currency bytea NOT NULL,
    budget_ms bigint NOT NULL,
    sent_ms bigint NOT NULL,
    probe bytea NOT NULL,
    is_sealed bigint NOT NULL,
    retries bigint NOT NULL
);
CREATE INDEX rule_retries ON counterfoil.rule (retries, op) WHERE retries <> 0;
CREATE INDEX rule_identity ON counterfoil.rule (identity, op) WHERE flags & 1 <> 0;

-- `waiting` counts the rows in `line`.
CREATE TABLE counterfoil.lock (
    op bigint PRIMARY KEY,
    name bytea NOT NULL,
    version bigint NOT NULL,
    fence bigint NOT NULL,
    holder bigint NOT NULL,
    since_ms bigint NOT NULL,
    waiting bigint NOT NULL
) WITH (fillfactor = 80);

CREATE TABLE counterfoil.line (
    lock bigint NOT NULL,
    op bigint NOT NULL,
    PRIMARY KEY (lock, op)
);

CREATE TABLE counterfoil.budget (
    op bigint PRIMARY KEY,
    hash bytea NOT NULL,
    currency bytea NOT NULL,
    total bigint NOT NULL,
    used bigint NOT NULL,
    until_ms bigint NOT NULL,
    opener bigint NOT NULL
) WITH (fillfactor = 80);
CREATE INDEX budget_until ON counterfoil.budget (until_ms);

CREATE TABLE counterfoil.request (
    op bigint PRIMARY KEY,
    method bytea NOT NULL,
    target bytea NOT NULL,
    headers bytea NOT NULL,
    has_body bigint NOT NULL,
    body bytea NOT NULL,
    lookup bytea NOT NULL,
    key_place bytea NOT NULL,
    is_sealed bigint NOT NULL
);

CREATE TABLE counterfoil.approval (
    op bigint PRIMARY KEY,
    needed bigint NOT NULL,
    given bigint NOT NULL,
    stand bigint NOT NULL,
    asked_ms bigint NOT NULL,
    expires_ms bigint NOT NULL,
    policy bytea NOT NULL,
    alike bytea NOT NULL,
    agent bytea NOT NULL,
    asked_by bytea NOT NULL,
    asked_agent bytea NOT NULL,
    answers bytea NOT NULL,
    shown bytea NOT NULL,
    is_sealed bigint NOT NULL,
    account bytea NOT NULL,
    action bytea NOT NULL,
    agreed bytea NOT NULL,
    done bigint NOT NULL
);
CREATE INDEX approval_expiry ON counterfoil.approval (expires_ms, op) WHERE stand = 1;
CREATE INDEX approval_asked ON counterfoil.approval (asked_ms, op) WHERE stand = 1;
CREATE INDEX approval_alike ON counterfoil.approval (alike, op) WHERE stand = 1;
CREATE INDEX approval_account ON counterfoil.approval (account) WHERE stand = 1;
CREATE INDEX approval_done ON counterfoil.approval (account, action, op) WHERE done = 1;

CREATE TABLE counterfoil.known (
    agent bytea PRIMARY KEY
);

-- `owner` has been delivering the notification since leased_ms.
CREATE TABLE counterfoil.notice (
    op bigint NOT NULL,
    n bigint NOT NULL,
    event bigint NOT NULL,
    at_ms bigint NOT NULL,
    due_ms bigint NOT NULL,
    tries bigint NOT NULL,
    scheduled_ms bigint NOT NULL,
    owner bigint NOT NULL,
    leased_ms bigint NOT NULL,
    PRIMARY KEY (op, n)
);
CREATE INDEX notice_due ON counterfoil.notice (due_ms, op, n) WHERE due_ms > 0;

CREATE TABLE counterfoil.document (
    kind bigint NOT NULL,
    name bytea NOT NULL,
    value bytea NOT NULL,
    is_sealed bigint NOT NULL,
    updated_ms bigint NOT NULL,
    PRIMARY KEY (kind, name)
);
