-- Release 0.11.0 cannot decrypt a path's secret, and returns a stored response without asking for it. The new version
-- keeps that release out. A gateway that was paused or cut off during the upgrade can no longer commit a batch.
-- This file also runs at each start until then.
UPDATE counterfoil.writer SET fence = fence + 1;
