/*
 * Regular expressions of the configuration, compiled within bounds.
 */
#ifndef CONFIG_PATTERN_H
#define CONFIG_PATTERN_H

#include "core/command/matcher.h"

enum { PATTERN_WRONG = MATCHER_INVALID, PATTERN_DETAIL_MAX = MATCHER_DETAIL_MAX };

/*
 * Compile `text`, which ends in a NUL: POSIX extended or Perl-style.
 * 0 (call matcher_fini()), PATTERN_WRONG with the reason, FAIL_MEMORY.
 */
int pattern_compile(struct str text, struct matcher *out_matcher,
		    char out_detail[PATTERN_DETAIL_MAX]);

/* What a valid pattern does that its author may not have meant, and *out_fix; or NULL. Constants.
 */
const char *pattern_doubt(const char *text, const char **out_fix);

#endif
