/*
 * Rules of declared actions: the values that only they have.
 *
 * Names are read as they are written; what they stand for is found once the whole action is
 * there (check_rule.c). A list is refused as a whole when an item of it is: what follows from
 * it is then not looked at.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/settings/values.h"
#include "core/command/cap.h"

enum { MEND_MAX = 256 };

/* Of one text, from a node that is a single value. 0 or FAIL_MEMORY; else reported. */
typedef int text_reader(struct reading *reading, const struct setting *setting, struct str *member,
			const struct node *node);

int read_keep(struct reading *reading, struct str text, struct str *member)
{
	struct str copy = arena_str(&reading->settings->mem, text);

	if (!copy.at)
		return fail(FAIL_MEMORY);
	*member = copy;
	return 0;
}

static int refuse(struct reading *reading, const struct setting *setting, const struct node *node,
		  const char *what, const char *mend)
{
	value_report(reading, setting, node->place, mend, "has `%s`, which %s", QUOTE(node->text),
		     what);
	return 0;
}

/* "project", "/customer/id" */
static int read_part(struct reading *reading, const struct setting *setting, struct str *member,
		     const struct node *node)
{
	bool is_pointer = node->text.len > 0 && node->text.at[0] == '/';

	if (is_pointer ? !value_is_pointer(node->text) : !value_is_member(node->text))
		return refuse(reading, setting, node, "is not a valid name or JSON pointer",
			      "use a field name, a route parameter, or a JSON pointer such as "
			      "/customer/id");
	return read_keep(reading, node->text, member);
}

static int read_member(struct reading *reading, const struct setting *setting, struct str *member,
		       const struct node *node)
{
	if (!value_is_member(node->text) || node->text.at[0] == '/')
		return refuse(reading, setting, node, "is not a field name",
			      "use the name of a top-level field, such as reference");
	return read_keep(reading, node->text, member);
}

static int read_path(struct reading *reading, const struct setting *setting, struct str *member,
		     const struct node *node)
{
	if (node->text.len > SETTINGS_TEXT_MAX || !value_is_plain(node->text))
		return refuse(reading, setting, node, "is not a path",
			      "use a non-empty path without control characters");
	return read_keep(reading, node->text, member);
}

/* "/data/0", "response/data/0"; "response" is the whole. */
static int read_answer(struct reading *reading, const struct setting *setting, struct str *member,
		       const struct node *node)
{
	const struct str whole = STR("response");
	struct str rest = node->text;

	if (str_starts_with(rest, whole))
		rest = str_from_index(rest, whole.len);
	if (!value_is_pointer(rest) && !str_equal(node->text, whole))
		return refuse(reading, setting, node, "is not a JSON pointer into the response",
			      "write /id or /data/0, or `response` for the whole body");
	if (strstr(node->text.at, "/*") || strstr(node->text.at, "[*]") ||
	    strstr(node->text.at, "[0]"))
		return refuse(reading, setting, node, "uses a wildcard or an index in brackets",
			      "use a JSON pointer to one value, such as /errors/0/code");
	return read_keep(reading, rest, member);
}

/* NULL: a question may be written like that; else what is wrong, and *out_mend. */
static const char *why_no_question(struct str text, const char **out_mend)
{
	bool is_inside = false;

	*out_mend = "use a path and query, such as /v1/payments?reference={downstream_key}";
	if (text.len == 0 || text.at[0] != '/')
		return "does not start with a slash";
	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.at[i];

		if ((c == '{' && is_inside) || (c == '}' && !is_inside)) {
			*out_mend = "write placeholders as in {invoice_id}, and literal braces as "
				    "%7B or %7D";
			return "has an unmatched brace";
		}
		if (c == '}' && text.at[i - 1] == '{') {
			*out_mend = "put a name in the braces, as in {invoice_id}";
			return "has an empty placeholder";
		}
		if (!is_inside && (c <= 0x20 || c >= 0x7f || strchr("\"#<>\\^`|", c))) {
			*out_mend = "percent-encode it, such as %20 for a space";
			return "contains a character that is not allowed in a URL";
		}
		is_inside = c == '{' || (is_inside && c != '}');
	}
	*out_mend = "add the closing brace, as in {invoice_id}";
	return is_inside ? "has an unclosed {" : NULL;
}

static int read_question(struct reading *reading, const struct setting *setting, struct str *member,
			 const struct node *node)
{
	const char *mend, *why = why_no_question(node->text, &mend);

	if (why) {
		value_report(reading, setting, node->place, mend, "%s", why);
		return 0;
	}
	return read_keep(reading, node->text, member);
}

