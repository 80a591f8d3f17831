/* Writing, loading and following the hints of search blocks (search_values.h). */
#include "store/sqlite/search_values.h"

#include "base/err.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	APPENDED_MAX = 400,    /* rows of a block, before they are rewritten as one */
	RENEWAL_SLACK = 20000, /* spares a small store frequent renewals */
};

static const struct key_range no_keys = {INT64_MAX, 0};

uint32_t values_text_tag(struct ledger *ledger, struct str text)
{
	uint8_t hash[crypto_shorthash_siphash24_BYTES];

	if (!text.len)
		return 0;
	crypto_shorthash_siphash24(hash, (const uint8_t *)text.at, text.len,
				   sqlite_of(ledger)->key);
	return MAX(hint_tag(hash), 1);
}

uint32_t values_term_tag(struct ledger *ledger, int64_t term)
{
	uint64_t bytes = htole64((uint64_t)term);

	return values_text_tag(ledger, str_of((const char *)&bytes, sizeof(bytes)));
}

static int compare_hints(const void *a, const void *b)
{
	if (hint_tag(a) != hint_tag(b))
		return hint_tag(a) < hint_tag(b) ? -1 : 1;
	return (hint_key(a) > hint_key(b)) - (hint_key(a) < hint_key(b));
}

/* Sorts the hints, and keeps each tag's first and last key. */
static struct str keep_ends(struct buf *hints)
{
	size_t kept = HINT_SIZE;

	if (!hints->len)
		return STR("");
	qsort(hints->at, hints->len / HINT_SIZE, HINT_SIZE, compare_hints);
	for (size_t at = HINT_SIZE; at < hints->len; at += HINT_SIZE) {
		const char *hint = hints->at + at, *previous = hints->at + kept - HINT_SIZE;
		bool is_inner = at + HINT_SIZE < hints->len &&
				hint_tag(hint + HINT_SIZE) == hint_tag(previous);

		if (is_inner || compare_hints(hint, previous) == 0)
			continue;
		memmove(hints->at + kept, hint, HINT_SIZE);
		kept += HINT_SIZE;
	}
	return str_of(hints->at, kept);
}

static int read_values(struct ledger *ledger, struct key_range block, struct buf *hints)
{
	sqlite3_stmt *rows =
		sql_bind(ledger, SQL_SEARCH_VALUES, CELLS(COL(block.first), COL(block.last)));
	int r;

	while ((r = ledger_step(ledger, rows)) > 0)
		hint_append(hints,
			    sqlite3_column_type(rows, 1) == SQLITE_INTEGER
				    ? values_term_tag(ledger, sqlite3_column_int64(rows, 1))
				    : values_text_tag(ledger, column_bytes(rows, 1)),
			    sqlite3_column_int64(rows, 0));
	return hints->is_spoiled ? fail(FAIL_STORE) : r;
}

int values_write_block(struct ledger *ledger, struct key_range block, bool is_new)
{
	struct str kept = {0};
	[[gnu::cleanup(buf_fini)]] struct buf hints = {.max = INT32_MAX};
	int r;

	r = read_values(ledger, block, &hints);
	if (r == 0) {
		kept = keep_ends(&hints);
		r = RUN(ledger, SQL_HINTS_DELETE, COL(block.first), COL(block.last));
	}
	if (r == 0 && kept.len)
		r = RUN(ledger, SQL_HINTS_PUT, COL(block.first), BLOB(kept.at, kept.len));
	if (r == 0 && is_new && !search_filter_add(&sqlite_of(ledger)->filter, block, kept))
		r = fail(FAIL_STORE);
	return r;
}

/* The operation's block, and the key for its next row of hints; or STORE_ABSENT. */
static int find_block(struct ledger *ledger, int64_t op, struct key_range *out, int64_t *out_id)
{
	int r;

	if (op > search_filter_end(&sqlite_of(ledger)->filter))
		return STORE_ABSENT;
	r = GET(ledger, SQL_HINTS_NEXT_ID, op, COL(out->first), COL(out->last), COL(*out_id));
	return r == 0 && op > out->last ? STORE_ABSENT : r;
}

int values_added(struct ledger *ledger, int64_t op, uint32_t tag, uint32_t other_tag)
{
	struct key_range block = {0};
	[[gnu::cleanup(buf_fini)]] struct buf hints = {.max = INT32_MAX};
	int64_t id = 0;
	int r = tag || other_tag ? find_block(ledger, op, &block, &id) : STORE_ABSENT;

	if (r != 0)
		return MIN(r, 0);
	if (tag)
		hint_append(&hints, tag, op);
	if (other_tag)
		hint_append(&hints, other_tag, op);
	sqlite_of(ledger)->filtered++;
	if (hints.is_spoiled || !search_filter_add(&sqlite_of(ledger)->filter,
						   (struct key_range){op, op}, buf_str(&hints)))
		r = fail(FAIL_STORE);
	else if (id > block.last || id - block.first > APPENDED_MAX)
		r = values_write_block(ledger, block, false);
	else
		r = RUN(ledger, SQL_HINTS_PUT, COL(id), BLOB(hints.at, hints.len));
	return r;
}

