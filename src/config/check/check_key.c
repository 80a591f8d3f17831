/*
 * Resolves the key and may_differ of an action.
 *
 * Whatever would make two attempts of one write get different keys is an error.
 */
#include "config/check/check_part.h"

#include "base/err.h"
#include "config/settings/values.h"
#include "core/payload.h"
#include "core/rules/template.h"

#define HEADER_PREFIX "header:"

static void reject_key_settings(struct reading *reading, const struct action_draft *draft);
static void check_scope(struct reading *reading, const struct action_draft *draft);
static void check_lists(struct reading *reading, const struct action_draft *draft);
static void resolve_without(struct reading *reading, struct action_draft *draft);
static int resolve_may_differ(struct reading *reading, struct action_draft *draft);

/* Does the user's file give a profile's action something that an undeclared write would evade? */
static bool adds_rule(const struct action_draft *draft)
{
	static const char *const rules[] = {"unique",	  "lock",    "budget", "opens_budget",
					    "approval",	  "lookup",  "job",    "inbox",
					    "dispatch",	  "headers", "fields", "unknown_fields",
					    "if_invalid", "caps"};

	for (size_t i = 0; !draft->key->is_inherited && i < sizeof(rules) / sizeof(rules[0]); i++) {
		const struct node *key = node_key(draft->key->value, str_from(rules[i]));

		if (key && !key->is_inherited)
			return true;
	}
	return false;
}

static void check_per_content(struct reading *reading, struct action_draft *draft)
{
	static const struct {
		const char *name, *why, *fix;
	} excluded[] = {
		{"unique.by", "the whole request is the business key",
		 "keep only `by` if the write has an ID, and only `per` otherwise"},
		{"unique.ignore_case", "content is compared exactly", "remove it"},
		{"lookup", "it would find an equal write that was also wanted",
		 "remove one of them"},
	};
	struct rule_unique *unique = &draft->action.unique;

	for (size_t i = 0; i < sizeof(excluded) / sizeof(excluded[0]); i++) {
		if (draft_gives(draft, excluded[i].name))
			report_add(reading->report, draft_place(draft, excluded[i].name),
				   excluded[i].fix,
				   "%s cannot be combined with per: content, because %s",
				   excluded[i].name, excluded[i].why);
	}
	if (draft->rules.unique_scope == DRAFT_SCOPE_GLOBAL)
		report_add(reading->report, draft_place(draft, "unique.scope"), "remove scope",
			   "scope: global cannot be combined with per: content, because two "
			   "accounts can both want an equal write");
	if (!draft_gives(draft, "unique.for"))
		unique->for_ms = 0;
	unique->confirms_calls = unique->confirms || !draft_gives(draft, "unique.confirm");
	if (draft_gives(draft, "tool"))
		unique->confirms = unique->confirms_calls;
}

/* By now the action has its profile's settings and its upstream's downstream_key. */
static void check_hold(struct reading *reading, struct action_draft *draft)
{
	const struct action *action = &draft->action;
	const bool is_inherited_key = !draft_gives(draft, "downstream_key");
	const struct {
		bool is_given;
		const char *name, *why, *fix;
	} excluded[] = {
		{draft_gives(draft, "probe") && !action->unique.confirms, "probe",
		 "a probe finds out whether to send a retry",
		 "remove hold, add confirm: true if a model reads the errors, or turn a profile's "
		 "probe off with probe: null"},
		{draft_gives(draft, "lock"), "lock", "an unknown write keeps its lock"},
		{draft_gives(draft, "budget"), "budget", "an unknown write keeps its budget"},
		{draft_gives(draft, "job"), "job", "an accepted job may still be running"},
		{action->is_outbox, "dispatch: outbox",
		 "the client of a queued write does not retry"},
		{action_may_resend(action),
		 is_inherited_key ? "the upstream's downstream_key" : "downstream_key",
		 "that key already makes a retry safe", "remove hold"},
	};
	struct place place = draft_place(draft, "unique.hold");

	if (!action->unique.is_per_content) {
		report_add(reading->report, place, "remove it",
			   "unique.hold requires per: content, because a write with an ID or a "
			   "task is never sent twice");
		return;
	}
	for (size_t i = 0; i < sizeof(excluded) / sizeof(excluded[0]); i++) {
		if (excluded[i].is_given)
			report_add(reading->report, place,
				   excluded[i].fix ? excluded[i].fix : "remove one of them",
				   "unique.hold cannot be combined with %s, because %s",
				   excluded[i].name, excluded[i].why);
	}
	if (action->unique.for_ms && action->unique.hold_ms > action->unique.for_ms)
		report_add(reading->report, place, "lower hold, or raise `for`",
			   "unique.hold is longer than unique.for");
	draft->action.unique.has_hold = true;
}

