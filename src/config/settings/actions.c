/*
 * Declared actions: from their part of the file to drafts.
 *
 * An action and each of its fields is a mapping that the table's rows describe, so reading
 * them is reading settings; what is here are the kinds that only they have, and the lists of
 * fields, which hold lists of fields. A field is checked as soon as the ones beside it are
 * read (check_field.c), an action when the whole file is (check_action.c).
 *
 * Bounds: SETTINGS_ACTIONS_MAX, SETTINGS_FIELDS_MAX side by side, SETTINGS_FIELD_DEPTH_MAX
 * inside one another.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/settings/pattern.h"
#include "config/settings/values.h"
#include "core/fingerprint/fingerprint.h"

#include <stdlib.h>

enum {
	ACTION_NAME_MAX = 64, /* bytes: what tools of agents may be called */
	HEADERS_MAX = 16, /* of one action; fewer than FINGERPRINT_HEADERS_MAX, as lines repeat */
};

static int read_action(struct reading *reading, struct node *key,
		       const struct action_draft *defaults);

int read_actions(struct reading *reading, struct node *map)
{
	struct action_draft defaults = {.action.client_mode = reading->settings->client_mode};
	int r = 0;

	if (map->count > SETTINGS_ACTIONS_MAX) {
		report_add(reading->report, map->place, "declare at most 8192", "too many actions");
		return 0;
	}
	reading->drafts = calloc(map->count + 1, sizeof(*reading->drafts));
	if (!reading->drafts)
		return fail(FAIL_MEMORY);
	r = read_defaults(reading, &defaults, OWNER_ACTION);
	for (struct node *key = map->first; r == 0 && key; key = key->next) {
		if (!key->is_refused && !read_is_duplicate(reading, map, key))
			r = read_action(reading, key, &defaults);
	}
	return r;
}

/* Letters, digits, `.`, `_` and `-`, a letter first: it is also the name of a tool. */
static bool is_action_name(struct str name)
{
	return name.len > 0 && name.len <= ACTION_NAME_MAX && ascii_is_letter(name.at[0]) &&
	       str_is_word(name, "._-") && !action_is_named_like_method(name);
}

/* Runs before the rest is read: fields' defaults are validated against the currency digits. */
static int inherit_from_upstream(struct reading *reading, struct action_draft *draft)
{
	struct node *name = node_at(draft->key->value, "upstream");
	int r = name ? value_read(reading, setting_find(STR(ACTION_PREFIX "upstream")), draft, name)
		     : 0;
	const struct settings_upstream *upstream =
		settings_upstream(reading->settings, name ? draft->upstream : STR("default"));

	if (upstream && !draft_gives(draft, "tool")) {
		draft->action.currency_digits = upstream->currency_digits;
		draft->action.client_mode = upstream->client_mode;
	}
	reading->currency_digits = draft->action.currency_digits;
	return r;
}

static int read_action(struct reading *reading, struct node *key,
		       const struct action_draft *defaults)
{
	struct action_draft *draft = &reading->drafts[reading->draft_count];
	int r;

	if (!is_action_name(key->text)) {
		report_add(reading->report, key->place,
			   "use 1 to 64 letters, digits, `.`, `_` or `-`, starting with a letter "
			   "and not all upper case",
			   "invalid action name `%s`", QUOTE(key->text));
		return 0;
	}
	if (!read_is_mapping(reading, QUOTE(key->text), "route: POST /v1/tickets", key->value))
		return 0;
	*draft = *defaults;
	draft->key = key;
	draft->action.is_inherited = key->is_inherited;
	draft->action.name = arena_str(&reading->settings->mem, key->text);
	draft->action.profile_digest = arena_str(&reading->settings->mem, key->profile_digest);
	if (!draft->action.name.at || !draft->action.profile_digest.at)
		return fail(FAIL_MEMORY);
	reading->draft_count++;
	r = inherit_from_upstream(reading, draft);
	reading->is_in_profile = key->is_inherited;
	if (r == 0)
		r = read_map(reading, "actions.*", draft, key->value);
	reading->is_in_profile = false;
	if (r == 0 && !node_key(key->value, STR("route")) && !draft_gives(draft, "tool"))
		report_add(reading->report, key->place, "add one, such as route: POST /v1/payments",
			   "the action %s has no route", draft->action.name.at);
	return r;
}

