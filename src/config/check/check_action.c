/*
 * Actions, put together and compared with what else the file says.
 *
 * By now the whole file has been read, whatever the order of its parts. An action that has
 * been reported already is taken along, so that others can be compared with it; a rule that
 * looks at a value which was refused stays silent.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/check/check_part.h"
#include "config/hosts.h"
#include "core/rules/template.h"

struct place draft_place(const struct action_draft *draft, const char *path)
{
	const struct node *node = node_at(draft->key->value, path);

	return node ? node->place : draft->key->place;
}

bool draft_gives(const struct action_draft *draft, const char *path)
{
	return node_at(draft->key->value, path) != NULL;
}

bool draft_is_refused(const struct action_draft *draft, const char *path)
{
	return node_is_refused(draft->key->value, path);
}

bool draft_knows_fields(const struct action_draft *draft)
{
	return !draft->action.has_fields || draft->action.fields;
}

/* An upstream that stands in the file and was refused has been reported. */
const struct settings_upstream *need_upstream(struct reading *reading, struct str name,
					      struct place place)
{
	const struct settings *settings = reading->settings;

	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (str_equal(settings->upstreams[i].name, name))
			return &settings->upstreams[i];
	}
	if (!node_key(node_at(reading->root, "upstreams"), name))
		report_add(reading->report, place,
			   "declare it under upstreams, or use an existing name",
			   "unknown upstream `%s`", QUOTE(name));
	return NULL;
}

/* Without a name it has index 0, which is that of `default`. */
static void find_upstream(struct reading *reading, struct action_draft *draft)
{
	const struct settings_upstream *named =
		draft->upstream.len
			? need_upstream(reading, draft->upstream, draft_place(draft, "upstream"))
			: NULL;

	if (named)
		draft->action.upstream = (size_t)(named - reading->settings->upstreams);
}

static void take_statuses(struct reading *reading, struct action_draft *draft)
{
	const struct node *section = node_at(draft->key->value, "statuses");

	draft->action.has_statuses = section && section->count > 0;
	if (draft->action.has_statuses)
		check_statuses(reading, section, &draft->action.statuses);
}

static void check_not_a_read(struct reading *reading, const struct action_draft *draft)
{
	const struct route_list *reads = &reading->settings->reads;

	for (size_t i = 0; i < reads->count; i++) {
		if (str_equal(reads->routes[i].method, draft->action.method) &&
		    route_overlaps(&reads->routes[i].route, &draft->action.route))
			report_add(reading->report, draft_place(draft, "route"),
				   "remove it from reads, or remove the action",
				   "the route of %s is also listed in reads",
				   draft->action.name.at);
	}
}

/* NULL: that declared field may be, or hold, what the pointer leads on to. */
static const char *why_not_token(const struct action_field *field, bool is_last)
{
	if (field->is_secret)
		return "points to a secret field, but idempotency keys are visible to operators";
	if (is_last && field->type != FIELD_STRING && field->type != FIELD_INTEGER &&
	    field->type != FIELD_ANY)
		return "points to a field that is not a string or an integer";
	if (!is_last && field->type != FIELD_OBJECT && field->type != FIELD_ARRAY &&
	    field->type != FIELD_ANY)
		return "points into a field that is not an object";
	return NULL;
}

/*
 * The token itself need not be declared, what lies around it must be. What is in an array, or in
 * an object of which nothing more is declared, is not looked at.
 */
static const char *why_no_way(const struct action *action)
{
	const struct action_field *fields = action->fields;
	size_t count = action->field_count;
	bool keeps_unknown = action->keeps_unknown;
	struct str rest = action->token_pointer;

	while (rest.len > 0) {
		const struct action_field *field = action_field_enter(fields, count, &rest);
		const char *why = field ? why_not_token(field, rest.len == 0) : NULL;

		if (!field && !keeps_unknown && rest.len > 0)
			return "points into an undeclared field, so every request with an "
			       "idempotency key would be rejected";
		if (why || !field || field->type != FIELD_OBJECT || !field->fields)
			return why;
		fields = field->fields;
		count = field->field_count;
		keeps_unknown = field->keeps_unknown;
	}
	return NULL;
}

static void check_token_in_body(struct reading *reading, struct action_draft *draft)
{
	const struct action *action = &draft->action;
	const char *why;

	if (!draft_gives(draft, "token.pointer")) {
		report_add(reading->report, draft_place(draft, "token.from"),
			   "add the key's location, such as pointer: /request_id",
			   "token.from: body requires token.pointer");
		return;
	}
	if (draft_is_refused(draft, "token.pointer") || !draft_knows_fields(draft))
		return;
	why = action->has_fields ? why_no_way(action) : NULL;
	if (why)
		report_add(reading->report, draft_place(draft, "token.pointer"),
			   "point it to a string that is not secret, and declare its parents as "
			   "objects",
			   "token.pointer %s", why);
}

