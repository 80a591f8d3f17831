/*
 * A YAML file as a tree that knows where everything stands.
 *
 * One document of mappings, lists and scalars, with aliases and merge keys resolved. Tags and a
 * second document are rejected.
 */
#ifndef CONFIG_YAML_H
#define CONFIG_YAML_H

#include "base/arena.h"
#include "base/str.h"
#include "config/report.h"
#include "json/json.h"

enum node_kind { NODE_SCALAR, NODE_LIST, NODE_MAP };

/* The position after a node's last character, counted as in struct place. */
struct node_end {
	uint32_t line, column;
};

/*
 * A mapping's children are its keys (scalars), each with its `value`; a list's children
 * are its items.
 */
struct node {
	enum node_kind kind;
	struct place place;
	struct node_end end;
	struct str text;       /* of a scalar */
	struct str unexpanded; /* the text before variables were expanded; or .at NULL */
	bool is_block;	       /* a scalar written with | or > */
	bool is_plain;	       /* a scalar without quotes */
	bool has_anchor;
	bool is_flow;		   /* a mapping or list in brackets */
	bool is_inherited;	   /* a key that comes from a profile, with all below it */
	bool is_new;		   /* a profile's action or route that is not in its baseline */
	struct str profile_digest; /* of an action's key: see action.profile_digest */
	bool is_refused;	   /* it has been reported: look no further at it */
	bool is_removed;	   /* a key that is left only in its mapping's index */
	size_t count;		   /* children */
	struct node *first, *last;
	struct node *next;  /* sibling */
	struct node *value; /* of a key */

	/* A mapping's keys also form a hash trie. Its root is branches[0] of the mapping. */
	struct node *branches[2];
};

/*
 * Read `text`; `name` is the source of every place and is borrowed. Strings and nodes live
 * in `mem`. Each alias becomes a copy. Top-level `x-` keys, which only hold anchors, are dropped.
 *   0               *out_root is the document; an empty mapping when there is none
 *   SETTINGS_WRONG  it is no tree: reported. (With 0 something may have been reported, too.)
 *   FAIL_MEMORY
 */
int yaml_read(struct str text, const char *name, struct arena *mem, struct settings_report *report,
	      struct node **out_root);

enum { YAML_FOREIGN_DEPTH_MAX = 128, YAML_FOREIGN_NODES_MAX = 8000000 };

/*
 * The same for a document that is not ours: tags are ignored, and an alias shares its
 * anchor's children. A node may then hang below several others, so a walk down the tree
 * needs a bound of its own. Bounds: YAML_FOREIGN_DEPTH_MAX as written, YAML_FOREIGN_NODES_MAX.
 */
int yaml_read_foreign(struct str text, const char *name, struct arena *mem,
		      struct settings_report *report, struct node **out_root);

/* A new node without children; NULL without memory. */
struct node *node_new(struct arena *mem, enum node_kind kind, struct place place, struct str text);

/* Hang `child` onto a list, or as a key onto a mapping, which indexes its present text. */
void node_add(struct node *parent, struct node *child);

/* Remove the child after `previous`, or the first one if that is NULL. */
void node_remove(struct node *parent, struct node *previous);

/* Whether the value is missing, `~` or `null`. */
bool yaml_is_null(const struct node *node);

/* Drop a scalar's final line breaks; with `joins_lines`, turn the others into spaces. */
int node_trim_lines(struct node *node, bool joins_lines, struct arena *mem);

/* The first key of that name in a mapping; NULL when there is none, or `map` is no mapping. */
struct node *node_key(const struct node *map, struct str name);

/* The value under a path ("tls.key"), or NULL. */
struct node *node_at(const struct node *map, const char *path);

/* Has the value there been reported as wrong? Then its member holds the default. */
bool node_is_refused(const struct node *map, const char *path);

/*
 * JSON_TRUE, JSON_FALSE or JSON_NULL if `text` spells one, in any letter case; otherwise
 * JSON_STRING. `with_yes_no` adds YAML 1.1's yes, no, on, off, y and n.
 */
enum json_type yaml_keyword(struct str text, bool with_yes_no);

#endif
