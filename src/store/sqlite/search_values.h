/*
 * Look-ups by the values that an operation can gain at any time: its reference, its attempts' tasks
 * and runs, its terms, and the scope of its entry (task_rows.c).
 *
 * Each search block (search.h) has a row in `search_hint`, under the block's first key. For every
 * value in the block, it has hints (hints.h) to the first and the last operation with that value.
 * A value that is added later appends a row under the next key, in the same transaction.
 *
 * A look-up runs a plain SQL statement on the ranges that the hints leave, and on all operations
 * after the last block. So a wrong or outdated hint costs time, but never changes a result.
 */
#ifndef STORE_SQLITE_SEARCH_VALUES_H
#define STORE_SQLITE_SEARCH_VALUES_H

#include "store/sqlite/ledger.h"

/* A value's tag. Only the empty text, which is never looked up, has 0. */
uint32_t values_text_tag(struct ledger *ledger, struct str text);
uint32_t values_term_tag(struct ledger *ledger, int64_t term);

/* Must follow every write of such a value. Tags of 0 are ignored. */
[[nodiscard]] int values_added(struct ledger *ledger, int64_t op, uint32_t tag, uint32_t other_tag);

/* Leaves no hint to the values that the operation no longer has. */
[[nodiscard]] int values_erased(struct ledger *ledger, int64_t op);

/* Replaces a block's hints, from its operations. */
[[nodiscard]] int values_write_block(struct ledger *ledger, struct key_range block, bool is_new);

/* Both are for the time between transactions. A failure keeps the present filter. */
[[nodiscard]] int values_load_filter(struct sqlite_ledger *ledger);
void values_renew_filter(struct sqlite_ledger *ledger); /* if half of it may be outdated */

struct value_lookup {
	sqlite3_stmt *rows; /* in the look-up's order; ?1 and ?2 get a range of keys */
	uint32_t tag;	    /* 0: the statement runs once, as it was bound */
	struct key_range keys;
	bool is_newest_first;
	bool is_in_range;
};

#define KEY_CELLS(lookup) COL((lookup).keys.first), COL((lookup).keys.last)

/* Steps `rows` through all ranges. Returns as ledger_step(). */
[[nodiscard]] int values_step(struct ledger *ledger, struct value_lookup *lookup);

/* The first column of the first row; 0 if there is none. */
[[nodiscard]] int values_first(struct ledger *ledger, struct value_lookup *lookup, int64_t *out_op);

#endif