int check_key(struct reading *reading, struct action_draft *draft)
{
	struct action *action = &draft->action;
	struct rule_unique *unique = &action->unique;

	if (!draft_gives(draft, "unique") || draft_gives(draft, "inbox")) {
		action->contract = CONTRACT_IDEMPOTENCY_KEY;
		action->is_key_optional = action->profile_digest.len && !adds_rule(draft);
		reject_key_settings(reading, draft);
		if (!action->is_key_optional && !action->is_natural && !draft_gives(draft, "inbox"))
			check_scope(reading, draft);
		return 0;
	}
	action->contract = CONTRACT_BUSINESS_KEY;
	unique->is_per_content = draft->rules.unique_per == DRAFT_PER_CONTENT;
	unique->is_per_task = draft_gives(draft, "unique.per") && !unique->is_per_content;
	if (unique->is_per_content)
		check_per_content(reading, draft);
	else if (draft_gives(draft, "unique.confirm") && !draft_is_refused(draft, "unique.per"))
		report_add(reading->report, draft_place(draft, "unique.confirm"), "remove it",
			   "unique.confirm requires per: content, because an ID or a task already "
			   "tells a retry from a new write");
	if (draft_gives(draft, "unique.hold") && !draft_is_refused(draft, "unique.per"))
		check_hold(reading, draft);
	if (!draft_gives(draft, "unique.scope"))
		unique->is_global =
			!rule_allows_equal_writes(unique) && !rule_is_by_idempotency_key(unique);
	check_scope(reading, draft);
	check_lists(reading, draft);
	if (!draft_is_refused(draft, "route"))
		resolve_without(reading, draft);
	return resolve_may_differ(reading, draft);
}

static void reject_key_settings(struct reading *reading, const struct action_draft *draft)
{
	static const char *const names[] = {"may_differ", "unique.per", "unique.without"};
	bool is_inbox = draft_gives(draft, "inbox");

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (draft_gives(draft, names[i]))
			report_add(reading->report, draft_place(draft, names[i]),
				   is_inbox ? "remove it" : "add unique, or remove it", "%s %s",
				   names[i],
				   is_inbox ? "cannot be combined with inbox" : "requires unique");
	}
}

static void check_scope(struct reading *reading, const struct action_draft *draft)
{
	static const char fix[] = "use accounts.from: key, jwt or header";
	const struct settings *settings = reading->settings;
	const struct action *action = &draft->action;
	bool is_same_user = settings->upstreams && settings->upstreams[action->upstream].same_user;
	const char *scope = action->unique.is_per_content ? "per: content" : "scope: account";
	struct place place = draft_place(draft, "unique");

	if (action->unique.is_per_task && draft->rules.unique_scope == DRAFT_SCOPE_GLOBAL)
		report_add(
			reading->report, place, "remove one of them",
			"scope: global cannot be combined with per: task, because a task belongs "
			"to one account");
	else if (action->unique.is_global && rule_is_by_idempotency_key(&action->unique))
		report_add(reading->report, place, "remove scope",
			   "scope: global cannot be combined with the idempotency key in `by`, "
			   "because two accounts can choose the same one");
	if (action->unique.is_global || action->unique.is_per_task ||
	    settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL)
		return;
	if (action->contract == CONTRACT_BUSINESS_KEY && is_same_user)
		report_add(reading->report, place, fix,
			   "same_user cannot protect a key with %s under "
			   "accounts.from: credential, where a renewed token is a new account",
			   scope);
	else if (action->contract == CONTRACT_BUSINESS_KEY || is_same_user)
		reading_warn(reading, place, fix,
			     "%s has %s, and with accounts.from: credential a renewed token is a "
			     "new account on a listener, so it sends the write again",
			     action->name.at, is_same_user ? "no `unique`" : scope);
}

