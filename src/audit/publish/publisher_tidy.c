/*
 * What goes from a published log: checkpoints that have become too many. For entries, see prune.c.
 *
 * Of the history the newest HISTORY_NEWEST checkpoints stay; when there are HISTORY_MAX, every
 * second one of those before goes, so that it is the sparser the older it is, and never longer. The
 * first one stays for good. Nothing is lost that verifying needs: the newest checkpoint covers all
 * that the others do.
 */
#include "audit/publish/publisher.h"

#include "audit/format/checkpoint.h"
#include "base/err.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { HISTORY_NEWEST = 256, HISTORY_MAX = 768, HISTORY_READ_MAX = 1 << 20 };

/* -- checkpoints ------------------------------------------------------------------- */

static size_t thin_out(int folder, const uint64_t *sizes, size_t count)
{
	size_t gone = 0;
	char path[48];

	for (size_t i = 1; i + HISTORY_NEWEST < count; i += 2) {
		snprintf(path, sizeof(path), "checkpoints/%" PRIu64, sizes[i]);
		gone += unlinkat(folder, path, 0) == 0;
	}
	return gone;
}

void publisher_thin(struct log_folder *folder, size_t *count)
{
	[[gnu::cleanup(buf_fini)]] struct buf sizes = {.max = HISTORY_READ_MAX * sizeof(uint64_t)};
	int r;

	if (*count && ++*count <= HISTORY_MAX)
		return;
	r = log_list_sizes(&folder->reader, &sizes);
	if (r != 0 && r != FAIL_LIMIT) /* those beyond the limit wait for the next time */
		return;
	*count = sizes.len / sizeof(uint64_t);
	if (*count > HISTORY_MAX)
		*count -= thin_out(folder->fd, (void *)sizes.at, *count);
}
