/*
 * Drop the actions of a profile that would weaken the user's own configuration.
 *
 * A profile must not take requests away from an action of the user's, which may have rules, and a
 * new version of it must not extend an allow-list. Only actions that the user's file does not name
 * are dropped. What is not in a profile's baseline yields to more, because the user's file may have
 * been written without it.
 */
#include "config/settings/table.h"

#include "base/err.h"

static struct str upstream_of(const struct action_draft *draft)
{
	return draft->upstream.len ? draft->upstream : STR("default");
}

/* Whether the profile's action would get, or compete for, a request that `own` matches. */
static bool would_shadow(const struct action *inherited, const struct action *own)
{
	if (own->mutation.len && inherited->mutation.len &&
	    !str_equal(own->mutation, inherited->mutation))
		return false;
	if (own->operation.len && !str_equal(own->operation, inherited->operation) &&
	    !str_equal(own->operation, inherited->mutation))
		return false;
	return own->route.pattern.len && inherited->route.pattern.len &&
	       str_equal(own->method, inherited->method) &&
	       route_intersects(&own->route, &inherited->route) &&
	       route_compare(&own->route, &inherited->route) >= 0;
}

static bool shares_upstream(const struct action_draft *own, const struct action_draft *draft)
{
	return !own->tool.len && str_equal(upstream_of(own), upstream_of(draft));
}

static bool must_yield(struct reading *reading, const struct action_draft *draft, size_t own_count)
{
	struct draft_set rivals = drafts_intersecting(&reading->index, &draft->action);
	bool is_allow_list = reading->settings->undeclared == SETTINGS_UNDECLARED_DENY;

	for (size_t i = 0; is_allow_list && i < own_count; i++) {
		if (shares_upstream(&reading->drafts[i], draft))
			return true;
	}
	for (size_t i; draft_set_take(&rivals, &i);) {
		const struct action_draft *own = &reading->drafts[i];

		if (shares_upstream(own, draft) && node_key(own->key->value, STR("route")) &&
		    !node_key(own->key->value, STR("route"))->is_inherited &&
		    would_shadow(&draft->action, &own->action)) {
			reading_warn(reading, own->key->place,
				     "give it that name to extend the profile's action, or confirm "
				     "by setting that action to null",
				     "%s replaces the profile's action %s and its recovery",
				     own->action.name.at, draft->action.name.at);
			return true;
		}
	}
	return false;
}

static bool is_listed_as_read(const struct settings *settings, const struct action_draft *draft)
{
	const struct settings_upstream *upstream = settings_upstream(settings, upstream_of(draft));

	for (size_t i = 0; upstream && i < upstream->reads.count; i++) {
		const struct settings_route *read = &upstream->reads.routes[i];

		if (str_equal(read->method, draft->action.method) &&
		    route_intersects(&read->route, &draft->action.route))
			return true;
	}
	return false;
}

static bool is_of_run(const struct reading *reading, struct str upstream)
{
	const struct node *key = node_key(node_at(reading->root, "upstreams"), upstream);

	return key && strcmp(key->place.source, "--host") == 0;
}

/* An action on any upstream gets the requests that name no host. A run's upstream gets none. */
static bool addition_must_yield(const struct reading *reading, const struct action_draft *draft,
				size_t own_count)
{
	bool is_added = is_of_run(reading, upstream_of(draft));

	if (reading->settings->undeclared == SETTINGS_UNDECLARED_DENY ||
	    is_listed_as_read(reading->settings, draft))
		return true;
	for (size_t i = 0; !is_added && i < own_count; i++) {
		const struct action_draft *own = &reading->drafts[i];

		if (!own->tool.len && !own->key->is_new &&
		    would_shadow(&draft->action, &own->action) &&
		    (!own->key->profile_digest.len ||
		     str_equal(upstream_of(own), upstream_of(draft))))
			return true;
	}
	return false;
}

