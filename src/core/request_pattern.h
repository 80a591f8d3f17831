/*
 * The `METHOD /path` globs of `counterfoil run --guard` and the options like it.
 *
 * Servers read paths more freely than a glob does. So a pattern that adds protection also matches
 * other spellings of its path, and one that removes protection matches only the plain one.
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

/* Other releases share these numbers. */
enum pattern_kind {
	PATTERN_GUARD,
	PATTERN_READ,
	PATTERN_REPEATABLE,
	PATTERN_ONCE,
	PATTERN_IDEMPOTENT,
	PATTERN_NONE,
};

/* Does it add protection? */
static inline bool pattern_protects(enum pattern_kind kind)
{
	return kind == PATTERN_ONCE || kind == PATTERN_GUARD || kind == PATTERN_REPEATABLE;
}

/* All zero: there are none. */
struct request_patterns {
	/* For each kind: NUL-terminated pairs of method and path, then an empty string. */
	char lists[PATTERN_NONE][REQUEST_PATTERNS_SIZE];
};

/* Returns NULL, or a phrase that says what is wrong with `text` and how to fix it. */
const char *request_patterns_add(struct request_patterns *patterns, enum pattern_kind kind,
				 struct str text);

/* The same for one list. */
const char *pattern_list_add(char list[REQUEST_PATTERNS_SIZE], enum pattern_kind kind,
			     struct str text);

/* A pattern is a list's entry: its method, a NUL, its glob and a NUL. The last is empty. */
static inline const char *pattern_glob(const char *pattern)
{
	return pattern + strlen(pattern) + 1;
}

static inline const char *pattern_next(const char *pattern)
{
	return pattern_glob(pattern_glob(pattern));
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

/*
 * A safe method such as GET matches only a pattern that names it. Without memory, or if the path
 * has no canonical form, a pattern that adds protection matches by its method alone. Such a pattern
 * matches a batch by any of its operations, and another pattern only by all of them.
 */
bool pattern_matches(const char *pattern, enum pattern_kind kind, struct pattern_subject *subject);

enum pattern_fit {
	FIT_NONE,
	FIT_RESEMBLES, /* the upstream may take the request for one that matches */
	FIT_EXACT,     /* apart from doubled and final slashes */
};

enum pattern_fit pattern_fit(const char *pattern, struct pattern_subject *subject);

/* Is any of them an op: pattern? */
bool request_patterns_name_operations(const struct request_patterns *patterns);

/* Terminates the lists in a copy of what another process wrote. */
void request_patterns_terminate(struct request_patterns *patterns);

/* The strongest kind that matches. */
enum pattern_kind request_patterns_match(const struct request_patterns *patterns,
					 struct pattern_subject *subject);

/* Writes the globs for tools: NUL-terminated strings, then an empty one. */
void request_patterns_of_tools(const struct request_patterns *patterns, enum pattern_kind kind,
			       char out[REQUEST_PATTERNS_SIZE]);

/* Does one of them match this tool? */
bool request_patterns_match_tool(const struct request_patterns *patterns, enum pattern_kind kind,
				 const char *tool);

/* By IANA's registry, so WebDAV's PROPFIND is safe too. */
bool request_method_is_safe(struct str method);

#endif