/* False, and reported, if the list is empty or has more than `max` items. */
static bool check_length(struct reading *reading, const struct setting *setting,
			 const struct node *list, size_t max, const char *mend)
{
	if (list->count && list->count <= max)
		return true;
	value_report(reading, setting, list->place, mend,
		     list->count ? "has too many items" : "is empty");
	return false;
}

static int read_texts(struct reading *reading, const struct setting *setting,
		      struct text_list *member, const struct node *list, size_t max,
		      text_reader *read)
{
	struct str *texts =
		arena_zalloc(&reading->settings->mem, (list->count + 1) * sizeof(*texts));
	size_t count = 0;
	char mend[MEND_MAX];
	int r = 0;

	if (!texts)
		return fail(FAIL_MEMORY);
	snprintf(mend, sizeof(mend), "list 1 to %zu items, such as %s", max, setting->example);
	check_length(reading, setting, list, max, mend);
	for (const struct node *item = list->first; r == 0 && item; item = item->next) {
		if (!read_is_item(reading, setting, item))
			continue;
		if (read_is_repeated(list, item))
			refuse(reading, setting, item, "is a duplicate", "remove one of them");
		r = read(reading, setting, &texts[count], item);
		count += texts[count].at != NULL;
	}
	*member = (struct text_list){texts, count};
	return r;
}

/* Values that a condition compares with: an answer's texts, numbers, true, false or null. */
static bool is_comparable(struct reading *reading, struct place place,
			  const struct json_value *value)
{
	place.line = value->line;
	place.column = value->column;
	if (value->type != JSON_OBJECT && value->type != JSON_ARRAY)
		return true;
	report_add(reading->report, place, "point `at` to a single value and compare that",
		   "a condition can only compare with a string, a number, a boolean or null");
	return false;
}

/* `is` stands for a list of one. */
static int list_alone(struct reading *reading, const struct json_value *value,
		      struct value_list *out)
{
	out->values = arena_alloc(&reading->settings->mem, sizeof(const struct json_value *));
	if (!out->values)
		return fail(FAIL_MEMORY);
	out->values[0] = value;
	out->count = 1;
	return 0;
}

/* What makes the condition hold, as choices: `is`, or `in`. */
static int put_choices(struct reading *reading, const struct node *map,
		       struct condition_draft *draft, struct rule_condition *condition)
{
	const struct node *in = node_key(map, STR("in"));

	if (in && node_key(map, STR("is")))
		report_add(reading->report, in->place, "list all the values under `in`",
			   "the condition has both `is` and `in`");
	if (draft->contains.len && (in || node_key(map, STR("is"))))
		report_add(reading->report, node_at(map, "contains")->place, "write two conditions",
			   "`contains` cannot be combined with `is` or `in`");
	if (draft->tool_error.len && (map->count > 2 || !node_key(map, STR("at"))))
		report_add(reading->report, map->place,
			   "give it only `at`, such as /content/0/text",
			   "`tool_error` needs `at`, and cannot be combined with another test");
	if (draft->json.at && draft->header.len)
		report_add(reading->report, map->place, "name the string with `at`",
			   "`json` cannot be combined with `header`");
	if (draft->is && list_alone(reading, draft->is, &draft->in) != 0)
		return FAIL_MEMORY;
	for (size_t i = 0; i < draft->in.count; i++) {
		if (!is_comparable(reading, map->place, draft->in.values[i]))
			break;
	}
	if (values_resolve(reading, node_at(map, draft->is ? "is" : "in"), NULL, &draft->in) != 0)
		return FAIL_MEMORY;
	condition->pointer = draft->at;
	condition->inner = draft->json;
	condition->rpc_error = draft->rpc_error;
	condition->is_tool_error = draft->tool_error.len > 0;
	condition->contains = condition->is_tool_error ? draft->tool_error : draft->contains;
	condition->choices = draft->in.values;
	condition->choice_count = draft->in.count;
	return 0;
}