static void check_lists(struct reading *reading, const struct action_draft *draft)
{
	static const char fix[] = "use the batch's own ID, such as by: [batch_id]";
	const struct rule_unique *unique = &draft->action.unique;

	for (size_t i = 0; i < unique->count; i++) {
		struct naming naming = naming_at(reading, draft, "unique.by", unique->by[i].name);
		struct str rest = unique->by[i].pointer, step;
		bool has_index = false;
		int64_t index;

		while (rest.len && str_split(&rest, '/', &step))
			has_index |= value_count(step, &index);
		if (str_contains(naming.name, STR("*")))
			naming_complain(&naming, fix,
					"but a key cannot contain *, because a batch is one write");
		else if (has_index)
			reading_warn(reading, naming.place, fix,
				     "unique.by refers to `%s`, which is one item of a list, so a "
				     "reordered or shortened batch is sent again",
				     QUOTE(naming.name));
	}
}

static void resolve_without(struct reading *reading, struct action_draft *draft)
{
	const struct text_list *names = &draft->rules.unique_without;
	struct rule_unique *unique = &draft->action.unique;

	for (size_t i = 0; i < names->count; i++) {
		struct naming naming = naming_at(reading, draft, "unique.without", names->texts[i]);
		size_t index;

		if (!route_parameter(&draft->action.route, naming.name, &index)) {
			naming_complain(&naming,
					"use a {name} of the route, or may_differ for a field",
					"which is not a route parameter");
			continue;
		}
		unique->without |= UINT64_C(1) << index;
		for (size_t j = 0; j < unique->count; j++) {
			if (!unique->by[j].pointer.len &&
			    str_equal(unique->by[j].name, naming.name))
				naming_complain(&naming, "remove one of them",
						"which is also in unique.by");
		}
	}
}

/* An entry may contain a part of the key, which still counts, but must not be or lie in one. */
static void check_may_differ(struct naming naming, struct str pointer)
{
	const struct action *action = &naming.draft->action;

	if (!value_is_member(naming.name) || !value_is_pointer(pointer))
		naming_complain(&naming,
				"use a field name, or a JSON pointer such as /lines/*/note",
				"which is not a valid name or JSON pointer");
	else if (str_starts_with_nocase(naming.name, STR(HEADER_PREFIX)))
		naming_complain(&naming, "list it in tokens.ignore_headers", "which is a header");
	for (size_t i = 0; i < action->unique.count; i++) {
		struct str part = action->unique.by[i].pointer;

		if (part.len && str_starts_with(pointer, part) &&
		    (pointer.len == part.len || pointer.at[part.len] == '/'))
			naming_complain(
				&naming, "remove it from one of them",
				"which is part of unique.by, so another value is another write");
	}
}

static int resolve_may_differ(struct reading *reading, struct action_draft *draft)
{
	const struct text_list *names = &draft->rules.may_differ;
	struct arena *mem = &reading->settings->mem;
	struct str *pointers = arena_alloc(mem, (names->count + 1) * sizeof(*pointers));

	if (!pointers)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < names->count; i++) {
		pointers[i] = payload_pointer(names->texts[i], mem);
		if (!pointers[i].at)
			return fail(FAIL_MEMORY);
		check_may_differ(naming_at(reading, draft, "may_differ", names->texts[i]),
				 pointers[i]);
	}
	draft->action.may_differ.pointers = pointers;
	draft->action.may_differ.count = names->count;
	return 0;
}

static bool is_locked_on(const struct action_draft *draft, struct str name)
{
	for (size_t i = 0; i < draft->rules.lock_on.count; i++) {
		if (str_equal(draft->rules.lock_on.texts[i], name))
			return true;
	}
	return false;
}

