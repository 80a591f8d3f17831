/* What a claim carries if it is a named write with a business key (see core/rules/named_key.h). */
#ifndef STORE_NAMED_H
#define STORE_NAMED_H

#include "base/hash.h"

enum { STORE_NAMED_KEYS_MAX = 6 };

/* Who makes a write. All are digests. */
struct named_caller {
	int64_t work;	    /* its task, or else its run; or 0 */
	int64_t credential; /* never 0 */
	int64_t user;	    /* that its credential names; or 0 */
};

/* An account under which runs stored an action's keys before it was named. Little-endian. */
struct former_account {
	uint64_t action; /* a digest of its name */
	uint64_t until_ms;
	struct hash account;
};

/* False: it is not the digest of a credential, but one of the gateway's own accounts. */
static inline bool former_account_read(struct str account, struct hash *out)
{
	return account.len == 2 * sizeof(out->bytes) && hex_read(account, out->bytes, HASH_SIZE);
}

/* See logic/keys/former_keys.h. */
struct store_former {
	struct hash *keys; /* rule_facts.unique under each former account */
	size_t count;
	struct hash subject; /* the caller's principal, if that identifies its user; or zero */
	bool is_in_task;
};

struct store_named {
	const struct store_former *former; /* NULL: no other account's ordinary key applies */
	struct hash keys[STORE_NAMED_KEYS_MAX];
	size_t count;
	size_t stored_count; /* the others only find writes that were declared differently */
	size_t guard;	     /* index of a wider key, whose holder only causes a refusal; or 0 */
	size_t local;	     /* likewise, of the key that a run without an API key would have */
	struct named_caller caller;
	bool is_attached;   /* from a run or wrapper, so the keys hold across credentials */
	bool is_one_caller; /* accounts.from: project */
	bool only_adds;	    /* only its task makes it named, so its action's key keeps its scope */
};

/* How a claim's caller relates to that of the write that has its business key. */
enum named_relation {
	NAMED_UNRELATED, /* another account or tenant */
	NAMED_SAME_CALLER,
	NAMED_NEW_CREDENTIAL,	/* in the same run, task or project, so it gets the result too */
	NAMED_OTHER_CREDENTIAL, /* anywhere else */
	NAMED_OTHER_USER,
	NAMED_OTHER_SCOPE, /* only store_named.guard is the same */
	NAMED_LOCAL_RUN,   /* only store_named.local is */
};

#endif
