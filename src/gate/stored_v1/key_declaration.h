/*
 * One business key as an action declares it for one upstream. The writes of runs and
 * wrappers stored its digest as a search term, so that a later start can tell whether a changed
 * `by` frees any key. No claim depends on it.
 */
#ifndef GATE_KEY_DECLARATION_H
#define GATE_KEY_DECLARATION_H

#include "config/settings.h"

struct key_declaration {
	const struct action *action;
	const struct settings_upstream *upstream; /* NULL for a tool */
};

/* The field that a part of the action's key points to; or NULL. */
const struct action_field *key_declaration_field(const struct action *action, struct str pointer);

int64_t key_declaration_term(const struct key_declaration *it);

/*
 * For an erased write of an action, whose summary no longer shows how its key was made. This term
 * also covers the order of the parts, and the settings that change their values.
 */
int64_t key_declaration_exact_term(const struct key_declaration *it);

#endif
