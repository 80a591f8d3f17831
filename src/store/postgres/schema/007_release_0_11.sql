-- Earlier releases can store keys under a version 1 file, which a running gateway of this one would not find. The new
-- version keeps them out. One that was paused or cut off during the upgrade can no longer commit a batch.
UPDATE counterfoil.writer SET fence = fence + 1;

-- Release 0.10.0 stored these facts as English phrases, and ignores the columns. Statements need them before that
-- release is excluded, so this file also runs at each start until then.
ALTER TABLE counterfoil.operation
    ADD IF NOT EXISTS reason_code bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS retry_after_ms bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS retry_after_of_probe bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS probe_doubt bytea NOT NULL DEFAULT '',
    ADD IF NOT EXISTS decider bigint NOT NULL DEFAULT 0;
ALTER TABLE counterfoil.attempt
    ADD IF NOT EXISTS note_code bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS problem bytea NOT NULL DEFAULT '',
    ADD IF NOT EXISTS differs_in bytea NOT NULL DEFAULT '',
    ADD IF NOT EXISTS error_line bytea NOT NULL DEFAULT '';

-- The day and the time are added to the month, so that no text can make a cast fail.
UPDATE counterfoil.operation o SET
    reason = substr(o.reason, 1, length(o.reason) - 58),
    retry_after_of_probe = (part[1] = 'probe')::integer,
    retry_after_ms = 1000 * extract(epoch FROM (part[2] || '-01')::date + part[3]::integer - 1 + part[4]::interval)
FROM (SELECT op, regexp_match(encode(reason, 'escape'), '; the (write|probe)''s Retry-After ends at '
          || '(2[0-9]{3}-(?:0[1-9]|1[0-2]))-([0-9]{2})T([0-9]{2}:[0-5][0-9]:[0-5][0-9][.][0-9]{3})Z$') AS part
      FROM counterfoil.operation WHERE state < 5 AND state > 2) found
WHERE o.op = found.op AND part IS NOT NULL;

UPDATE counterfoil.operation SET
    reason = substr(reason, 1, position('; the probe is inconclusive: ' IN reason) - 1),
    probe_doubt = substr(reason, position('; the probe is inconclusive: ' IN reason) + 29)
WHERE state < 5 AND state > 2 AND position('; the probe is inconclusive: ' IN reason) > 0;

-- The numbers are those of enum reason_code and enum decider.
UPDATE counterfoil.operation o SET reason_code = found.code, decider = found.who FROM (
    SELECT op, CASE
        WHEN state < 5 AND position('the response did not match succeeded_when' IN reason) = 1 THEN 1
        WHEN state = 7 AND decided_by = 'gate' AND reason LIKE 'replaced by %' THEN 2
        WHEN reason = 'it did not execute, and is not sent after its `for` has passed' THEN 3
        WHEN reason LIKE 'This request was not sent, because the lookup found its business key with another %' THEN 4
        WHEN state = 4 AND reason LIKE 'the upstream did not % in time' THEN 5
        ELSE 0 END AS code,
    CASE decided_by WHEN '' THEN 0 WHEN 'gate' THEN 1 WHEN 'probe' THEN 2 WHEN 'job' THEN 3 WHEN 'caller' THEN 4
        ELSE 5 END AS who
    FROM counterfoil.operation WHERE reason <> '' OR decided_by <> '' OR reason_code <> 0 OR decider <> 0) found
WHERE o.op = found.op AND (o.reason_code, o.decider) <> (found.code, found.who);

-- The numbers are those of enum note_code.
UPDATE counterfoil.attempt SET
    note_code = CASE
        WHEN note LIKE 'held %' THEN 1
        WHEN note = 'rejected with response-not-retained' THEN 2
        WHEN note LIKE 'rejected with request-differs: %' OR note LIKE 'other %' THEN 3
        WHEN note LIKE 'another %' THEN 4
        ELSE 0 END,
    problem = CASE
        WHEN note LIKE 'rejected %' THEN substr(note, 15, position(':' IN note || ':') - 15)
        WHEN note LIKE 'another %' THEN substr(note, 34)
        ELSE '' END,
    differs_in = CASE
        WHEN note LIKE 'rejected with request-differs: %' THEN substr(note, 32)
        WHEN note LIKE 'other %' THEN 'fields outside its business key'
        ELSE '' END
WHERE actor = 0 AND note_code = 0 AND problem = '' AND (
    note LIKE 'rejected with %' OR note LIKE 'another caller was rejected with %'
    OR note LIKE 'held by the repeat rule: %' OR note = 'other fields differed, and were discarded');

-- An empty note is one that 0.10.0 has erased since the last start.
UPDATE counterfoil.attempt SET error_line = '' WHERE note = '' AND error_line <> '';
UPDATE counterfoil.attempt SET
    note = substr(note, 1, position(' Its last error line: ' IN note) - 1),
    error_line = substr(note, position(' Its last error line: ' IN note) + 22)
WHERE actor IN (1, 2) AND note LIKE '% Its last error line: %';
