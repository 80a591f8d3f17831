/*
 * Index runs: the middle level of the key index (index.c).
 *
 * A run is one full memory table (tokens.h), written once and never changed. Each row of
 * `token_run` holds the hints (hints.h) of one bucket of one run.
 *
 * Each run has a Bloom filter of 16 bits per entry, rebuilt at start-up.
 */
#ifndef STORE_SQLITE_RUNS_H
#define STORE_SQLITE_RUNS_H

#include "store/sqlite/hints.h"
#include "store/sqlite/tokens.h"

enum { RUNS_MAX = 256, RUNS_PER_FILTER = BLOOM_FILTERS };

/* Restored by a rollback. */
struct runs_state {
	int64_t last[RUNS_MAX]; /* the largest row key of the run in each slot; 0: free */
	int64_t merged;		/* COUNTER_INDEXED */
	bool is_merging;	/* the oldest run is being moved to `token` */
};

struct runs {
	struct runs_state now, before;
	uint32_t *filters[RUNS_MAX / RUNS_PER_FILTER]; /* 6 MiB each, allocated on first use */
};

struct sqlite_ledger;

[[nodiscard]] int runs_load(struct sqlite_ledger *ledger);
void runs_fini(struct runs *runs);

/* The newest row key that a run has for the hash, below `before`; or 0. */
[[nodiscard]] int runs_find(struct sqlite_ledger *ledger, const struct token_hash *hash,
			    int64_t before, int64_t *out_key);

/* Writes the memory table as a run. A slot must have been free since the transaction began. */
[[nodiscard]] int runs_write(struct sqlite_ledger *ledger);
[[nodiscard]] int runs_delete(struct sqlite_ledger *ledger, int slot);

/* Returns the number of runs. */
int runs_oldest(const struct runs *runs, int *out_slot);

/* The row key up to which the index is on disk. */
int64_t runs_covered(const struct runs *runs);

#endif
