/*
 * What the rules of an action say of one command: the facts that its claim is judged by.
 *
 * Pure: a command, the path, the account and the declaration in; hashes, names and amounts
 * out. Whether an identity is taken, a lock held or a budget spent is for the store to say,
 * in the transaction of the claim.
 *
 * Every hash is SHA-256 over a tag, NUL, then parts as a 32-bit big-endian length and bytes,
 * and includes the account. A rule with global scope uses its own tag and only the realm instead.
 */
#ifndef CORE_RULE_FACTS_H
#define CORE_RULE_FACTS_H

#include "base/hash.h"
#include "core/command/action.h"
#include "core/command/money.h"

/* The rules in force for one command; all false: none. */
struct rule_facts {
	bool has_unique; /* all parts are there, and none is null or "" */
	struct hash unique;
	int64_t unique_ms;	  /* how long the identity is taken */
	bool has_plain_unique;	  /* `scope` or `ignore_case` changed the hash */
	struct hash plain_unique; /* the hash without them, as older operations stored it */

	bool has_lock;
	struct hash lock;
	struct str lock_name; /* for people: "environment=production service=web" */
	bool lock_queues;     /* wait for it in order of arrival; else be refused */
	bool has_version;     /* the version that is expected of it */
	int64_t version;
	bool has_plain_lock;	/* the scope is global */
	struct hash plain_lock; /* the hash with account scope, as older operations stored it */

	bool has_budget;
	struct hash budget;
	bool lets_unknown_budget;
	struct money spends;

	bool opens_budget; /* if it succeeds; whose, its answer says: see budget_hash() */
	struct money opens;
	int64_t budget_ms; /* how long it is kept */

	const struct cap_request *caps; /* see core/command/cap.h; or NULL */
};

/*
 * The facts of `command`, the canonical tree of command_read() (money is
 * {"currency", "minor_units"} there), sent to the normalised `path` of the action's route at
 * `upstream`, its name. NULL: no command, all parts are parameters of the route.
 * 0; FAIL_MEMORY. `lock_name` lives in `mem`.
 *
 * Names of locks are compared without case: folded by Unicode's full case folding and NFC before
 * they are hashed, and shown as first sent. Two actions share a lock where its kind (resource, or
 * the names of the parts) and values are the same. A part is a text, number or boolean (objects and
 * arrays by their canonical text), or a parameter of the route without its escapes; 17 and "17" are
 * one. Fields of a lock or a budget are always there and not null: the configuration sees to it
 * (FAIL_UNPLANNED, logged). Values of secret fields are not in `lock_name`, long ones are cut. A
 * negative amount spends nothing and opens nothing.
 */
int rule_facts_of(const struct action *action, struct str account, struct str upstream,
		  struct str path, const struct json_value *command, struct arena *mem,
		  struct rule_facts *out_facts);

/* Whether the field at the pointer, or one around or inside it, is secret. */
bool rule_is_secret(const struct action *action, struct str pointer);

/* A business key to search for. It does not point into the settings, which may be reloaded. */
struct business_key {
	const struct business_key *next;
	struct str action, realm;
	bool is_global;
	size_t count;
	struct str parts[RULE_PARTS_MAX];
	bool ignores_case[RULE_PARTS_MAX];
};

/* The key of a request, as for rule_facts_of(), in `mem`; count 0 if it has none. 0, FAIL_MEMORY.
 */
int business_key_of(const struct action *action, struct str path, const struct json_value *command,
		    struct arena *mem, struct business_key *out_key);

/* rule_facts.unique and .plain_unique of that key for `account`. 0, FAIL_MEMORY. */
int business_key_hashes(const struct business_key *key, struct str account, struct hash out[2]);

/*
 * Whose budget: `id` is what the answer of the one that opens it says, a text or a number's text.
 * Budgets are kept for long, so `upstream` is its name and not its place in a configuration.
 */
void budget_hash(struct str account, struct str upstream, struct str id, struct hash *out_hash);

/*
 * The account as digests take it. A realm is empty, except for a server whose upstream or action
 * has a name that another server had first. `at` is NULL without memory.
 */
struct str realm_account(struct str account, struct str realm, struct arena *mem);

/* Adds `text` as one part, in a form that does not depend on its case. 0, FAIL_MEMORY. */
int rule_add_folded(struct hasher *hasher, struct str text);

#endif
