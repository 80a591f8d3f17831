/* A status line for long commands. It is drawn on stderr, and only if that is a terminal. */
#ifndef BASE_PROGRESS_H
#define BASE_PROGRESS_H

#include "base/str.h"

#include <stdint.h>

struct progress {
	const char *label;
	uint64_t done, total;
	int64_t drawn_ms;
	bool is_visible;
};

/* Start a step, replacing the previous one. `label` is borrowed; `total` is 0 if unknown. */
void progress_begin(struct progress *progress, const char *label, uint64_t total);
/* Redraws at most ten times a second. */
void progress_add(struct progress *progress, uint64_t amount);
/* Erase the line, before printing anything else. Safe on a zeroed struct. */
void progress_end(struct progress *progress);

/* Replaces the line with as much of `text` as fits; an empty one erases it. False: no terminal. */
bool progress_show(struct str text);

#endif
