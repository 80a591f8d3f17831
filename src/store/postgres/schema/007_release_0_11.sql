-- Earlier releases can store keys under a version 1 file, which a running gateway of this one would not find. The new
-- version keeps them out. One that was paused or cut off during the upgrade can no longer commit a batch.
UPDATE counterfoil.writer SET fence = fence + 1;
