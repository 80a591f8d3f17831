/*
 * Drop the actions of a profile that would weaken the user's own configuration.
 *
 * A profile must not take requests away from an action of the user's, which may have rules, and a
 * new version of it must not extend an allow-list. Only actions that the user's file does not name
 * are dropped.
 */
#include "config/settings/table.h"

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
	return own->route.pattern.len && inherited->route.pattern.len &&
	       str_equal(own->method, inherited->method) &&
	       route_intersects(&own->route, &inherited->route) &&
	       route_compare(&own->route, &inherited->route) >= 0;
}

static bool must_yield(struct reading *reading, const struct action_draft *draft, size_t own_count)
{
	for (size_t i = 0; i < own_count; i++) {
		const struct action_draft *own = &reading->drafts[i];

		if (own->tool.len || !str_equal(upstream_of(own), upstream_of(draft)))
			continue;
		if (reading->settings->undeclared == SETTINGS_UNDECLARED_DENY)
			return true;
		if (node_key(own->key->value, STR("route")) &&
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

void profiles_yield(struct reading *reading)
{
	size_t own_count = 0, kept;

	/* The merge appends, so the user's actions come first. */
	while (own_count < reading->draft_count && !reading->drafts[own_count].key->is_inherited)
		own_count++;
	kept = own_count;
	for (size_t i = own_count; i < reading->draft_count; i++) {
		if (!must_yield(reading, &reading->drafts[i], own_count))
			reading->drafts[kept++] = reading->drafts[i];
	}
	reading->draft_count = kept;
}