int declare_key_fields(struct reading *reading, struct action_draft *draft)
{
	struct action *action = &draft->action;

	if (action->has_fields && !action->keeps_unknown)
		return 0;
	if (action->downstream_key.field.len && !action->has_fields) {
		/* An empty list, because NULL would mean that the fields are invalid. */
		action->fields = arena_zalloc(&reading->settings->mem, sizeof(*action->fields));
		if (!action->fields)
			return fail(FAIL_MEMORY);
		action->has_fields = action->keeps_unknown = true;
	}
	for (size_t i = 0; i < draft->rules.unique_by.count; i++) {
		struct str name = draft->rules.unique_by.texts[i];
		struct action_field *fields;
		size_t unused;

		if (strpbrk(name.at, "/[:") || route_parameter(&action->route, name, &unused) ||
		    action_field(action->fields, action->field_count, name) ||
		    !(is_locked_on(draft, name) || template_has(action->summary, name) ||
		      template_has(action->approval.summary, name)))
			continue;
		fields = arena_alloc(&reading->settings->mem,
				     (action->field_count + 1) * sizeof(*fields));
		if (!fields)
			return fail(FAIL_MEMORY);
		for (size_t j = 0; j < action->field_count; j++)
			fields[j] = action->fields[j];
		fields[action->field_count++] = (struct action_field){
			.name = name, .type = FIELD_ANY, .is_required = is_locked_on(draft, name)};
		action->fields = fields;
		action->has_fields = action->keeps_unknown = true;
	}
	return 0;
}

void check_task_probe(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;
	struct str get = action->probe.get;

	if (!rule_allows_equal_writes(&action->unique))
		return;
	if (action->unique.is_per_task && draft_gives(draft, "lookup"))
		report_add(reading->report, draft_place(draft, "lookup"), "remove one of them",
			   "lookup cannot be combined with per: task, because it would find "
			   "another task's write");
	if (action_has_deciding_probe(action) && !action->marker.at.len &&
	    !template_has(get, STR(TEMPLATE_OPERATION)) &&
	    !template_has(get, STR(TEMPLATE_DOWNSTREAM_KEY)) &&
	    !(action->probe.command && action_may_resend(action)))
		reading_warn(reading, draft_place(draft, "probe"),
			     "add a marker, or search by one of these placeholders",
			     "the probe of %s cannot confirm a write: under per: %s, only a "
			     "marker, {operation} or {downstream_key} identifies a hit",
			     action->name.at, action->unique.is_per_task ? "task" : "content");
}

bool naming_is_header(const struct naming *naming)
{
	return !draft_gives(naming->draft, "inbox") &&
	       str_starts_with(str_from(naming->key), STR("unique.")) &&
	       str_starts_with_nocase(naming->name, STR(HEADER_PREFIX));
}

static bool is_credential(const struct settings *settings, struct str header)
{
	const struct text_list *listed = &settings->accounts.credential_headers;

	for (size_t i = 0; i < listed->count; i++) {
		if (str_equal_nocase(listed->texts[i], header))
			return true;
	}
	return str_equal_nocase(header, STR("Authorization")) ||
	       str_equal_nocase(header, STR("Cookie"));
}

int naming_take_header(struct naming *naming)
{
	static const char fix[] = "use a field or header that identifies the write";
	const struct settings *settings = naming->reading->settings;
	struct str header = str_trim(str_from_index(naming->name, strlen(HEADER_PREFIX)));
	struct value_refusal refusal;

	naming->part.header = header;
	naming->part.parameter = SIZE_MAX; /* which no route has */
	naming->part.is_idempotency_key =
		str_equal_nocase(header, settings->tokens.header) ||
		str_equal_nocase(header, naming->draft->action.token_header);
	if (is_credential(settings, header))
		naming_complain(
			naming, fix,
			"which is a credential, so a renewed one would send the write again");
	else if (str_starts_with_nocase(header, STR("Counterfoil-")))
		naming_complain(naming, "use a header of the API, or per: task",
				"which belongs to the gateway");
	else if (value_header(header, &refusal) != 0)
		naming_complain(naming, fix, "which %s", refusal.what);
	else if (naming->part.is_idempotency_key && naming->draft->action.token_pointer.len)
		naming_complain(naming, "list that field in `by`, with scope: account",
				"but token.pointer takes the idempotency key from the body");
	else
		return 0;
	return PART_WRONG;
}
