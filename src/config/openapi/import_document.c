/*
 * Looking things up in an OpenAPI document.
 *
 * $ref leads from one node to another; allOf makes one schema of several.
 * Both are resolved here into a view, a short list of nodes in which a keyword is looked up.
 * Documents come from anywhere, so every walk has a bound, and a schema that lies inside
 * itself is seen by the path that led to it.
 */
#include "config/openapi/import_parts.h"

bool node_is(const struct node *node, const char *word)
{
	return node && node->kind == NODE_SCALAR && str_equal(node->text, str_from(word));
}

static const struct node *value_of(const struct node *map, struct str name)
{
	const struct node *key = node_key(map, name);

	return key ? key->value : NULL;
}

bool node_is_null(const struct node *node)
{
	return node && node->is_plain && yaml_keyword(node->text, false) == JSON_NULL;
}

static const struct node *reference_of(const struct node *node)
{
	const struct node *reference = value_of(node, STR("$ref"));

	return reference && reference->kind == NODE_SCALAR ? reference : NULL;
}

static void log_once(const struct import *import, const struct node *reference, const char *error)
{
	const void **logged = import_memo(import->files, error, reference->text);

	if (!logged || *logged)
		return;
	*logged = reference;
	import_log(import, "warning", NULL, "%s:%zu: cannot resolve $ref `%.*s`: %s",
		   reference->place.source, (size_t)reference->place.line,
		   STR_ARG(str_cut(reference->text, IMPORT_TEXT_MAX)), error);
}

const struct node *import_target(const struct import *import, const struct node *node)
{
	const struct node *reference = reference_of(node);
	const char *error;

	if (!reference)
		return NULL;
	node = import_follow(import->files, reference, &error);
	if (!node)
		log_once(import, reference, error);
	return node;
}

const struct node *import_resolve(const struct import *import, const struct node *node)
{
	for (int i = 0; reference_of(node); i++) {
		if (i == IMPORT_REFS_MAX) {
			log_once(import, reference_of(node),
				 "it is circular, or the chain is too long");
			return NULL;
		}
		node = import_target(import, node);
	}
	return node;
}

const struct node *import_get(const struct import *import, const struct node *map, const char *key)
{
	const struct node *value = value_of(map, str_from(key));

	return value ? import_resolve(import, value) : NULL;
}

const struct node *import_keys(const struct node *map)
{
	return map && map->kind == NODE_MAP ? map->first : NULL;
}

const struct node *import_items(const struct import *import, const struct node *map,
				const char *key)
{
	const struct node *list = import_get(import, map, key);

	return list && list->kind == NODE_LIST ? list->first : NULL;
}

struct str import_text(const struct import *import, const struct node *map, const char *key)
{
	const struct node *value = import_get(import, map, key);

	return value && !node_is_null(value) ? value->text : STR("");
}

bool import_flag(const struct node *map, const char *key)
{
	const struct node *value = value_of(map, str_from(key));

	return value && yaml_keyword(value->text, true) == JSON_TRUE;
}

/* Versions disagree on the siblings of $ref, so only `readOnly` is applied. */
static void note_read_only(const struct import *import, const struct node *schema,
			   struct schema_view *view)
{
	for (int i = 0; schema && i <= IMPORT_REFS_MAX; i++) {
		view->is_read_only |= import_flag(schema, "readOnly");
		schema = import_target(import, schema);
	}
}

static bool is_null_schema(const struct import *import, const struct node *schema)
{
	return node_is(import_get(import, schema, "type"), "null");
}

static void add_part(struct import *import, const struct node *schema, struct schema_view *view);

/* anyOf: [X, {type: null}] is how 3.1 says that X may be null; all else is a choice. */
static void add_choice(struct import *import, const struct node *list, struct schema_view *view)
{
	const struct node *only = NULL;

	if (!list || list->kind != NODE_LIST)
		return;
	for (const struct node *item = list->first; item; item = item->next) {
		if (is_null_schema(import, item))
			continue;
		view->is_one_of = view->is_one_of || only;
		only = item;
	}
	if (only && !view->is_one_of)
		add_part(import, only, view);
}

static void add_part(struct import *import, const struct node *schema, struct schema_view *view)
{
	const struct node *node = import_resolve(import, schema), *all;

	note_read_only(import, schema, view);
	if (!node || node->kind != NODE_MAP) {
		view->is_foreign = view->is_foreign || !node;
		return;
	}
	if (view->count == IMPORT_PARTS_MAX || import->visits == IMPORT_VISITS_MAX) {
		view->is_cut = true;
		return;
	}
	for (size_t i = 0; i < view->count; i++) {
		if (view->parts[i] == node)
			return;
	}
	import->visits++;
	view->parts[view->count++] = node;
	all = import_get(import, node, "allOf");
	for (const struct node *item = all && all->kind == NODE_LIST ? all->first : NULL; item;
	     item = item->next)
		add_part(import, item, view);
	add_choice(import, import_get(import, node, "oneOf"), view);
	add_choice(import, import_get(import, node, "anyOf"), view);
}

void import_view(struct import *import, const struct node *schema, const struct schema_path *path,
		 struct schema_view *out_view)
{
	*out_view = (struct schema_view){0};
	add_part(import, schema, out_view);
	for (; path; path = path->outer) {
		for (size_t i = 0; i < out_view->count; i++)
			out_view->is_cyclic = out_view->is_cyclic ||
					      path->node->first == out_view->parts[i]->first;
	}
}

const struct node *view_get(const struct import *import, const struct schema_view *view,
			    const char *key)
{
	for (size_t i = 0; i < view->count; i++) {
		const struct node *value = import_get(import, view->parts[i], key);

		if (value)
			return value;
	}
	return NULL;
}

struct str view_type(const struct import *import, const struct schema_view *view)
{
	const struct node *type = view_get(import, view, "type");
	const struct node *only = NULL;

	if (type && type->kind == NODE_SCALAR)
		return type->text;
	for (const struct node *item = type && type->kind == NODE_LIST ? type->first : NULL; item;
	     item = item->next) {
		if (node_is(item, "null"))
			continue;
		if (only)
			return STR(""); /* several: any */
		only = item;
	}
	return only ? only->text : STR("");
}
