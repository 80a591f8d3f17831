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

struct history {
	uint64_t *sizes;
	size_t count, room;
};

static int note_size(void *state, struct str name)
{
	struct history *history = state;
	uint64_t size, *more;
	size_t room;

	if (!checkpoint_number_read(name, &size) || history->count == HISTORY_READ_MAX)
		return 0;
	if (history->count == history->room) {
		room = history->room ? 2 * history->room : 64;
		more = realloc(history->sizes, room * sizeof(*more));
		if (!more)
			return fail(FAIL_MEMORY);
		history->sizes = more;
		history->room = room;
	}
	history->sizes[history->count++] = size;
	return 0;
}

static int compare_sizes(const void *a, const void *b)
{
	uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

	return left < right ? -1 : left > right;
}

static size_t thin_out(int folder, const struct history *history)
{
	size_t gone = 0;
	char path[48];

	for (size_t i = 1; i + HISTORY_NEWEST < history->count; i += 2) {
		snprintf(path, sizeof(path), "checkpoints/%" PRIu64, history->sizes[i]);
		gone += unlinkat(folder, path, 0) == 0;
	}
	return gone;
}

void publisher_thin(struct log_folder *folder, size_t *count)
{
	struct history history = {0};

	if (*count && ++*count <= HISTORY_MAX)
		return;
	if (folder->reader.list(folder, note_size, &history) == 0) {
		*count = history.count;
		if (history.count > HISTORY_MAX) {
			qsort(history.sizes, history.count, sizeof(*history.sizes), compare_sizes);
			*count -= thin_out(folder->fd, &history);
		}
	}
	free(history.sizes);
}