int values_erased(struct ledger *ledger, int64_t op)
{
	struct key_range block = {0};
	int64_t id;
	int r = find_block(ledger, op, &block, &id);

	return r == 0 ? values_write_block(ledger, block, false) : MIN(r, 0);
}

int values_load_filter(struct sqlite_ledger *ledger)
{
	sqlite3_stmt *rows = ledger_statement(&ledger->base, SQL_HINTS_LIST);
	struct search_filter filter = {0};
	int r = 0;

	ledger->filtered = sqlite_operation_count(ledger);
	while (r >= 0 && (r = ledger_step(&ledger->base, rows)) > 0) {
		struct key_range block = {sqlite3_column_int64(rows, 0),
					  sqlite3_column_int64(rows, 1)};
		struct str hints = column_bytes(rows, 2);

		if (block.first < 1 || block.last < block.first || block.last == INT64_MAX ||
		    hints.len % HINT_SIZE || !search_filter_add(&filter, block, hints))
			r = fail(FAIL_STORE);
	}
	sqlite3_reset(rows);
	search_filter_fini(r == 0 ? &ledger->filter : &filter);
	if (r == 0)
		ledger->filter = filter;
	return r;
}

void values_renew_filter(struct sqlite_ledger *ledger)
{
	if (ledger->filtered > 2 * sqlite_operation_count(ledger) + RENEWAL_SLACK)
		(void)values_load_filter(ledger);
}

/* The keys from the block's first to its last hint with the tag. */
static int read_span(struct ledger *ledger, struct key_range block, uint32_t tag,
		     struct key_range *out)
{
	sqlite3_stmt *rows =
		sql_bind(ledger, SQL_HINTS_GET, CELLS(COL(block.first), COL(block.last)));
	int r;

	*out = no_keys;
	while ((r = ledger_step(ledger, rows)) > 0) {
		struct str hints = column_bytes(rows, 0);

		for (size_t at = 0; at + HINT_SIZE <= hints.len; at += HINT_SIZE) {
			if (hint_tag(hints.at + at) != tag)
				continue;
			out->first = MIN(out->first, hint_key(hints.at + at));
			out->last = MAX(out->last, hint_key(hints.at + at));
		}
	}
	return r;
}

static struct key_range overlap(struct key_range a, struct key_range b)
{
	return (struct key_range){MAX(a.first, b.first), MIN(a.last, b.last)};
}

/* The next block that may have the value; or STORE_ABSENT. */
static int seek_block(struct ledger *ledger, const struct value_lookup *lookup,
		      struct key_range *out)
{
	int64_t key;

	if (!search_filter_seek(&sqlite_of(ledger)->filter, lookup->tag, lookup->keys,
				lookup->is_newest_first, &key))
		return STORE_ABSENT;
	return GET(ledger, lookup->is_newest_first ? SQL_SEARCH_UP_TO : SQL_SEARCH_FROM, key,
		   COL(out->first), COL(out->last));
}

/* Takes a block, or what follows the last one, from the look-up's keys. *out may be empty. */
static int take_range(struct ledger *ledger, struct value_lookup *lookup, struct key_range *out)
{
	struct key_range *keys = &lookup->keys, block = {0};
	int64_t covered = 0;
	int r = GET(ledger, SQL_SEARCH_LAST, 0, COL(covered));
	bool is_past_blocks = (lookup->is_newest_first ? keys->last : keys->first) > covered;

	if (r >= 0)
		r = is_past_blocks ? STORE_ABSENT : seek_block(ledger, lookup, &block);
	if (r != 0) {
		*out = overlap(*keys, (struct key_range){covered + 1, INT64_MAX});
		keys->last = is_past_blocks ? MIN(keys->last, covered) : 0;
		return MIN(r, 0);
	}
	r = read_span(ledger, block, lookup->tag, out);
	*out = overlap(overlap(*out, block), *keys);
	if (lookup->is_newest_first)
		keys->last = block.first - 1;
	else
		keys->first = block.last + 1;
	return r;
}

int values_step(struct ledger *ledger, struct value_lookup *lookup)
{
	int r = lookup->is_in_range || !lookup->tag ? ledger_step(ledger, lookup->rows) : 0;

	lookup->keys.first = MAX(lookup->keys.first, 1);
	while (r == 0 && lookup->tag && lookup->keys.first <= lookup->keys.last) {
		struct key_range range;

		r = take_range(ledger, lookup, &range);
		if (r < 0 || range.last < range.first)
			continue;
		sqlite3_bind_int64(lookup->rows, 1, range.first);
		sqlite3_bind_int64(lookup->rows, 2, range.last);
		r = ledger_step(ledger, lookup->rows);
	}
	lookup->is_in_range = r > 0;
	return r;
}

int values_first(struct ledger *ledger, struct value_lookup *lookup, int64_t *out_op)
{
	int r = values_step(ledger, lookup);

	*out_op = r > 0 ? sqlite3_column_int64(lookup->rows, 0) : 0;
	sqlite3_reset(lookup->rows);
	return MIN(r, 0);
}
