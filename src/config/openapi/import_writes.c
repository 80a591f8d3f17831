/*
 * Finding the write operations of a document, and selecting some of them.
 */
#include "config/openapi/import_parts.h"

#include "base/err.h"

#include <fnmatch.h>

enum { WRITES_MAX = 65536 };

static int add_write(struct import *import, struct import_write write)
{
	struct import_write *copy;

	if (import->write_count++ == WRITES_MAX) {
		report_add(import->report, write.path->place, "split it into smaller documents",
			   "the document has more than %d write operations", WRITES_MAX);
		return SETTINGS_WRONG;
	}
	copy = arena_alloc(&import->files->mem, sizeof(*copy));
	if (!copy)
		return fail(FAIL_MEMORY);
	*copy = write;
	if (import->last_write)
		import->last_write->next = copy;
	else
		import->writes = copy;
	import->last_write = copy;
	return 0;
}

static struct str write_method(struct str name)
{
	static const char *const methods[] = {"POST", "PUT", "PATCH", "DELETE"};

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
		if (str_equal_nocase(name, str_from(methods[i])))
			return str_from(methods[i]);
	}
	return STR("");
}

static int add_operation(struct import *import, const struct node *path, const struct node *item,
			 const struct node *key)
{
	struct import_write write = {.path = path, .item = item, .method = write_method(key->text)};

	if (node_is(key, "additionalOperations") ||
	    node_is(key, "x-amazon-apigateway-any-method")) {
		write.method = key->text;
		write.error =
			"only POST, PUT, PATCH and DELETE are imported; add an action by hand";
	}
	if (!write.method.len)
		return 0;
	write.node = import_resolve(import, key->value);
	if (!write.node)
		write.error = "its $ref cannot be resolved";
	return add_write(import, write);
}

/* A path may have operations beside its $ref. */
static int add_path(struct import *import, const struct node *path)
{
	const struct node *item = path->value;
	int r = 0;

	for (int i = 0; r == 0 && item && i < IMPORT_REFS_MAX; i++) {
		if (item->kind != NODE_MAP && (item->count || !node_is_null(item)))
			break;
		for (const struct node *key = import_keys(item); r == 0 && key; key = key->next)
			r = add_operation(import, path, item, key);
		if (r != 0 || !node_at(item, "$ref"))
			return r;
		item = import_target(import, item);
		if (item == path->value)
			break;
	}
	return add_write(
		import,
		(struct import_write){
			.path = path,
			.method = STR("*"),
			.error = "the path is not a mapping, or its $ref cannot be resolved"});
}

static int add_paths(struct import *import, const struct node *paths, int depth)
{
	int r = 0;

	for (const struct node *key = import_keys(paths); r == 0 && key; key = key->next) {
		if (node_is(key, "$ref") && depth == 0)
			r = add_paths(import, import_resolve(import, paths), depth + 1);
		else if (!str_starts_with(key->text, STR("x-")))
			r = add_path(import, key);
	}
	return r;
}

int import_find_writes(struct import *import)
{
	int r = 0;

	for (const struct node *key = import_keys(import->root); r == 0 && key; key = key->next) {
		if (node_is(key, "paths") || node_is(key, "x-ms-paths"))
			r = add_paths(import, key->value, 0);
		if (node_is(key, "webhooks") && key->value->count)
			import_log(
				import, "note", NULL,
				"webhooks are requests that the API sends, and are not imported");
	}
	return r;
}

/* Selection */

static bool has_tag(const struct import *import, const struct import_write *write, const char *tag)
{
	for (const struct node *item = import_items(import, write->node, "tags"); item;
	     item = item->next) {
		if (str_equal_nocase(item->text, str_from(tag)))
			return true;
	}
	return false;
}

static bool has_path(const struct import *import, const struct import_write *write,
		     const char *pattern)
{
	char path[2 * IMPORT_ROUTE_MAX];
	const char *const spellings[] = {path, path + import->base_path.len};
	struct str prefix = str_from(pattern);

	snprintf(path, sizeof(path), "%.*s%.*s/", STR_ARG(import->base_path),
		 STR_ARG(write->path->text));
	for (size_t i = 0; i < 2; i++) {
		if (fnmatch(pattern, spellings[i], FNM_LEADING_DIR) == 0 ||
		    (prefix.len && str_starts_with(str_from(spellings[i]), prefix) &&
		     (pattern[prefix.len - 1] == '/' || strchr(".:?#", spellings[i][prefix.len]))))
			return true;
	}
	return false;
}

static bool is_selected(const struct import *import, const struct import_write *write)
{
	const struct import_options *options = &import->options;
	bool by_tag = options->tag_count == 0 || !write->node, by_path = options->path_count == 0;

	for (size_t i = 0; !by_tag && i < options->tag_count; i++)
		by_tag = has_tag(import, write, options->tags[i]);
	for (size_t i = 0; !by_path && i < options->path_count; i++)
		by_path = has_path(import, write, options->paths[i]);
	return by_tag && by_path;
}

/* A misspelled filter would leave its writes without actions. */
static int check_filter(const struct import *import, bool is_tag, const char *filter)
{
	for (const struct import_write *write = import->writes; write; write = write->next) {
		if (is_tag ? has_tag(import, write, filter) : has_path(import, write, filter))
			return 0;
	}
	report_add(import->report, (struct place){.source = is_tag ? "--tag" : "--path"},
		   "check its spelling against the document", "`%s` matches no write operation",
		   QUOTE(str_from(filter)));
	return SETTINGS_WRONG;
}

/* Routes */

static int read_route(struct import *import, struct import_write *write)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = IMPORT_ROUTE_MAX};
	int r = 0;

	import_route(import->base_path, &text);
	if (!str_starts_with(write->path->text, STR("/")))
		write->error = "the path does not start with a slash";
	import_route(write->path->text, &text);
	if (text.is_spoiled)
		write->error = "the path is too long";
	if (!write->error)
		r = route_read(buf_str(&text), &import->files->mem, &write->route, &write->error);
	return r == ROUTE_WRONG ? 0 : r;
}

int import_select_writes(struct import *import)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < import->options.tag_count; i++)
		r = check_filter(import, true, import->options.tags[i]);
	for (size_t i = 0; r == 0 && i < import->options.path_count; i++)
		r = check_filter(import, false, import->options.paths[i]);
	for (struct import_write *write = import->writes; r == 0 && write; write = write->next) {
		write->is_selected = is_selected(import, write);
		r = read_route(import, write);
	}
	return r;
}
