/* Writing, filtering and searching index runs (runs.h). */
#include "store/sqlite/ledger.h"

#include "base/err.h"

#include <stdlib.h>

enum {
	BUCKET_BITS = 11,
	BUCKETS = 1 << BUCKET_BITS,
	FILTER_WORDS = 16 * TOKENS_RUN, /* 1 false positive in 1,700 for each run */
};

static size_t bucket_of(const struct token_hash *hash)
{
	return ((size_t)hash->bytes[0] << 8 | hash->bytes[1]) >> (16 - BUCKET_BITS);
}

static uint32_t tag_of(const struct token_hash *hash)
{
	return hint_tag(hash->bytes + 2);
}

static int64_t row_of(int slot, size_t bucket)
{
	return (int64_t)slot * BUCKETS + (int64_t)bucket;
}

static struct bloom_probes probes_of(size_t bucket, uint32_t tag)
{
	return bloom_probes_of((uint64_t)bucket << 32 | tag, FILTER_WORDS);
}

static int add_bucket(struct runs *runs, int slot, size_t bucket, struct str hints)
{
	uint32_t **filter = &runs->filters[slot / RUNS_PER_FILTER];

	if (!*filter)
		*filter = calloc(FILTER_WORDS, sizeof(**filter));
	if (!*filter)
		return fail(FAIL_STORE);
	for (size_t at = 0; at < hints.len; at += HINT_SIZE) {
		bloom_add(*filter, (size_t)slot, probes_of(bucket, hint_tag(hints.at + at)));
		if (hint_key(hints.at + at) > runs->now.last[slot])
			runs->now.last[slot] = hint_key(hints.at + at);
	}
	return 0;
}

void runs_fini(struct runs *runs)
{
	for (int i = 0; i < RUNS_MAX / RUNS_PER_FILTER; i++)
		free(runs->filters[i]);
	*runs = (struct runs){0};
}

int runs_load(struct sqlite_ledger *ledger)
{
	sqlite3_stmt *rows = ledger_statement(&ledger->base, SQL_RUN_LIST);
	int r = 0;

	runs_fini(&ledger->runs);
	while (r == 0 && (r = ledger_step(&ledger->base, rows)) > 0) {
		int64_t id = sqlite3_column_int64(rows, 0);
		struct str hints = column_bytes(rows, 1);

		if (id < 0 || id / BUCKETS >= RUNS_MAX || hints.len % HINT_SIZE)
			r = fail(FAIL_STORE);
		else
			r = add_bucket(&ledger->runs, (int)(id / BUCKETS), (size_t)(id % BUCKETS),
				       hints);
	}
	sqlite3_reset(rows);
	return r;
}

static int search_run(struct sqlite_ledger *ledger, int slot, const struct token_hash *hash,
		      int64_t before, int64_t *newest)
{
	struct str hints = {0};
	int r = 0;

	if (ledger->runs.now.last[slot] > *newest)
		r = GET(&ledger->base, SQL_RUN_GET, row_of(slot, bucket_of(hash)), COL(hints));
	for (size_t at = 0; at + HINT_SIZE <= hints.len; at += HINT_SIZE) {
		int64_t key = hint_key(hints.at + at);

		if (hint_tag(hints.at + at) == tag_of(hash) && key > *newest && key < before)
			*newest = key;
	}
	return r < 0 ? r : 0;
}

int runs_find(struct sqlite_ledger *ledger, const struct token_hash *hash, int64_t before,
	      int64_t *out_key)
{
	const struct bloom_probes probes = probes_of(bucket_of(hash), tag_of(hash));
	int r = 0;

	*out_key = 0;
	for (int first = 0; first < RUNS_MAX; first += RUNS_PER_FILTER) {
		const uint32_t *filter = ledger->runs.filters[first / RUNS_PER_FILTER];
		uint32_t slots = filter ? bloom_test(filter, &probes) : 0;

		for (; r == 0 && slots; slots &= slots - 1)
			r = search_run(ledger, first + __builtin_ctz(slots), hash, before, out_key);
	}
	return r;
}

/* The memory table is ordered by hash, but a collision can push an entry past its bucket. */
static void collect_bucket(const struct tokens *tokens, size_t bucket, struct buf *out)
{
	const size_t width = TOKENS_SLOTS / BUCKETS;

	buf_clear(out);
	for (size_t i = 0;; i++) {
		const struct token_entry *entry =
			&tokens->slots[(bucket * width + i) % TOKENS_SLOTS];

		if (!entry->op && i >= width)
			return;
		if (entry->op > 0 && bucket_of(&entry->hash) == bucket)
			hint_append(out, tag_of(&entry->hash), entry->op);
	}
}

/* A run that this transaction deleted keeps its filter, since a rollback brings it back. */
static int take_slot(struct runs *runs)
{
	for (int slot = 0; slot < RUNS_MAX; slot++) {
		uint32_t *filter = runs->filters[slot / RUNS_PER_FILTER];

		if (runs->now.last[slot] || runs->before.last[slot])
			continue;
		for (size_t i = 0; filter && i < FILTER_WORDS; i++)
			filter[i] &= ~(1U << slot % RUNS_PER_FILTER);
		return slot;
	}
	return fail(FAIL_STORE);
}

int runs_write(struct sqlite_ledger *ledger)
{
	int slot = take_slot(&ledger->runs), r = 0;
	[[gnu::cleanup(buf_fini)]] struct buf hints = {.max = (size_t)TOKENS_SLOTS * HINT_SIZE};

	if (slot < 0)
		return slot;
	for (size_t bucket = 0; r == 0 && bucket < BUCKETS; bucket++) {
		collect_bucket(&ledger->tokens, bucket, &hints);
		r = hints.is_spoiled ? fail(FAIL_STORE)
				     : add_bucket(&ledger->runs, slot, bucket, buf_str(&hints));
		if (r == 0 && hints.len)
			r = RUN(&ledger->base, SQL_RUN_PUT, NUM(row_of(slot, bucket)),
				BLOB(hints.at, hints.len));
	}
	return r;
}

int runs_delete(struct sqlite_ledger *ledger, int slot)
{
	ledger->runs.now.last[slot] = 0;
	return RUN(&ledger->base, SQL_RUN_DELETE, NUM(row_of(slot, 0)),
		   NUM(row_of(slot, BUCKETS - 1)));
}

int runs_oldest(const struct runs *runs, int *out_slot)
{
	const int64_t *last = runs->now.last;
	int count = 0;

	*out_slot = 0;
	for (int slot = 0; slot < RUNS_MAX; slot++) {
		if (last[slot] && (!count || last[slot] < last[*out_slot]))
			*out_slot = slot;
		count += last[slot] != 0;
	}
	return count;
}

int64_t runs_covered(const struct runs *runs)
{
	int64_t covered = runs->now.merged;

	for (int slot = 0; slot < RUNS_MAX; slot++)
		if (runs->now.last[slot] > covered)
			covered = runs->now.last[slot];
	return covered;
}
