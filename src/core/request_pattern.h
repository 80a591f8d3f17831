/*
 * The `METHOD /path` globs of `--protect`.
 *
 * Servers read paths more freely than a glob does, so other spellings of a path resemble it.
 */
#ifndef CORE_REQUEST_PATTERN_H
#define CORE_REQUEST_PATTERN_H

#include "base/arena.h"
#include "base/str.h"
#include "core/payload.h"

enum { REQUEST_PATTERNS_SIZE = 8192 };

/* Starts a glob for the names of MCP tools. It is stored as a method, which no request has. */
#define PATTERN_TOOL	  "tool:"
/* Likewise for the names of operations; see core/payload.h. */
#define PATTERN_OPERATION "op:"

/* Returns NULL, or a phrase that says what is wrong with `text` and how to fix it. */
const char *pattern_read(struct str text, char out[REQUEST_PATTERNS_SIZE]);

/* A pattern is its method, a NUL, its glob and a NUL. */
static inline const char *pattern_glob(const char *pattern)
{
	return pattern + strlen(pattern) + 1;
}

/* What patterns are compared with. A tool call has the method PATTERN_TOOL and its name as path. */
struct pattern_subject {
	struct str method;
	struct str path; /* as the client sent it, without the query */
	struct operation_names operations;
	struct arena *mem;

	/* The matcher's forms of the path. NULL: it has none. */
	bool is_spelled;
	const char *plain; /* decoded, except for %2F */
	const char *loose; /* as the most lenient router reads it */
};

enum pattern_fit {
	FIT_NONE,
	FIT_RESEMBLES, /* the upstream may take the request for one that matches */
	FIT_EXACT,     /* apart from doubled and final slashes */
};

/* A safe method such as GET fits only a pattern that names it. */
enum pattern_fit pattern_fit(const char *pattern, struct pattern_subject *subject);

/* By IANA's registry, so WebDAV's PROPFIND is safe too. */
bool request_method_is_safe(struct str method);

#endif