/* A search for a key that the upstream never saw would find nothing, and allow a second write. */
static void check_own_key(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;
	const struct str token = STR(TEMPLATE_TOKEN);

	if (draft->token_from == DRAFT_BODY && draft_gives(draft, "token.header"))
		report_add(reading->report, draft_place(draft, "token.header"),
			   "remove one of them", "token.header cannot be combined with from: body");
	if ((action->token_header.len || action->is_token_scoped) &&
	    (template_has(action->probe.get, token) || template_has(action->lookup.get, token) ||
	     template_has(action->job.get, token)))
		report_add(
			reading->report, draft_place(draft, "token"),
			"use {downstream_key} or a marker instead",
			"with token.header or token.scope, the upstream may not receive {token}");
}

static void check_token(struct reading *reading, struct action_draft *draft)
{
	const struct action *action = &draft->action;

	if (action->is_natural && draft_gives(draft, "token")) {
		report_add(reading->report, draft_place(draft, "natural"), "remove one of them",
			   "natural: true cannot be combined with token, because a natural action "
			   "needs no idempotency key");
		return;
	}
	if (draft_is_refused(draft, "token.from") || draft_is_refused(draft, "token"))
		return;
	if (draft->token_from == DRAFT_BODY)
		check_token_in_body(reading, draft);
	else if (draft_gives(draft, "token.pointer"))
		report_add(reading->report, draft_place(draft, "token.pointer"),
			   "add from: body, or remove the pointer",
			   "token.pointer has no effect when the idempotency key is in a header");
}

static void check_headers(struct reading *reading, struct action_draft *draft)
{
	const struct node *list = node_at(draft->key->value, "headers");

	if (!list || list->kind != NODE_LIST)
		return;
	for (const struct node *item = list->first; item; item = item->next) {
		if (str_equal_nocase(item->text, reading->settings->tokens.header))
			report_add(reading->report, item->place, "remove it",
				   "headers lists the idempotency key header, which is never part "
				   "of the fingerprint");
	}
}

void check_summary_name(struct reading *reading, const struct action_draft *draft, const char *path,
			struct str name)
{
	const struct action *action = &draft->action;
	const struct action_field *field = action_summary_field(action, name);
	size_t unused;

	if (field && field->is_secret)
		report_add(reading->report, draft_place(draft, path), "remove it from the summary",
			   "%s would reveal the secret field {%s}", path, QUOTE(name));
	else if (!field && !route_parameter(&action->route, name, &unused))
		report_add(reading->report, draft_place(draft, path),
			   "use a declared field or a route parameter",
			   "%s uses {%s}, which is not declared", path, QUOTE(name));
}

static void check_summary(struct reading *reading, struct action_draft *draft)
{
	struct str rest = draft->action.summary, name;

	while (str_split(&rest, '{', &name) && rest.at) {
		str_split(&rest, '}', &name);
		if (rest.at)
			check_summary_name(reading, draft, "summary", name);
		else
			report_add(reading->report, draft_place(draft, "summary"),
				   "add the closing brace, as in {field}",
				   "summary has an unclosed {");
	}
}

/* Upstreams with hosts or profiles may share routes, because a request can select one by host. */
static bool are_kept_apart(const struct settings *settings, const struct action *a,
			   const struct action *b)
{
	const struct settings_upstream *all = settings->upstreams;

	if (a->upstream != b->upstream && all[a->upstream].has_default_host &&
	    all[b->upstream].has_default_host && !a->is_inherited && !b->is_inherited &&
	    str_equal(all[a->upstream].url.text, all[b->upstream].url.text))
		return false;
	return a->upstream != b->upstream && !a->tool.len && !b->tool.len &&
	       (upstream_has_hosts(&settings->upstreams[a->upstream]) ||
		upstream_has_hosts(&settings->upstreams[b->upstream]));
}

