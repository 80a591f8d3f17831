/*
 * Anchors, aliases and merge keys (see yaml_alias.h). Names are kept in search trees so that large
 * generated documents do not take quadratic time.
 */
#include "config/yaml/yaml_alias.h"

#include "base/err.h"

#include <search.h>

enum {
	COPIED_NODES_MAX = 100000,
	COPIED_BYTES_MAX = 4 * 1024 * 1024,
	SHARED_NODES_MAX = 1000000,
};

static int compare_text(const void *a, const void *b)
{
	return str_compare(((const struct node *)a)->text, ((const struct node *)b)->text);
}

static void leave_in_arena(void *node)
{
}

void aliases_fini(struct aliases *aliases)
{
	tdestroy(aliases->anchors, leave_in_arena);
}

int aliases_define(struct aliases *aliases, const char *name, struct node *node)
{
	struct node *key, **slot;

	if (!name)
		return 0;
	key = node_new(aliases->mem, NODE_SCALAR, node->place,
		       arena_str(aliases->mem, str_from(name)));
	slot = key && key->text.at ? tsearch(key, &aliases->anchors, compare_text) : NULL;
	if (!slot)
		return fail(FAIL_MEMORY);
	(*slot)->value = node;
	node->has_anchor = true;
	return 0;
}

const struct node *aliases_find(const struct aliases *aliases, const char *name)
{
	const struct node key = {.text = str_from(name)};
	struct node **slot = tfind(&key, &aliases->anchors, compare_text);

	return slot ? (*slot)->value : NULL;
}

static int reject(struct aliases *aliases, struct place place, const char *cause, const char *fix)
{
	report_add(aliases->report, place, fix, "%s", cause);
	return SETTINGS_WRONG;
}

static int copy_shallow(struct aliases *aliases, const struct node *node, struct place place,
			struct node **out_copy)
{
	aliases->nodes++;
	aliases->bytes += node->text.len;
	if (aliases->shares_nodes
		    ? aliases->nodes > SHARED_NODES_MAX
		    : aliases->nodes > COPIED_NODES_MAX || aliases->bytes > COPIED_BYTES_MAX)
		return reject(aliases, place, "aliases (*name) expand to too much data",
			      "use fewer aliases, especially inside anchored values");
	*out_copy = arena_alloc(aliases->mem, sizeof(*node));
	if (!*out_copy)
		return FAIL_MEMORY;
	**out_copy = *node;
	(*out_copy)->next = NULL;
	if (node->kind == NODE_SCALAR) /* a key, whose copy may become an empty section */
		(*out_copy)->branches[0] = NULL;
	return 0;
}

int aliases_copy(struct aliases *aliases, const struct node *node, struct place place,
		 size_t levels, struct node **out_copy)
{
	int r = copy_shallow(aliases, node, place, out_copy);

	if (r != 0)
		return r;
	(*out_copy)->value = NULL; /* the anchor may be on a key */
	if (aliases->shares_nodes || node->kind == NODE_SCALAR)
		return 0;
	if (levels == 0)
		return reject(aliases, place, "the alias (*name) is nested too deeply",
			      "use at most 64 levels, including those of the anchored value");
	(*out_copy)->first = (*out_copy)->last = (*out_copy)->branches[0] = NULL;
	(*out_copy)->count = 0;
	for (const struct node *child = node->first; r == 0 && child; child = child->next) {
		struct node *copy;

		r = aliases_copy(aliases, child, place, levels - 1, &copy);
		if (r == 0 && child->value)
			r = aliases_copy(aliases, child->value, place, levels - 1, &copy->value);
		if (r == 0)
			node_add(*out_copy, copy);
	}
	return r;
}

static int index_keys(const struct node *first, void **keys)
{
	for (const struct node *key = first; key; key = key->next) {
		if (!tsearch(key, keys, compare_text))
			return fail(FAIL_MEMORY);
	}
	return 0;
}

/* A key that is duplicated within `source` stays duplicated, so that it is reported later. */
static int merge_from(struct aliases *aliases, struct node *map, const struct node *source,
		      void **keys)
{
	if (source->kind != NODE_MAP)
		return reject(aliases, source->place, "a merge key (<<) needs a mapping",
			      "write <<: *name or <<: [*a, *b], with anchors on mappings");
	for (const struct node *key = source->first; key; key = key->next) {
		struct node *copy;
		int r = copy_shallow(aliases, key, source->place, &copy);

		if (r != 0)
			return r;
		if (!tfind(key, keys, compare_text))
			node_add(map, copy);
	}
	return index_keys(source->first, keys);
}

int aliases_merge(struct aliases *aliases, struct node *map)
{
	struct node *previous = NULL, *source = NULL;
	void *keys = NULL;
	int r;

	for (struct node *key = map->first; key; key = key->next) {
		if (!key->is_plain || !str_equal(key->text, STR("<<"))) {
			previous = key;
			continue;
		}
		if (source) /* parsers disagree on which one wins */
			return reject(aliases, key->place, "duplicate merge key (<<)",
				      "combine them as <<: [*a, *b], where the first wins");
		source = key->value;
		node_remove(map, previous);
	}
	if (!source)
		return 0;
	r = index_keys(map->first, &keys);
	if (source->kind == NODE_LIST)
		source = source->first;
	for (; r == 0 && source; source = source->next)
		r = merge_from(aliases, map, source, &keys);
	tdestroy(keys, leave_in_arena);
	return r;
}
