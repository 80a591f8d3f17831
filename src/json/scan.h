/*
 * Finds where strings and values end in JSON text, for code that must keep the original bytes.
 *
 * Only quotes, escapes and brackets are followed; json_read() validates. Any input is safe, takes
 * linear time and needs no memory. Results point into the text.
 */
#ifndef JSON_SCAN_H
#define JSON_SCAN_H

#include "json/json.h"

/* The position in a text that may arrive in pieces. Starts zeroed. */
struct json_scanner {
	uint64_t depth; /* open brackets of either kind */
	bool is_in_string, is_escaped;
};

/*
 * Advances over the start of `piece`, which is not empty, and returns the number of bytes: in a
 * string, all up to and including the closing quote; elsewhere, one.
 */
size_t json_scan(struct json_scanner *scanner, struct str piece);

/* The string that opens `text`, with its quotes; all of the text if it is not closed. */
struct str json_first_string(struct str text);

/* `text` up to the first top-level space, comma, colon or unmatched bracket; or all of it. */
struct str json_first_value(struct str text);

/* The bytes of a value that json_read() read strictly from `text`. */
struct str json_source_of(struct str text, const struct json_value *value);

struct str json_skip_space(struct str text);

static inline bool json_is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

#endif
