/*
 * Edits of a host's file that leave all its other bytes alone. No I/O.
 *
 * An edit appends its new text to `texts`, and then names the range that it replaces. Ranges must
 * not overlap. A lack of memory shows in the two buffers.
 */
#ifndef MCP_INSTALL_EDITING_H
#define MCP_INSTALL_EDITING_H

#include "base/buf.h"
#include "mcp/install/document.h"

struct editing {
	const struct rewrite *rewrite;
	const struct document *document;
	struct buf edits, texts;
	size_t texts_used;
	bool has_list; /* of servers, under a known name */
};

struct str editing_slice(const struct editing *editing, size_t begin, size_t end);

/* The line break and indentation before `at`; a space if something else is on its line. */
struct str editing_gap_before(const struct editing *editing, size_t at);

/* Whether the range has only commas and white space. */
bool editing_is_separator(const struct editing *editing, size_t begin, size_t end);

/* These append to `texts`. A JSON string is also a TOML string. */
void editing_add_string(struct editing *editing, const char *text, const char *after);
void editing_add_option(struct editing *editing, const char *name, const char *value);
/* Everything up to the opening bracket of an `args` member that follows `command`. */
void editing_add_args_key(struct editing *editing, const struct document_node *command);

/* Replaces a range by what was appended to `texts` since the last replacement. */
void editing_replace(struct editing *editing, size_t begin, size_t end);

/* Does nothing if either is NULL. */
void editing_set_string(struct editing *editing, const struct document_node *node,
			const char *text);

/* Removes an array's item with its comma, and keeps any comment beside it. */
void editing_remove_item(struct editing *editing, const struct document_node *item);

/* The same for a table's member. Give the member before it, unless all of those are removed too. */
void editing_remove_member(struct editing *editing, const struct document_node *member,
			   const struct document_node *previous);

/* Whether the member's name is written without escapes, with or without quotes. */
bool editing_has_plain_name(const struct editing *editing, const struct document_node *member);

/* Keeps the quotes. It does nothing unless the old name is plain, and the new one must be too. */
void editing_rename(struct editing *editing, const struct document_node *member, struct str name);

/* Appends the edited text. */
void editing_apply(struct editing *editing, struct buf *out);

#endif
