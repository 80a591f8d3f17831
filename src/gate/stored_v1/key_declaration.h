/*
 * One business key as a pattern or an action declares it for one upstream. The writes of runs and
 * wrappers store its digest as a search term, so that a later start can tell whether a changed `by`
 * frees any key. No claim depends on it.
 */
#ifndef GATE_KEY_DECLARATION_H
#define GATE_KEY_DECLARATION_H

#include "config/named.h"

struct key_declaration {
	const struct named_pattern *pattern; /* or else: */
	const struct action *action;
	const struct settings_upstream *upstream; /* NULL for a tool */
};

static inline const struct rule_unique *key_declaration_rule(const struct key_declaration *it)
{
	return it->pattern ? &it->pattern->unique : &it->action->unique;
}

/* The name or glob of its operation on a shared endpoint; or empty. */
struct str key_declaration_operation(const struct key_declaration *it);

/* The field that a part of the action's key points to; or NULL. */
const struct action_field *key_declaration_field(const struct action *action, struct str pointer);

/* Equal for declarations that give a request the same key. 0: it has no `by`. */
uint64_t key_declaration_fields(const struct key_declaration *it);

int64_t key_declaration_term(const struct key_declaration *it);

/*
 * For an erased write of an action, whose summary no longer shows how its key was made. This term
 * also covers the order of the parts, and the settings that change their values.
 */
int64_t key_declaration_exact_term(const struct key_declaration *it);

#endif
