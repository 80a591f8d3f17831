/*
 * The digests under which an operation is found by the values of its searchable fields. They are
 * keyed, so the database does not reveal the values, and they ignore letter case.
 */
#ifndef GATE_SEARCH_TERMS_H
#define GATE_SEARCH_TERMS_H

#include "core/command/action.h"
#include "store/command.h"
#include "vault/vault.h"

enum { SEARCH_TERMS_MAX = 64 }; /* of one operation; later values are not indexed */

/* Never 0. */
int64_t search_term(const struct vault *vault, struct str text);

/* Sets the claim's terms, in `mem`. `command` may be NULL. 0, FAIL_MEMORY. */
int search_terms_of(const struct vault *vault, const struct action *action,
		    const struct json_value *command, struct arena *mem, struct store_claim *claim);

#endif
