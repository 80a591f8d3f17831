/*
 * base/err.h inside a library: failures are returned and told by counterfoil_error(), and nothing
 * is written for them. What must be true and is not still ends the process, with its line.
 *
 * Linked in the place of base/err.c, never beside it.
 */
#include "base/err.h"
#include "base/log.h"

#include <stdio.h>
#include <stdlib.h>

int fail_at(int code, int error_number, const char *file, int line, const char *function)
{
	return code;
}

void log_to_stderr(enum log_level level, const char *event, const char *name, const char *value)
{
}

[[noreturn]] void broken(const char *what, const char *file, int line, const char *function)
{
	fprintf(stderr, "libcounterfoil: %s:%d: %s: assertion failed: %s\n", file, line, function,
		what);
	abort();
}
