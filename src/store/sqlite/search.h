/*
 * Look-ups across accounts: by idempotency key, upstream idempotency key and business key.
 *
 * A B-tree over such random values would dirty a page for every write. Instead, each run of 320
 * operations appends one row of `search_block`, with a 32-bit tag for each of the three values. A
 * look-up scans the tags, 12 bytes per operation, and reads only the runs that match and the
 * operations after the last block. It is therefore complete even if blocks are still to be written.
 *
 * A block also has hints for the values that can change; see search_values.h.
 *
 * A business key is hashed together with its account, so `search_account` lists those to try.
 */
#ifndef STORE_SQLITE_SEARCH_H
#define STORE_SQLITE_SEARCH_H

#include "store/sqlite/ledger.h"

enum { SEARCH_BLOCK_ROWS = 320 }; /* a block fills one page */

enum search_field { SEARCH_TOKEN, SEARCH_UPSTREAM_KEY, SEARCH_BUSINESS_KEY, SEARCH_FIELDS };

struct search {
	enum search_field field;
	struct hash
		*hashes; /* the wanted values, in an open-addressed table; zero is a free slot */
	size_t count, capacity;
};

/* Both return 0 or a failure, and need search_fini() either way. An empty account means any. */
[[nodiscard]] int search_text(struct search *search, enum search_field field, struct str text);
[[nodiscard]] int search_business(struct ledger *ledger, struct search *search,
				  const struct business_key *keys, struct str account);
void search_fini(struct search *search);

bool search_has(const struct search *search, const struct hash *hash);

/* The start of a range below `before` that is quick to scan; 0 if the whole rest is. */
[[nodiscard]] int search_window(struct ledger *ledger, int64_t before, int64_t *out_from);

/* The newest matching operation in such a range; 0 if there is none. */
[[nodiscard]] int search_next(struct ledger *ledger, const struct search *search, int64_t from,
			      int64_t before, int64_t *out_op);

/* Before a commit: appends the blocks that are due, and shrinks those that a purge has emptied. */
[[nodiscard]] int search_maintain(struct sqlite_ledger *ledger, size_t block_rows);

/* Between transactions: writes all missing blocks, as far as the disk has room, and logs that. */
void search_catch_up(struct sqlite_ledger *ledger);

#endif