/* Only not_sent_when and succeeded_when see the status and headers. 0 or FAIL_MEMORY. */
static int put_head(struct reading *reading, const struct node *map,
		    const struct condition_draft *draft, struct rule_condition *condition)
{
	const struct node *status = node_key(map, STR("status"));
	const struct node *header = node_key(map, STR("header"));
	const struct node *either = status ? status : header;
	bool is_success = strcmp(reading->conditions, "succeeded_when") == 0;
	bool stands_alone = (is_success && status) || node_at(map, "rpc_error");
	uint64_t *statuses;

	if (either && !is_success && strcmp(reading->conditions, "not_sent_when") != 0)
		report_add(reading->report, either->place, "use `at`, or the statuses setting",
			   "`%s` is only allowed in not_sent_when", either->text.at);
	else if (header && node_key(map, STR("at")))
		report_add(reading->report, header->place, "write two conditions",
			   "the condition has both `at` and `header`");
	else if (header && !status)
		report_add(reading->report, header->place, "add one, such as status: 403",
			   "a condition on a header needs a status, because a success may have "
			   "the header too");
	else if (!header && !node_key(map, STR("at")) && !(stands_alone && map->count == 1))
		report_add(reading->report, map->place, "add a JSON pointer, such as at: /status",
			   "the condition has no `at`");
	condition->header = draft->header;
	if (!status)
		return 0;
	statuses = arena_alloc(&reading->settings->mem, sizeof(draft->statuses));
	if (!statuses)
		return fail(FAIL_MEMORY);
	condition->statuses = memcpy(statuses, draft->statuses, sizeof(draft->statuses));
	return 0;
}

static void put_with(struct reading *reading, const struct node *map,
		     const struct condition_draft *draft, struct rule_condition *condition)
{
	const struct json_value *with = draft->with;
	bool is_valid = with && with->type == JSON_OBJECT;

	if (!with)
		return;
	for (size_t i = 0; is_valid && i < with->object.count; i++) {
		const struct json_value *values = with->object.members[i].value;

		is_valid = value_is_pointer(with->object.members[i].name) &&
			   values->type == JSON_ARRAY && values->array.count;
		for (size_t j = 0; is_valid && j < values->array.count; j++)
			is_valid = values->array.items[j]->type < JSON_ARRAY;
	}
	if (strcmp(reading->conditions, "succeeded_when") != 0 || !node_key(map, STR("at")))
		report_add(reading->report, node_at(map, "with")->place, "remove it",
			   "`with` is only allowed beside `at` in succeeded_when");
	else if (!is_valid)
		report_add(reading->report, node_at(map, "with")->place,
			   "write it like {/status: [paid]}",
			   "`with` must map JSON pointers to lists of single values");
	else
		condition->with = with;
}

static int read_condition(struct reading *reading, struct node *map,
			  struct rule_condition *condition)
{
	struct condition_draft draft = {0};
	int r = read_map(reading, CONDITION_SECTION, &draft, map);

	if (r != 0)
		return r;
	put_with(reading, map, &draft, condition);
	r = put_head(reading, map, &draft, condition);
	return r == 0 ? put_choices(reading, map, &draft, condition) : r;
}

static int read_conditions(struct reading *reading, const struct setting *setting,
			   struct rule_conditions *member, const struct node *list)
{
	struct rule_condition *conditions =
		arena_zalloc(&reading->settings->mem, (list->count + 1) * sizeof(*conditions));
	int r = 0;

	if (!conditions)
		return fail(FAIL_MEMORY);
	check_length(reading, setting, list, RULE_CONDITIONS_MAX,
		     "list 1 to 16 conditions, such as [{at: /status, is: failed}]");
	reading->conditions = setting_short_name(setting);
	for (struct node *item = list->first; r == 0 && item; item = item->next) {
		if (item->is_refused)
			continue;
		if (node_at(item, "rpc_error") &&
		    strcmp(setting->name, ACTION_PREFIX "failed_when") != 0 &&
		    strcmp(setting->name, ACTION_PREFIX "unknown_when") != 0)
			value_report(reading, setting, item->place,
				     "move it to failed_when or unknown_when in the tool's action",
				     "cannot have `rpc_error`");
		else if (item->kind == NODE_MAP)
			r = read_condition(reading, item, &conditions[member->count++]);
		else
			value_report(reading, setting, item->place,
				     "use a mapping such as {at: /status, is: failed}",
				     "has an item that is not a condition");
	}
	reading->conditions = NULL;
	member->items = conditions;
	return r;
}

/* Of roles and accounts. */
static int read_word(struct reading *reading, const struct setting *setting, struct str *member,
		     const struct node *node)
{
	if (node->text.len > SETTINGS_TEXT_MAX || !value_is_plain(node->text))
		return refuse(reading, setting, node, "is not a valid name",
			      "use a non-empty name without control characters");
	return read_keep(reading, node->text, member);
}

static int read_when_item(struct reading *reading, struct node *map, struct when_draft *draft)
{
	size_t before = reading_errors(reading);
	int r;

	draft->map = map;
	r = read_map(reading, WHEN_SECTION, draft, map);
	if (r == 0 && draft->is &&
	    !node_key(map, STR("in"))) /* both are reported with the action */
		r = list_alone(reading, draft->is, &draft->in);
	draft->is_wrong = reading_errors(reading) > before;
	return r;
}