static void drop_additions(struct route_list *list)
{
	size_t kept = 0;

	for (size_t i = 0; i < list->count; i++) {
		if (!list->routes[i].is_new)
			list->routes[kept++] = list->routes[i];
	}
	list->count = kept;
}

static int index_drafts(struct reading *reading, size_t from, size_t to)
{
	int r = 0;

	for (size_t i = from; r == 0 && i < to; i++) {
		const struct action_draft *draft = &reading->drafts[i];

		r = draft_index_add_route(&reading->index, &draft->action, i);
		if (r == 0 && draft->tool.len)
			r = draft_index_add_tool(&reading->index, str_after(draft->tool, STR("/")),
						 i);
	}
	return r;
}

int profiles_yield(struct reading *reading)
{
	struct settings *settings = reading->settings;
	size_t own_count = 0, kept;
	int r;

	/* The merge appends, so the user's actions come first. */
	while (own_count < reading->draft_count && !reading->drafts[own_count].key->is_inherited)
		own_count++;
	r = index_drafts(reading, 0, own_count);
	if (r != 0)
		return r;
	kept = own_count;
	for (size_t i = own_count; i < reading->draft_count; i++) {
		const struct action_draft *draft = &reading->drafts[i];

		if (!must_yield(reading, draft, own_count) &&
		    !(draft->key->is_new && addition_must_yield(reading, draft, own_count)))
			reading->drafts[kept++] = *draft;
	}
	reading->draft_count = kept;
	r = index_drafts(reading, own_count, kept);
	if (r != 0 || settings->undeclared != SETTINGS_UNDECLARED_DENY)
		return r;
	for (size_t i = 0; i < settings->upstream_count; i++) {
		drop_additions(&settings->upstreams[i].reads);
		drop_additions(&settings->upstreams[i].graphql);
		drop_additions(&settings->upstreams[i].base_paths);
	}
	return 0;
}

int profiles_adopt_undeclared(struct settings *settings)
{
	for (size_t i = 0; i < settings->action_count; i++) {
		struct action *action = &settings->actions[i];
		struct str upstream;

		if (!action->profile_digest.len || !action->forwards_invalid ||
		    action->upstream >= settings->upstream_count)
			continue;
		upstream = settings->upstreams[action->upstream].name;
		action->undeclared_as =
			str_equal(upstream, STR("default"))
				? action->method
				: arena_printf(&settings->mem, "%.*s %.*s", STR_ARG(action->method),
					       STR_ARG(upstream));
		if (action->method.len && !action->undeclared_as.at)
			return fail(FAIL_MEMORY);
	}
	return 0;
}

static const struct settings_run_upstream *option_of(const struct settings_override *given,
						     struct str upstream)
{
	for (size_t i = 0; given && i < given->run_upstream_count; i++) {
		if (str_equal(upstream, str_from(given->run_upstreams[i].name)))
			return &given->run_upstreams[i];
	}
	return NULL;
}

/*
 * gate/http/declared_route.c says which requests get the copy. It stores no key definition: runs
 * that share a file may have different profiles.
 */
int profiles_protect_markers(struct settings *settings, const struct settings_override *given)
{
	for (size_t i = 0; i < settings->action_count; i++) {
		struct action *action = &settings->actions[i], *copy;
		const struct settings_run_upstream *option =
			action->upstream < settings->upstream_count
				? option_of(given, settings->upstreams[action->upstream].name)
				: NULL;

		if (!action->is_key_optional || action->is_natural ||
		    !(action->marker.at.len || action->downstream_key.header.len ||
		      action->downstream_key.field.len) ||
		    !option)
			continue;
		copy = arena_alloc(&settings->mem, sizeof(*copy));
		if (!copy)
			return fail(FAIL_MEMORY);
		*copy = *action;
		copy->contract = CONTRACT_BUSINESS_KEY;
		copy->unique = (struct rule_unique){.is_per_content = true,
						    .confirms = option->confirms,
						    .has_hold = option->confirms};
		copy->is_key_optional = false;
		copy->is_implicit = true;
		action->without_key = copy;
	}
	return 0;
}
