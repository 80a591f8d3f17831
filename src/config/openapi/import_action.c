/*
 * Writing one imported operation as an action: its name, route, body and review comments.
 */
#include "config/openapi/import_parts.h"

#include "core/inference.h"
#include "core/text.h"
#include "core/version_1/named_read.h"

enum { NAME_ROOM = 8 }; /* bytes of a name that are kept for _2, _3, … */

static bool is_name_char(char c)
{
	char lower = ascii_lower(c);

	return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
	       c == '.';
}

static void add_char(char name[IMPORT_NAME_MAX + 1], size_t *len, char c)
{
	if (*len < IMPORT_NAME_MAX - NAME_ROOM)
		name[(*len)++] = c;
}

/* What can be a name of `text`: other characters become `joint`, once for several. */
static void add_text(char name[IMPORT_NAME_MAX + 1], size_t *len, struct str text, char joint)
{
	for (size_t i = 0; i < text.len; i++) {
		bool is_letter = ascii_lower(text.at[i]) >= 'a' && ascii_lower(text.at[i]) <= 'z';

		if (*len == 0 && !is_letter)
			continue;
		if (is_name_char(text.at[i]))
			add_char(name, len, text.at[i]);
		else if (*len > 0 && name[*len - 1] != joint)
			add_char(name, len, joint);
	}
	while (*len > 0 && name[*len - 1] == joint)
		(*len)--;
}

/* Dots count as underscores, as they do in MCP tool names. Holds the last write to want it. */
static const void **name_slot(struct import *import, const char *name)
{
	char key[IMPORT_NAME_MAX];
	size_t length = strlen(name);

	for (size_t i = 0; i < length; i++)
		key[i] = name[i] == '.' ? '_' : name[i];
	return import_memo(import->files, &import->writes, str_of(key, length));
}

void import_name(struct import *import, struct import_write *write)
{
	const struct import_write *previous;
	const void **slot;
	size_t len = 0;

	if (!write->is_shared)
		add_text(write->name, &len, import_text(import, write->node, "operationId"), '_');
	if (action_is_named_like_method(str_of(write->name, len))) {
		len = 0;
		for (size_t i = 0; i < write->method.len; i++)
			add_char(write->name, &len, ascii_lower(write->method.at[i]));
		add_char(write->name, &len, '.');
		add_text(write->name, &len,
			 write->is_shared ? write->route.pattern : write->path->text, '.');
	}
	write->name[len] = '\0';
	slot = name_slot(import, write->name);
	previous = slot ? *slot : NULL;
	write->name_number = previous ? previous->name_number : 1;
	if (previous)
		*slot = write;
	while (slot && *slot) {
		snprintf(write->name + len, NAME_ROOM, "_%u", ++write->name_number % 1000000);
		slot = name_slot(import, write->name);
	}
	if (slot)
		*slot = write;
}

