/*
 * Reads and edits JSON as text, so that every value that is not edited keeps its bytes.
 *
 * A span is the text of one value; an empty span means "absent". Only strings and brackets are
 * checked, because a server's result must survive even if json_read() would reject it. Any input is
 * safe.
 */
#ifndef JSON_SPAN_H
#define JSON_SPAN_H

#include "json/json.h"

/* Member names from the outside in. They must need no escaping. */
#define SPAN_PATH(...)	    ((const char *const[]){__VA_ARGS__, NULL})
#define SPAN_AT(value, ...) span_at(value, SPAN_PATH(__VA_ARGS__))

/* Iterates over an object or array. Set `rest` to its span and zero the other fields. */
struct span_cursor {
	struct str rest;
	struct str name; /* with its quotes; empty in an array */
	struct str value;
	char closer;
};
bool span_next(struct span_cursor *cursor);

static inline bool span_opens(struct str value, char first)
{
	return value.len && value.at[0] == first;
}

/* Whether the text is exactly one complete object. */
bool span_is_object(struct str text);
/* Whether the value is this string, however it is escaped. */
bool span_is(struct str value, const char *text);
struct str span_at(struct str value, const char *const *path);

/* Owns the results of the functions below. After `has_failed`, none of them may be used. */
struct editor {
	struct arena mem;
	bool has_failed;
};
enum { EDITOR_MEMORY = 512 * 1024 * 1024 };
#define EDITOR_EMPTY ((struct editor){.mem.ceiling = EDITOR_MEMORY})
void editor_init(struct editor *editor);
void editor_fini(struct editor *editor);
struct str editor_copy(struct editor *editor, struct str text);
/* Moves the contents of `buf` into the editor. */
struct str editor_take(struct editor *editor, struct buf *buf);

/* NULL if the value is absent or invalid. */
const struct json_value *span_parse(struct editor *editor, struct str value);
/* The decoded string, NUL-terminated; empty if the value is not a string. */
struct str span_text(struct editor *editor, struct str value);
struct str span_quote(struct editor *editor, struct str text);

/* Sets a member, creating the objects that lead to it. An empty `value` removes it. */
struct str span_put(struct editor *editor, struct str object, const char *const *path,
		    struct str value);
/* Anything but an array counts as an empty one. */
struct str span_push(struct editor *editor, struct str array, struct str item);

#endif
