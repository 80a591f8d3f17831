/* What version 1 stored about the callers of named writes (see core/rules/named_key.h). */
#ifndef STORE_NAMED_H
#define STORE_NAMED_H

#include "base/hash.h"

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

#endif
