/*
 * YAML anchors, aliases and merge keys. What they add to a document is limited, because a few
 * lines of nested aliases can stand for billions of values.
 *
 * Functions that return int return 0, SETTINGS_WRONG (reported) or FAIL_MEMORY.
 */
#ifndef CONFIG_YAML_ALIAS_H
#define CONFIG_YAML_ALIAS_H

#include "config/yaml/yaml.h"

struct aliases {
	struct arena *mem;
	struct settings_report *report;
	bool shares_nodes;   /* copies are shallow, so the tree must not be modified */
	void *anchors;	     /* a tsearch() tree */
	size_t nodes, bytes; /* added so far */
};

void aliases_fini(struct aliases *aliases);

/* Replaces an earlier anchor of the same name. Does nothing if `name` is NULL. */
[[nodiscard]] int aliases_define(struct aliases *aliases, const char *name, struct node *node);
const struct node *aliases_find(const struct aliases *aliases, const char *name);

/* Copy `node` for the alias at `place`, where `levels` more levels of nesting are allowed. */
[[nodiscard]] int aliases_copy(struct aliases *aliases, const struct node *node, struct place place,
			       size_t levels, struct node **out_copy);

/* Resolve `<<` in a complete mapping. Its own keys win, then those of the earliest source. */
[[nodiscard]] int aliases_merge(struct aliases *aliases, struct node *map);

#endif
