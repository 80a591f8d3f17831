/*
 * Matching untrusted text against a PCRE2 regular expression, within a work limit.
 */
#ifndef CORE_MATCHER_H
#define CORE_MATCHER_H

#include "base/str.h"

enum { MATCHER_INVALID = 1, MATCHER_UNDECIDED = 2 };

enum {
	MATCHER_TEXT_MAX = 8192, /* bytes of one text, and of a pattern */
	MATCHER_DETAIL_MAX = 160,
};

struct matcher {
	void *code;	  /* the compiled pattern */
	size_t step_cost; /* work charged for one step of matching */
};

/*
 * Compile a pattern in PCRE2 syntax. `.` also matches a newline, and `$` matches only at the very
 * end. 0 (call matcher_fini()), MATCHER_INVALID with the reason in `out_detail`, or FAIL_MEMORY.
 */
int matcher_init(struct matcher *matcher, struct str pattern, char out_detail[MATCHER_DETAIL_MAX]);
void matcher_fini(struct matcher *matcher);

/*
 * Search `text`. Thread-safe. `*work` starts at 0 and is shared by all texts of one request, so
 * that sending many texts does not multiply the limit. 0                  *out_matches is the
 * result MATCHER_UNDECIDED  the work limit was reached, or the text is too long or not UTF-8;
 *                      *out_matches is unchanged and the caller must take the safe path
 *   FAIL_MEMORY
 */
int matcher_search(const struct matcher *matcher, struct str text, size_t *work, bool *out_matches);

/* The same, but the pattern must match all of `text`. */
int matcher_match_whole(const struct matcher *matcher, struct str text, size_t *work,
			bool *out_matches);

#endif