static int read_pointer(struct reading *reading, const struct setting *setting, struct str *member,
			const struct node *node)
{
	if (!value_is_pointer(node->text)) {
		value_report(reading, setting, node->place,
			     "put a slash before each name, as in /request_id or /meta/key",
			     "is `%s`, which is not a JSON pointer", QUOTE(node->text));
		return 0;
	}
	return read_keep(reading, node->text, member);
}

/* Does a header of that name stand before the item? Names compare without case. */
static bool is_header_repeated(const struct node *list, const struct node *item)
{
	for (const struct node *other = list->first; other != item; other = other->next) {
		if (other->kind == NODE_SCALAR && str_equal_nocase(other->text, item->text))
			return true;
	}
	return false;
}

/* May the item be part of a fingerprint? Else it has been reported. */
static bool is_fine_header(struct reading *reading, const struct setting *setting,
			   const struct node *list, const struct node *item)
{
	struct value_refusal refusal = {"is a duplicate", "remove one of them"};

	if (item->is_refused)
		return false;
	if (item->kind != NODE_SCALAR) {
		value_report(reading, setting, item->place, "use a list such as [X-Tenant]",
			     "has an item that is not a single value");
		return false;
	}
	if (value_header(item->text, &refusal) == 0 && !is_header_repeated(list, item))
		return true;
	value_report(reading, setting, item->place, refusal.mend, "lists `%s`, which %s",
		     QUOTE(item->text), refusal.what);
	return false;
}

static int read_headers(struct reading *reading, const struct setting *setting,
			struct action *action, const struct node *node)
{
	if (node->count > HEADERS_MAX) {
		value_report(reading, setting, node->place, "list at most 16",
			     "has too many items");
		return 0;
	}
	action->headers =
		arena_alloc(&reading->settings->mem, (node->count + 1) * sizeof(*action->headers));
	if (!action->headers)
		return fail(FAIL_MEMORY);
	for (const struct node *item = node->first; item; item = item->next) {
		if (is_fine_header(reading, setting, node, item) &&
		    read_keep(reading, item->text, &action->headers[action->header_count++]) != 0)
			return FAIL_MEMORY;
	}
	return 0;
}

static int read_values(struct reading *reading, const struct setting *setting,
		       struct value_list *member, const struct node *node)
{
	const struct json_value **choices = arena_alloc(
		&reading->settings->mem, (node->count + 1) * sizeof(const struct json_value *));
	size_t count = 0;

	if (!choices)
		return fail(FAIL_MEMORY);
	if (node->count == 0)
		value_report(reading, setting, node->place,
			     "list at least one value, or remove the setting", "is empty");
	for (const struct node *item = node->first; item; item = item->next) {
		struct json_value *value = NULL;
		int r = item->is_refused ? 0 : value_json(reading, item, &value);

		if (r != 0)
			return r;
		if (value)
			choices[count++] = value;
	}
	member->values = choices;
	member->count = count;
	return 0;
}

static int read_pattern(struct reading *reading, const struct setting *setting,
			struct action_field *field, const struct node *node)
{
	struct settings *settings = reading->settings;
	struct settings_pattern *pattern = arena_alloc(&settings->mem, sizeof(*pattern));
	struct str text = arena_str(&settings->mem, node->text);
	char detail[PATTERN_DETAIL_MAX];
	const char *doubt, *fix;
	int r;

