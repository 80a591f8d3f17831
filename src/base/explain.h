/* Fails with a reason for the user, in the caller's buffer. */
#ifndef BASE_EXPLAIN_H
#define BASE_EXPLAIN_H

#include <stddef.h>

/* Writes `why` like snprintf(), and returns `result`. */
[[gnu::format(printf, 4, 5)]] int explain(int result, char *why, size_t why_size,
					  const char *format, ...);

#endif
