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

enum { REQUEST_PATTERNS_SIZE = 8192 };

/* Starts a glob for the names of MCP tools. It is stored as a method, which no request has. */
#define PATTERN_TOOL "tool:"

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

/* Terminates the lists in a copy of what another process wrote. */
void request_patterns_terminate(struct request_patterns *patterns);

/*
 * `path` is as the client sent it, without the query. A safe method such as GET matches only a
 * pattern that names it. Without memory, or if the path has no canonical form, a pattern that adds
 * protection matches by its method alone.
 */
enum pattern_kind request_patterns_match(const struct request_patterns *patterns, struct str method,
					 struct str path, struct arena *mem);

/* Writes the globs for tools: NUL-terminated strings, then an empty one. */
void request_patterns_of_tools(const struct request_patterns *patterns, enum pattern_kind kind,
			       char out[REQUEST_PATTERNS_SIZE]);

/* Does one of them match this tool? */
bool request_patterns_match_tool(const struct request_patterns *patterns, enum pattern_kind kind,
				 const char *tool);

/* By IANA's registry, so WebDAV's PROPFIND is safe too. */
bool request_method_is_safe(struct str method);

#endif