	if (!pattern || !text.at)
		return fail(FAIL_MEMORY);
	r = pattern_compile(text, &pattern->matcher, detail);
	if (r == PATTERN_WRONG) {
		value_report(reading, setting, node->place,
			     "use a Perl-style or POSIX extended regular expression, such as "
			     "'^[A-Z]{3}-[0-9]+$'",
			     "is invalid: %s", detail);
		return 0;
	}
	if (r != 0)
		return r;
	pattern->next = settings->patterns;
	settings->patterns = pattern;
	field->pattern_text = text;
	field->pattern = &pattern->matcher;
	doubt = pattern_doubt(text.at, &fix);
	if (doubt)
		reading_warn(reading, node->place, fix, "the regular expression %s", doubt);
	return 0;
}

/* The matcher cannot decide on text that is not UTF-8, so an entry of '.*' does without it. */
static int read_patterns(struct reading *reading, const struct setting *setting,
			 const struct rule_values **member, const struct node *node)
{
	struct arena *mem = &reading->settings->mem;
	struct rule_values *values =
		arena_zalloc(mem, sizeof(*values) + node->count * sizeof(*values->entries));
	struct action_field read = {0};
	char name[2 * QUOTE_SIZE];
	struct setting entry = *setting;
	int r = values ? 0 : fail(FAIL_MEMORY);

	*member = values;
	if (r == 0 && node->kind == NODE_SCALAR) {
		r = read_pattern(reading, setting, &read, node);
		values->shared = read.pattern;
	}
	entry.name = name;
	for (const struct node *key = node->first; r == 0 && key; key = key->next) {
		const struct node *value = key->value;

		if (key->is_refused || value->is_refused || read_is_duplicate(reading, node, key))
			continue;
		snprintf(name, sizeof(name), "%s for `%s`", setting->name, QUOTE(key->text));
		read.pattern = NULL;
		if (value->kind != NODE_SCALAR || yaml_is_null(value))
			value_report(reading, &entry, value->place,
				     "give one, such as '[a-z]+', or '.*' for any value",
				     "is not a regular expression");
		else if (!str_equal(value->text, STR(".*")))
			r = read_pattern(reading, &entry, &read, value);
		values->entries[values->count] =
			(struct rule_value){arena_str(mem, key->text), read.pattern};
		if (!values->entries[values->count++].name.at)
			r = fail(FAIL_MEMORY);
	}
	return r;
}

static int read_number(struct reading *reading, const struct setting *setting,
		       const struct json_number **member, const struct node *node)
{
	struct json_number *number = arena_alloc(&reading->settings->mem, sizeof(*number));
	struct str text = arena_str(&reading->settings->mem, node->text);
	char mend[128];
	int r;

	if (!number || !text.at)
		return fail(FAIL_MEMORY);
	r = json_number_read(text, &json_limits_default, &reading->settings->mem, number);
	if (r == JSON_REFUSED) {
		snprintf(mend, sizeof(mend),
			 "use a number without separators or a unit, such as %s", setting->example);
		value_report(reading, setting, node->place, mend, "is `%s`, which is not a number",
			     QUOTE(node->text));
		return 0;
	}
	if (r == 0)
		*member = number;
	return r;
}

/* The rules of one field, or of an array's items, as they stand. */
static int read_field(struct reading *reading, struct str name, struct node *map,
		      struct field_draft *draft)
{
	size_t before = reading_errors(reading);
	int r;

	draft->map = map;
	draft->field.currency_digits = reading->currency_digits;
	draft->field.name = arena_str(&reading->settings->mem, name);
	if (!draft->field.name.at)
		return fail(FAIL_MEMORY);
	r = read_map(reading, "actions.*.fields.*", draft, map);
	if (r == 0 && !node_key(map, STR("type")))
		report_add(reading->report, map->place, "add type: string, or another type",
			   "%s%s has no type", name.len ? "the field " : "items", QUOTE(name));
	draft->is_wrong = reading_errors(reading) > before;
	return r;
}

