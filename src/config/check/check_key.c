/*
 * Resolves the key and may_differ of an action in a version 2 file.
 *
 * Whatever would make two attempts of one write get different keys is an error.
 */
#include "config/check/check_part.h"

#include "base/err.h"
#include "config/settings/values.h"
#include "core/payload.h"

#define HEADER_PREFIX "header:"

static void resolve_without(struct reading *reading, struct action_draft *draft);
static int resolve_may_differ(struct reading *reading, struct action_draft *draft);

/* Does the user's file give a profile's action something that an undeclared write would evade? */
static bool adds_rule(const struct action_draft *draft)
{
	static const char *const rules[] = {"unique",	 "lock",    "budget", "opens_budget",
					    "approval",	 "lookup",  "job",    "inbox",
					    "dispatch",	 "headers", "fields", "unknown_fields",
					    "if_invalid"};

	for (size_t i = 0; !draft->key->is_inherited && i < sizeof(rules) / sizeof(rules[0]); i++) {
		const struct node *key = node_key(draft->key->value, str_from(rules[i]));

		if (key && !key->is_inherited)
			return true;
	}
	return false;
}

int check_key(struct reading *reading, struct action_draft *draft)
{
	struct action *action = &draft->action;
	struct rule_unique *unique = &action->unique;

	if (!settings_is_version_2(reading->settings))
		return 0;
	action->contract = CONTRACT_IDEMPOTENCY_KEY;
	action->is_key_optional = action->profile_digest.len && !adds_rule(draft);
	if (!draft_gives(draft, "unique") || draft_gives(draft, "inbox"))
		return 0;
	action->contract = CONTRACT_BUSINESS_KEY;
	unique->is_per_task = draft_gives(draft, "unique.per");
	if (!draft_gives(draft, "unique.scope"))
		unique->is_global = !unique->is_per_task;
	if (unique->is_per_task && draft->rules.unique_scope == DRAFT_SCOPE_GLOBAL)
		report_add(
			reading->report, draft_place(draft, "unique.scope"), "remove one of them",
			"scope: global cannot be combined with per: task, because a task belongs "
			"to one account");
	if (!draft_is_refused(draft, "route"))
		resolve_without(reading, draft);
	return resolve_may_differ(reading, draft);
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
	}
	draft->action.may_differ.pointers = pointers;
	draft->action.may_differ.count = names->count;
	return 0;
}

bool naming_is_header(const struct naming *naming)
{
	return settings_is_version_2(naming->reading->settings) &&
	       str_starts_with(str_from(naming->key), STR("unique.")) &&
	       str_starts_with_nocase(naming->name, STR(HEADER_PREFIX));
}

int naming_take_header(struct naming *naming)
{
	struct str header = str_trim(str_from_index(naming->name, strlen(HEADER_PREFIX)));
	struct value_refusal refusal;

	naming->part.header = header;
	naming->part.parameter = SIZE_MAX; /* which no route has */
	if (value_header(header, &refusal) == 0)
		return 0;
	naming_complain(naming, refusal.mend, "which %s", refusal.what);
	return PART_WRONG;
}