static int read_when_list(struct reading *reading, const struct setting *setting,
			  struct when_list *when, const struct node *list)
{
	int r = 0;

	when->conditions = arena_zalloc(&reading->settings->mem,
					(list->count + 1) * sizeof(*when->conditions));
	if (!when->conditions)
		return fail(FAIL_MEMORY);
	check_length(reading, setting, list, RULE_CONDITIONS_MAX,
		     "use always, or 1 to 16 conditions such as [{field: amount, over: 100000}]");
	for (struct node *item = list->first; r == 0 && item; item = item->next) {
		if (item->is_refused)
			continue;
		if (item->kind == NODE_MAP)
			r = read_when_item(reading, item, &when->conditions[when->count++]);
		else
			value_report(reading, setting, item->place,
				     "use a mapping such as {field: amount, over: 100000}",
				     "has an item that is not a condition");
	}
	return r;
}

static int read_when(struct reading *reading, const struct setting *setting, struct when_list *when,
		     const struct node *node)
{
	if (node->kind == NODE_LIST)
		return read_when_list(reading, setting, when, node);
	when->is_always = str_equal(node->text, STR("always"));
	return when->is_always ? 0
			       : refuse(reading, setting, node, "is neither always nor a list",
					"use always, or a list of conditions such as [{field: "
					"amount, over: 100000}]");
}

static int read_caps(struct reading *reading, const struct setting *setting, struct cap_list *caps,
		     const struct node *list)
{
	int r = 0;

	caps->items =
		arena_alloc(&reading->settings->mem, (list->count + 1) * sizeof(*caps->items));
	if (!caps->items)
		return fail(FAIL_MEMORY);
	if (!check_length(reading, setting, list, CAPS_MAX,
			  "list 1 to 24 caps, such as [{writes: 100, per: hour}]"))
		return 0;
	for (struct node *item = list->first; r == 0 && item; item = item->next) {
		size_t errors = reading_errors(reading);

		if (!read_is_mapping(reading, "a cap", "writes: 100, per: hour", item))
			continue;
		caps->items[caps->count] = (struct cap_draft){.map = item};
		r = read_map(reading, "actions.*.caps.*", &caps->items[caps->count], item);
		caps->count += reading_errors(reading) == errors;
	}
	return r;
}

static int read_header_name(struct reading *reading, const struct setting *setting,
			    struct str *member, const struct node *node)
{
	struct value_refusal refusal;

	if (value_header_name(node->text, &refusal) != 0)
		return refuse(reading, setting, node, refusal.what, refusal.mend);
	return read_keep(reading, node->text, member);
}

/* A single pointer is a list of one. */
static int read_pointers(struct reading *reading, const struct setting *setting,
			 struct text_list *member, struct node *node)
{
	const struct node single = {.kind = NODE_LIST, .first = node, .count = 1};

	return read_texts(reading, setting, member, node->kind == NODE_LIST ? node : &single,
			  RULE_PARTS_MAX, read_answer);
}

int value_read_of_rule(struct reading *reading, const struct setting *setting, void *member,
		       struct node *node)
{
	switch (setting->kind) {
	case KIND_PART:
		return read_part(reading, setting, member, node);
	case KIND_PARTS:
		return read_texts(reading, setting, member, node, RULE_PARTS_MAX, read_part);
	case KIND_SELECTION:
		return read_texts(reading, setting, &((struct selection *)member)->names, node,
				  RULE_PARTS_MAX, read_part);
	case KIND_HEADER_NAMES:
		return read_texts(reading, setting, member, node, RULE_PARTS_MAX, read_header_name);
	case KIND_POINTERS:
		return read_pointers(reading, setting, member, node);
	case KIND_PATHS:
		return read_texts(reading, setting, member, node, RULE_SECRETS_MAX, read_path);
	case KIND_ANCHORS:
	case KIND_WITNESSES:
		return read_texts(reading, setting, member, node, SETTINGS_PLACES_MAX, read_path);
	case KIND_WORDS:
		return read_texts(reading, setting, member, node, RULE_PARTS_MAX, read_word);
	case KIND_WHEN:
		return read_when(reading, setting, member, node);
	case KIND_CAPS:
		return read_caps(reading, setting, member, node);
	case KIND_MEMBER:
		return read_member(reading, setting, member, node);
	case KIND_ANSWER:
		return read_answer(reading, setting, member, node);
	case KIND_QUESTION:
		return read_question(reading, setting, member, node);
	case KIND_CONDITIONS:
		return read_conditions(reading, setting, member, node);
	default:
		return value_read_of_action(reading, setting, member, node);
	}
}