/* Routes that could take one and the same request, neither before the other. */
static void check_routes(struct reading *reading, const struct action_draft *later)
{
	const struct action *action = &later->action;
	struct draft_set rivals = drafts_overlapping(&reading->index, action);

	for (size_t i; draft_set_take(&rivals, &i) && &reading->drafts[i] < later;) {
		const struct action_draft *draft = &reading->drafts[i];
		const struct action *other = &draft->action;
		struct place place;

		if (other->route.pattern.len == 0 || !str_equal(other->method, action->method) ||
		    !route_overlaps(&other->route, &action->route) ||
		    !str_equal(other->mutation, action->mutation) ||
		    !str_equal(other->operation, action->operation) ||
		    are_kept_apart(reading->settings, other, action))
			continue;
		place = draft_place(draft, "route");
		report_add(reading->report, draft_place(later, "route"),
			   "make one of the two paths more specific, or merge the actions",
			   "the route of %s matches the same requests as the route of %s (line "
			   "%zu, column %zu)",
			   action->name.at, other->name.at, place.line, place.column);
		return;
	}
}

/* What the gate answers itself never comes to an action. */
static void check_own_paths(struct reading *reading, const struct action_draft *draft)
{
	const struct route *route = &draft->action.route;

	if (route->count > 0 && !route->segments[0].is_parameter &&
	    str_equal(route->segments[0].text, STR(".counterfoil")))
		report_add(reading->report, draft_place(draft, "route"), "use a different path",
			   "the route is under /.counterfoil, which is reserved for the gateway");
}

static bool has_rules(const struct action_draft *draft)
{
	static const char *const rules[] = {
		"unique",   "lock",	"budget",	 "opens_budget",
		"response", "probe",	"lookup",	 "job",
		"inbox",    "approval", "token.pointer", "downstream_key.field"};

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
		if (draft_gives(draft, rules[i]))
			return true;
	}
	for (size_t i = 0; i < draft->rules.caps.count; i++) {
		if (draft->rules.caps.items[i].amount.len)
			return true;
	}
	return false;
}

/* An invalid request must not become a way around a rule or an allow-list. */
static bool may_forward_invalid(const struct reading *reading, const struct action_draft *draft)
{
	static const char *const rules[] = {
		"unique", "lock",     "budget",	 "opens_budget",   "lookup", "job",
		"inbox",  "approval", "headers", "succeeded_when", "tool",   "caps"};

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
		if (draft_gives(draft, rules[i]))
			return false;
	}
	return draft->if_invalid == DRAFT_INVALID_FORWARD && draft->rules.dispatch == DRAFT_SYNC &&
	       reading->settings->undeclared != SETTINGS_UNDECLARED_DENY;
}

static void put_together(struct action_draft *draft)
{
	struct action *action = &draft->action;

	action->fields = draft->fields.fields;
	action->field_count = draft->fields.count;
	action->has_fields = draft_gives(draft, "fields");
	action->keeps_unknown = draft->unknown_fields == DRAFT_KEEP;
	action->is_token_scoped = draft->token_scope == DRAFT_PER_ACTION;
	action->has_rules = has_rules(draft);
	/* A rule holds only if the gateway and the upstream read the same values. */
	if (action->has_rules)
		action->is_lenient = action->accepts_other_bodies = false;
}

static int check_action(struct reading *reading, struct action_draft *draft)
{
	int r;

	put_together(draft);
	draft->action.forwards_invalid = may_forward_invalid(reading, draft);
	find_upstream(reading, draft);
	r = check_tool(reading, draft);
	if (r == 0)
		r = declare_key_fields(reading, draft);
	if (r == 0)
		r = check_mutation(reading, draft);
	if (r != 0)
		return r;
	check_own_paths(reading, draft);
	check_not_a_read(reading, draft);
	if (draft->action.method.len > 0)
		check_routes(reading, draft);
	if (draft_gives(draft, "unknown_fields") && !draft->action.has_fields)
		report_add(reading->report, draft_place(draft, "unknown_fields"),
			   "declare fields, or remove unknown_fields",
			   "unknown_fields has no effect without fields");
	take_statuses(reading, draft);
	check_token(reading, draft);
	check_headers(reading, draft);
	if (draft_knows_fields(draft) && !draft_is_refused(draft, "route"))
		check_summary(reading, draft);
	r = check_rules(reading, draft);
	check_own_key(reading, draft);
	return r;
}

int check_actions(struct reading *reading)
{
	struct settings *settings = reading->settings;

	settings->actions = arena_zalloc(&settings->mem,
					 (reading->draft_count + 1) * sizeof(*settings->actions));
	if (!settings->actions)
		return fail(FAIL_MEMORY);
	check_upstream_keys(reading);
	for (size_t i = 0; i < reading->draft_count; i++) {
		int r = check_action(reading, &reading->drafts[i]);

		if (r != 0)
			return r;
		settings->actions[i] = reading->drafts[i].action;
	}
	settings->action_count = reading->draft_count;
	return 0;
}
