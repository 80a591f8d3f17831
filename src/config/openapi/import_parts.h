/*
 * The parts of an import, for each other's use: documents (references, schemas as one view),
 * writes and their bodies.
 */
#ifndef CONFIG_IMPORT_PARTS_H
#define CONFIG_IMPORT_PARTS_H

#include "base/buf.h"
#include "config/openapi/import.h"
#include "config/openapi/import_files.h"

enum {
	IMPORT_PARTS_MAX = 32,	  /* schemas that allOf merges into one */
	IMPORT_REFS_MAX = 16,	  /* references from one to the next */
	IMPORT_VISITS_MAX = 4096, /* schemas that are looked at for one action */
	IMPORT_TEXT_MAX = 200,	  /* bytes of a description that are kept */
	IMPORT_NAME_MAX = 64,
	IMPORT_ROUTE_MAX = 2048,
};

/* One schema: itself, and what allOf merges into it. */
struct schema_view {
	const struct node *parts[IMPORT_PARTS_MAX];
	size_t count;
	bool is_cyclic;	   /* it lies inside itself */
	bool is_foreign;   /* a reference cannot be resolved */
	bool is_cut;	   /* more parts than there is room for */
	bool is_one_of;	   /* oneOf or anyOf with several members */
	bool is_read_only; /* also if only a sibling of its $ref says so */
};

/* The schemas from the outermost to this one, so that cycles are seen. */
struct schema_path {
	const struct node *node;
	const struct schema_path *outer;
};

struct import_body {
	const struct node *schema; /* of its JSON objects and forms; or NULL */
	bool has_conflict;	   /* `schema` does not hold for every media type */
};

/* One write operation of the document. */
struct import_write {
	struct import_write *next;
	const char *error; /* why it cannot be imported; or NULL */
	struct str method;
	bool is_selected;
	struct route route;
	const struct import_write *shares; /* the write whose action receives its requests */
	const struct import_rule *rule;	   /* that names it; or NULL */
	const struct node *path;	   /* its key */
	const struct node *item;	   /* the path's methods */
	const struct node *node;
	unsigned name_number;
	char name[IMPORT_NAME_MAX + 1];
};

struct import {
	struct import_files *files;
	struct import_options options;
	struct settings_report *report;
	const struct node *root;
	bool is_swagger;
	struct buf server;	/* the document's URL */
	struct str base_path;	/* starts every route */
	struct str server_path; /* of `server` */
	struct import_write *writes, *last_write;
	size_t write_count, action_count;
	struct buf *out; /* the action that is being written */
	size_t visits;	 /* of schemas, for one body */
};

/* Sets `root` from `text`, or without one from the file `name`. 0, SETTINGS_WRONG, FAIL_MEMORY. */
int import_open(struct import *import, const struct str *text, const char *name);

/* List the writes, then select them and give them routes. 0, SETTINGS_WRONG, FAIL_MEMORY. */
int import_find_writes(struct import *import);
int import_select_writes(struct import *import);

/* Append the actions, once the writes are selected. 0 or SETTINGS_WRONG. */
int import_protect(struct import *import, struct buf *out);

/* Log why the write's action may miss some of its requests. */
void import_warn_of_route(const struct import *import, const struct import_write *write);

/* Append the server URL of a write, or with NULL of the document. It may be relative or empty. */
void import_server_url(const struct import *import, const struct import_write *write,
		       struct buf *out);

/* Append a path of the document in the syntax of a route. */
void import_route(struct str path, struct buf *out);

struct import_body import_body(struct import *import, const struct import_write *write);

/* Give the write a unique name, from its operationId or its method and path. */
void import_name(struct import *import, struct import_write *write);

/* Replace import->out with the write's action. */
void import_action(struct import *import, const struct import_write *write);

/* Write one line to the log, without control characters. `write` may be NULL. */
void import_log(const struct import *import, const char *label, const struct import_write *write,
		const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Report that the actions do not fit. Returns SETTINGS_WRONG. */
int import_too_large(const struct import *import);

/* Follow the $ref of `node` one step. NULL if it has none, or a broken one, which is logged. */
const struct node *import_target(const struct import *import, const struct node *node);

/* The first key, the first item under a key, and so on; empty if the node is of another kind. */
const struct node *import_keys(const struct node *map);
const struct node *import_items(const struct import *import, const struct node *map,
				const char *key);
struct str import_text(const struct import *import, const struct node *map, const char *key);
bool import_flag(const struct node *map, const char *key);

/*
 * What a node with $ref stands for, through as many as IMPORT_REFS_MAX; NULL: it leads nowhere.
 * A node without one is itself.
 */
const struct node *import_resolve(const struct import *import, const struct node *node);

/* The scalar or container under a key of a mapping, resolved; NULL: none. */
const struct node *import_get(const struct import *import, const struct node *map, const char *key);

/* A schema with its references and allOf resolved. `path` is what it lies in. */
void import_view(struct import *import, const struct node *schema, const struct schema_path *path,
		 struct schema_view *out_view);

/* The first of the parts that has the key: its value; NULL: none. */
const struct node *view_get(const struct import *import, const struct schema_view *view,
			    const char *key);

/* "string", "object", … ; "" when the schema does not say. */
struct str view_type(const struct import *import, const struct schema_view *view);

/* Append text as one quoted scalar, on one line, without what YAML does not print. */
void import_quoted(struct buf *out, struct str text, size_t max);

/* The same for a comment: without quotes. */
void import_plain(struct buf *out, struct str text, size_t max);

/* Append a quoted scalar that reads back as exactly `text`, also where variables are expanded. */
void import_literal(struct buf *out, struct str text);

bool node_is(const struct node *node, const char *word);
bool node_is_null(const struct node *node);

#endif
