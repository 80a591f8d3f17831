-- Writes without a key are stored under digests that 0.3.0 does not look up, so its gateways would execute their retries
-- again. The new version keeps them out. One that was paused or cut off during the upgrade can no longer commit a batch.
UPDATE counterfoil.writer SET fence = fence + 1;
