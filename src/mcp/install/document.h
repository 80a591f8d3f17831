/*
 * A host's configuration file as a tree in which every value knows its place in the text, so that
 * an edit can leave all other bytes alone. Any input is safe.
 */
#ifndef MCP_INSTALL_DOCUMENT_H
#define MCP_INSTALL_DOCUMENT_H

#include "base/arena.h"

enum { DOCUMENT_INVALID = 1, DOCUMENT_DEPTH_MAX = 128 };

enum document_format { DOCUMENT_JSON, DOCUMENT_TOML }; /* JSON: also comments and trailing commas */
enum document_kind { DOCUMENT_SCALAR, DOCUMENT_STRING, DOCUMENT_ARRAY, DOCUMENT_TABLE };

struct document_node {
	enum document_kind kind;
	struct str name; /* in a table: its key, decoded */
	struct str text; /* a string, decoded; any other scalar as written */
	struct document_node *first, *last, *next;

	/* offsets in the text */
	size_t begin, end;
	size_t key_begin, name_begin; /* they differ in a dotted TOML key */
	size_t comma;		      /* that follows it; or 0 */

	bool is_line;	 /* TOML: a `key = value` line, as opposed to a member of {...} */
	bool is_defined; /* TOML: a table that may not get another header */
};

struct document {
	struct str text;
	enum document_format format;
	struct arena *mem;

	struct document_node *root; /* a table; empty if the text has no value */
	size_t at;		    /* where reading stopped */
	const char *error;	    /* with DOCUMENT_INVALID: what is wrong at `at`; a constant */
};

/* Fill the first three fields. 0, DOCUMENT_INVALID, FAIL_MEMORY (not logged). */
[[nodiscard]] int document_read(struct document *document);

/* The line and column of `at`, from 1. */
void document_position(const struct document *document, size_t *out_line, size_t *out_column);

/* NULL if it is empty, NULL or no table. */
static inline struct document_node *document_first(const struct document_node *table)
{
	return table && table->kind == DOCUMENT_TABLE ? table->first : NULL;
}

/* The first member of that name. NULL if there is none, or `table` is NULL or no table. */
struct document_node *document_member(const struct document_node *table, struct str name);

static inline bool document_is_string(const struct document_node *node, const char *text)
{
	return node && node->kind == DOCUMENT_STRING && str_equal(node->text, str_from(text));
}

/* The parts in which the formats differ. Each returns as document_read(). */
struct document_syntax {
	int (*skip_space)(struct document *document);
	/* Adds a member of {...}, and advances to its value. */
	int (*read_member)(struct document *document, struct document_node *table,
			   struct document_node **out_member);
	int (*read_scalar)(struct document *document, struct str *out_text); /* or a string */
};

/* For the readers. */
[[nodiscard]] int document_read_json(struct document *document);
[[nodiscard]] int document_read_toml(struct document *document);
[[nodiscard]] int document_read_value(struct document *document,
				      const struct document_syntax *syntax,
				      struct document_node *node, unsigned depth);
[[nodiscard]] int document_invalid(struct document *document, const char *error);
/* Advances past `text` if that comes next. */
bool document_accept(struct document *document, const char *text);
/* Appends a child that begins at `at`. NULL: out of memory. */
struct document_node *document_add(struct document *document, struct document_node *parent);

static inline struct str document_rest(const struct document *document)
{
	return str_from_index(document->text, document->at);
}

/* Whether the next byte is one of `bytes`. */
static inline bool document_sees(const struct document *document, const char *bytes)
{
	struct str rest = document_rest(document);

	return rest.len && rest.at[0] && strchr(bytes, rest.at[0]);
}

#endif
