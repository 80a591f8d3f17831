/*
 * Named writes: the patterns of --only, and under `undeclared: record` the actions of the file.
 *
 * A pattern stands for an action that has only a route and perhaps a business key. It has no name,
 * so the fingerprints of its requests stay the same when it is added, changed or removed.
 */
#ifndef CONFIG_NAMED_H
#define CONFIG_NAMED_H

#include "config/named_pattern.h"

enum { NAMED_PATTERNS_MAX = 64 };

/* Checks `text` and appends it to a list of NUL-terminated strings. Returns likewise. */
const char *named_list_add(char list[REQUEST_PATTERNS_SIZE], struct str text);

/* The used part of such a list. */
struct str named_list_text(const char *list);

/* Applies such a list, which implies `undeclared: record`. 0, or a failure. */
int settings_name_writes(struct settings *settings, struct str list);

/* The first pattern that fits best, preferring those with `by`. NULL with FIT_NONE. */
const struct named_pattern *settings_named_pattern(const struct settings *settings,
						   struct pattern_subject *subject,
						   enum pattern_fit *out_fit);

/* In a task that a request's headers name, every such action is a named write. It may be NULL. */
static inline bool action_may_be_named(const struct action *action)
{
	return action && !action->is_natural && !action->inbox.is_declared;
}

/* Does this action follow the rules for named writes? It may be NULL. */
bool settings_names_action(const struct settings *settings, const struct action *action);

/* Are this upstream's unnamed writes only recorded? A profile keeps its protection. */
static inline bool settings_only_records(const struct settings *settings,
					 const struct settings_upstream *upstream)
{
	return settings->undeclared == SETTINGS_UNDECLARED_RECORD &&
	       (!upstream->profile.len || settings_is_version_2(settings));
}

#endif
