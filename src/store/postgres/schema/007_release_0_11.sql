-- Earlier releases can store keys under a version 1 file, which a running gateway of this one would not find. The new
-- version keeps them out. One that was paused or cut off during the upgrade can no longer commit a batch.
UPDATE counterfoil.writer SET fence = fence + 1;

-- Release 0.10.0 stored these facts as phrases in `reason`, and ignores the columns. Statements need them before that
-- release is excluded, so this file also runs at each start until then.
ALTER TABLE counterfoil.operation
    ADD IF NOT EXISTS reason_code bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS retry_after_ms bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS retry_after_of_probe bigint NOT NULL DEFAULT 0,
    ADD IF NOT EXISTS probe_doubt bytea NOT NULL DEFAULT '';

UPDATE counterfoil.operation o SET reason_code = found.code FROM (
    SELECT op, CASE
        WHEN state < 5 AND position('the response did not match succeeded_when' IN reason) = 1 THEN 1
        WHEN state = 7 AND decided_by = 'gate' AND position('replaced by ' IN reason) = 1 THEN 2
        WHEN reason = 'it did not execute, and is not sent after its `for` has passed' THEN 3
        WHEN position('This request was not sent, because the lookup found its business key with another '
                      IN reason) = 1 THEN 4
        ELSE 0 END AS code
    FROM counterfoil.operation WHERE state <> 5) found
WHERE o.op = found.op AND o.reason_code <> found.code;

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