static int read_named_field(struct reading *reading, const struct node *map, struct node *key,
			    struct field_draft *drafts, size_t *count)
{
	if (key->is_refused || read_is_duplicate(reading, map, key))
		return 0;
	if (!value_is_member(key->text)) {
		report_add(reading->report, key->place,
			   "use 1 to 256 bytes without control characters",
			   "invalid field name `%s`", QUOTE(key->text));
		return 0;
	}
	if (!read_is_mapping(reading, QUOTE(key->text), "type: string", key->value))
		return 0;
	return read_field(reading, key->text, key->value, &drafts[(*count)++]);
}

/* Put drafts together as fields, once all that stand side by side are there. */
static int finish_fields(struct reading *reading, struct field_draft *drafts, size_t count,
			 struct field_list *out_list)
{
	struct field_list list = {
		.fields = arena_zalloc(&reading->settings->mem, (count + 1) * sizeof(*list.fields)),
		.count = count,
	};
	int r = list.fields ? 0 : fail(FAIL_MEMORY);

	for (size_t i = 0; r == 0 && i < count; i++) {
		list.fields[i] = drafts[i].field;
		list.fields[i].type = (enum field_type)drafts[i].type;
	}
	for (size_t i = 0; r == 0 && i < count; i++) {
		r = check_field(reading, &drafts[i], &list);
		list.fields[i] = drafts[i].field;
	}
	if (r == 0)
		*out_list = list;
	return r;
}

static int read_field_drafts(struct reading *reading, bool is_item, struct node *map,
			     struct field_list *out_list)
{
	size_t room = is_item ? 1 : map->count, count = 0;
	struct field_draft *drafts = calloc(room + 1, sizeof(*drafts));
	int r = 0;

	if (!drafts)
		return fail(FAIL_MEMORY);
	if (is_item)
		r = read_field(reading, STR(""), map, &drafts[count++]);
	for (struct node *key = is_item ? NULL : map->first; r == 0 && key; key = key->next)
		r = read_named_field(reading, map, key, drafts, &count);
	if (r == 0)
		r = finish_fields(reading, drafts, count, out_list);
	free(drafts);
	return r;
}

static int read_fields(struct reading *reading, const struct setting *setting,
		       struct field_list *member, struct node *map)
{
	int r;

	if (reading->field_depth == SETTINGS_FIELD_DEPTH_MAX) {
		value_report(reading, setting, map->place, "use type: any for the deeper levels",
			     "is nested too deeply (the limit is 16 levels)");
		return 0;
	}
	if (map->count > SETTINGS_FIELDS_MAX) {
		value_report(reading, setting, map->place, "declare at most 256",
			     "has too many fields");
		return 0;
	}
	reading->field_depth++;
	r = read_field_drafts(reading, setting->kind == KIND_ITEM, map, member);
	reading->field_depth--;
	return r;
}

static int read_value(struct reading *reading, const struct json_value **member,
		      const struct node *node)
{
	struct json_value *value = NULL;
	int r = value_json(reading, node, &value);

	if (value)
		*member = value;
	return r;
}

int value_read_of_action(struct reading *reading, const struct setting *setting, void *member,
			 struct node *node)
{
	switch (setting->kind) {
	case KIND_ROUTE:
		return read_route(reading, setting, node, &((struct action *)member)->method,
				  &((struct action *)member)->route);
	case KIND_POINTER:
		return read_pointer(reading, setting, member, node);
	case KIND_HEADERS:
		return read_headers(reading, setting, member, node);
	case KIND_FIELDS:
	case KIND_ITEM:
		return read_fields(reading, setting, member, node);
	case KIND_VALUE:
		return read_value(reading, member, node);
	case KIND_VALUES:
		return read_values(reading, setting, member, node);
	case KIND_PATTERN:
		return read_pattern(reading, setting, member, node);
	case KIND_PATTERNS:
		return read_patterns(reading, setting, member, node);
	case KIND_NUMBER:
		return read_number(reading, setting, member, node);
	default:
		impossible("a kind without a reader");
	}
}