/* A name that a hint can show as it is: a word, and not a long one. */
static bool is_hint_name(struct str name)
{
	for (size_t i = 0; i < name.len; i++) {
		char c = ascii_lower(name.at[i]);

		if (!((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'))
			return false;
	}
	return name.len > 0 && name.len <= IMPORT_NAME_MAX;
}

static void write_summary(struct import *import, const struct import_write *write)
{
	const struct node *text = import_get(import, write->node, "summary");
	struct buf plain;

	if (!text || text->kind != NODE_SCALAR || str_trim(text->text).len == 0)
		return;
	buf_init(&plain, 2 * IMPORT_TEXT_MAX);
	import_plain(&plain, text->text, IMPORT_TEXT_MAX);
	for (size_t i = 0; i < plain.len; i++) {
		if (plain.at[i] == '{' || plain.at[i] == '}')
			plain.at[i] = plain.at[i] == '{' ? '(' : ')';
	}
	buf_append_str(import->out, STR("    summary: "));
	import_quoted(import->out, buf_str(&plain), 2 * IMPORT_TEXT_MAX);
	buf_append_byte(import->out, '\n');
	buf_fini(&plain);
}

/* A header that may be part of what is meant. */
static void write_header_hint(struct import *import, const struct node *list)
{
	static const char *const usual[] = {"Accept", "Authorization", "Content-Type",
					    "Idempotency-Key", "User-Agent"};

	for (const struct node *item = list && list->kind == NODE_LIST ? list->first : NULL; item;
	     item = item->next) {
		const struct node *parameter = import_resolve(import, item);
		const struct node *name = import_get(import, parameter, "name");
		bool is_usual = false;

		if (!name || name->kind != NODE_SCALAR ||
		    !node_is(import_get(import, parameter, "in"), "header"))
			continue;
		for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++)
			is_usual = is_usual || str_equal_nocase(name->text, str_from(usual[i]));
		if (is_usual)
			continue;
		buf_append_str(
			import->out,
			STR("    # Decide: does this header change the effect? Then headers: ["));
		import_plain(import->out, name->text, IMPORT_TEXT_MAX);
		buf_append_str(import->out, STR("]\n"));
	}
}

/* By its name, unless the document says that it creates something. */
static bool is_read(const struct import *import, const struct import_write *write)
{
	struct str path = write->route.pattern;

	if (write->is_shared || !write->route.count || str_ends_with(path, STR("}")) ||
	    str_ends_with(path, STR("}/")))
		return false;
	return naming_of_path(write->method, path) == NAMING_READ &&
	       (naming_is_access_check(path) ||
		!import_get(import, import_get(import, write->node, "responses"), "201"));
}

/* Without a file, such a request may be repeated. An ordinary action would guard it. */
static bool is_harmless(const struct import *import, const struct import_write *write)
{
	return str_equal(write->method, STR("PUT")) || str_equal(write->method, STR("DELETE")) ||
	       is_read(import, write);
}

/* Only each request shows whether it reads, or sets a state. */
static bool may_be_harmless(const struct import *import, const struct import_write *write)
{
	const struct node *body =
		import_resolve(import, import_get(import, write->node, "requestBody"));

	return write->is_shared || inference_is_path(write->route.pattern) ||
	       text_contains_nocase(write->route.pattern, STR("graphql")) ||
	       import_get(import, import_get(import, body, "content"),
			  "application/merge-patch+json");
}

static void write_hints(struct import *import, const struct import_write *write)
{
	if (is_harmless(import, write))
		buf_append_str(import->out, STR("    # Decide: can a repeat do harm, or does it "
						"need a rule? Then remove assume_natural\n"));
	else if (write->route.parameter_count > 0)
		buf_append_str(import->out,
			       STR("    # Decide: must changes run one at a time? Then lock: {on: "
				   "[ROUTE_PARAMETER]}\n"));
	write_header_hint(import, import_get(import, write->item, "parameters"));
	write_header_hint(import, import_get(import, write->node, "parameters"));
}

/* Does the name end like one of these? */
static bool ends_like(struct str name, const char *const *endings, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct str ending = str_from(endings[i]);

		if (str_ends_with(name, ending))
			return true;
	}
	return false;
}

/* A required member that the caller decides and whose name ends like that; empty: none. */
static struct str find_member(const struct import *import, const struct schema_view *view,
			      const char *const *endings, size_t count)
{
	const struct node *members = view_get(import, view, "properties");
	const struct node *key = members && members->kind == NODE_MAP ? members->first : NULL;

	for (size_t i = 0; key && i < SETTINGS_FIELDS_MAX; i++, key = key->next) {
		if (is_hint_name(key->text) && ends_like(key->text, endings, count) &&
		    view_requires(view, key->text) &&
		    !node_is(import_get(import, key->value, "readOnly"), "true"))
			return key->text;
	}
	return STR("");
}

/* What could be rules, where the names suggest it: comments alone, for a person to decide. */
static void write_rule_hints(struct import *import, const struct import_write *write,
			     const struct schema_view *view)
{
	static const char *const ids[] = {"_id", "Id", "reference", "number"};
	static const char *const amounts[] = {"amount", "Amount", "total"};
	struct str id = find_member(import, view, ids, sizeof(ids) / sizeof(ids[0]));
	struct str amount =
		find_member(import, view, amounts, sizeof(amounts) / sizeof(amounts[0]));
	struct buf *out = import->out;

	if (!str_equal(write->method, STR("POST")) || id.len == 0 || is_read(import, write))
		return;
	buf_printf(out,
		   "    # Decide: should this run only once per business key, whatever the "
		   "idempotency key?\n"
		   "    # unique: {by: [%.*s], for: 30d}\n",
		   STR_ARG(id));
	if (amount.len > 0)
		buf_printf(out,
			   "    # Decide: is %.*s money spent from the budget of %.*s? Make it "
			   "type money, then\n"
			   "    # budget: {of: %.*s, amount: %.*s}\n",
			   STR_ARG(amount), STR_ARG(id), STR_ARG(id), STR_ARG(amount));
}

static bool write_fields(struct import *import, const struct import_write *write)
{
	const struct import_body *body = &write->body;
	struct schema_path path = {0};
	struct schema_view view;

	if (!body->schema || body->has_conflict || write->is_shared || write->is_graphql ||
	    write->detail.depth == 0)
		return false;
	import->visits = 0;
	import_view(import, body->schema, NULL, &view);
	path.node = view.count > 0 ? view.parts[0] : NULL;
	if (!path.node || view.is_cut || view.is_foreign ||
	    !import_fields(import, &view, 4, 1, &path))
		return false;
	if (body->is_optional)
		buf_append_str(import->out, STR("    optional_body: true\n"));
	if (body->has_other_types)
		buf_append_str(import->out, STR("    other_bodies: true\n"));
	write_rule_hints(import, write, &view);
	return true;
}

void import_action(struct import *import, struct import_write *write)
{
	char route[IMPORT_ROUTE_MAX + sizeof("DELETE ")];

	import->detail = write->detail;
	import->body = &write->body;
	import->is_truncated = false;
	snprintf(route, sizeof(route), "%.*s %.*s", STR_ARG(write->method),
		 STR_ARG(write->route.pattern));
	buf_clear(import->out);
	buf_printf(import->out, "  %s:\n    route: ", write->name);
	import_literal(import->out, str_from(route));
	if (write->rule) {
		buf_printf(import->out, "\n%.*s", STR_ARG(write->rule->lines));
		write_summary(import, write);
		return;
	}
	buf_append_str(import->out, STR("\n    lenient: true\n"));
	if (is_harmless(import, write))
		buf_append_str(import->out, STR("    assume_natural: true\n"));
	else if (may_be_harmless(import, write))
		buf_append_str(import->out, STR("    repeatable: true\n"));
	if (!write->is_shared)
		write_summary(import, write);
	if (write->detail.has_comments)
		write_hints(import, write);
	write->has_fields = write_fields(import, write);
	if (!write->has_fields && write->body.is_declared)
		buf_append_str(import->out,
			       STR("    # any body is accepted: no fields were imported\n"));
	if (write->has_fields && write->detail.rules != IMPORT_ALL)
		buf_append_str(import->out, STR("    # Decide: review the fields; the document's "
						"constraints contradict each other\n"));
}
