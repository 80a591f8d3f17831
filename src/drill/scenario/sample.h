/* A sample request for an action from an OpenAPI document, made from its fields. Pure. */
#ifndef DRILL_SAMPLE_H
#define DRILL_SAMPLE_H

#include "core/command/action.h"

enum { SAMPLE_IMPOSSIBLE = 1, SAMPLE_WHY_MAX = 256 };

struct sample {
	struct str path;
	struct str body;   /* JSON */
	struct str marker; /* a text that stands in it and in no other; empty: none fits */
};

/* 0; SAMPLE_IMPOSSIBLE with `why`: no such command is to be had; FAIL_MEMORY. Texts are in `mem`.
 */
int sample_make(const struct action *action, struct arena *mem, struct sample *out_sample,
		char why[SAMPLE_WHY_MAX]);

/* A text that `pattern` (POSIX extended) has, `stretch` times what may be repeated, and drawn by
 * `*seed`. False: this pattern is beyond it, or `out` is full. What comes is to be held against the
 * pattern. */
struct buf;
bool sample_pattern(struct str pattern, unsigned stretch, uint64_t *seed, struct buf *out);

#endif
