/* What a claim carries if it is a named write with a business key (see core/rules/named_key.h). */
#ifndef STORE_NAMED_H
#define STORE_NAMED_H

#include "base/hash.h"

enum { STORE_NAMED_KEYS_MAX = 24 };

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

/* See logic/version_1/former_keys.h. */
struct store_former {
	struct hash *keys; /* rule_facts.unique under each former account */
	size_t count;
	struct hash subject; /* the caller's principal, if that identifies its user; or zero */
	bool is_in_task;
};

/* What it means that another write has one of a claim's keys. They are looked up in this order. */
enum named_key_kind {
	NAMED_KEY_OWN,	  /* it is the same write */
	NAMED_KEY_WIDE,	  /* a guessed header differs, so the claim is sent and reported */
	NAMED_KEY_GUARD,  /* something undeclared differs, so the claim is refused */
	NAMED_KEY_LOCAL,  /* a run without an API key made it, so the claim is refused */
	NAMED_KEY_GLOBAL, /* the claim is refused if another account made it */
};

/* Only a guessed header kept the claim's write from having the key of another. */
struct named_split {
	bool is_found;
	struct str header; /* empty for a tool call, which stores no headers */
};

struct store_named {
	const struct store_former *former; /* NULL: no other account's ordinary key applies */
	struct hash keys[STORE_NAMED_KEYS_MAX];
	uint8_t kinds[STORE_NAMED_KEYS_MAX];  /* enum named_key_kind */
	bool is_stored[STORE_NAMED_KEYS_MAX]; /* the others are only looked up */
	size_t count;
	struct named_split *split; /* out, if the claim succeeds; or NULL */
	bool ignores_guesses;	   /* it has guessed tenant headers, and all of them are ignored */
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
	NAMED_OTHER_SCOPE, /* only NAMED_KEY_GUARD is the same */
	NAMED_LOCAL_RUN,   /* only NAMED_KEY_LOCAL is */
};

#endif
