/*
 * Row keys, and the hashes that lead to them. Names are hashed as in SQLite, whose tombstones keep
 * nothing but that hash and could not be imported otherwise.
 */
#include "store/postgres/ledger.h"

/* A key is 48 bits of milliseconds, a 7-bit counter, the 8-bit writer slot and the rule bit. */
enum { TIME_SHIFT = 16, COUNTER_SHIFT = 9 };

static void new_id(struct ledger *ledger, bool has_rule, struct operation_id *out_id)
{
	struct pg_ledger *pg = pg_of(ledger);
	int64_t now = ledger->now_ms > 0 ? (int64_t)((uint64_t)ledger->now_ms << TIME_SHIFT) : 0;
	int64_t next = ((pg->last_op >> COUNTER_SHIFT) + 1) << COUNTER_SHIFT;

	pg->last_op = (now > next ? now : next) | pg->writer.slot << 1 | has_rule;
	id_make(pg->last_op, 0, out_id);
	env_random(ledger->env, out_id->bytes + 8, 8);
}

union pg_key pg_token_name(const struct pg_ledger *pg, struct str account, struct str token)
{
	union pg_key key = {0};

	tokens_hash(pg->name_key, account, token, &key.name);
	return key;
}

union pg_key pg_hash_name(const struct pg_ledger *pg, enum token_kind kind, const struct hash *hash)
{
	union pg_key key = {0};

	tokens_hash_kind(pg->name_key, kind, hash, &key.name);
	return key;
}

static int find_name(struct pg_ledger *pg, union pg_key key, int64_t *out_op)
{
	int r;
	const struct pg_name *name = pg_fetch(pg, TABLE_NAME, key, &r);

	if (name)
		*out_op = name->op;
	return r;
}

static int find_token(struct ledger *ledger, struct str account, struct str token, int64_t *out_op)
{
	return find_name(pg_of(ledger), pg_token_name(pg_of(ledger), account, token), out_op);
}

static int find_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		     int64_t *out_key)
{
	return find_name(pg_of(ledger), pg_hash_name(pg_of(ledger), kind, hash), out_key);
}

static int peek_identity(struct ledger *ledger, const struct hash *hash)
{
	struct pg_ledger *pg = pg_of(ledger);
	const union pg_key key = pg_hash_name(pg, KIND_IDENTITY, hash);
	int r = pg_want(pg, TABLE_NAME, key, false) ? pg_load(pg) : pg->writer.db.failure;
	const struct pg_row *row = r < 0 ? NULL : pg_cached(pg, TABLE_NAME, key);

	return row && !row->exists ? STORE_ABSENT : r;
}

/* The locked entry of a row that need not exist. */
static void *reserve(struct pg_ledger *pg, enum pg_table table, union pg_key key, int *r)
{
	pg_fetch(pg, table, key, r);
	return *r < 0 ? NULL : pg_cached(pg, table, key);
}

int pg_name_put(struct pg_ledger *pg, union pg_key name, int64_t op)
{
	int r;
	struct pg_name *entry = reserve(pg, TABLE_NAME, name, &r);

	if (!entry)
		return r;
	entry->op = op;
	return pg_put(pg, &entry->row);
}

void pg_name_delete(struct pg_ledger *pg, union pg_key name, int64_t op)
{
	pg_collect(pg, DELETE_NAMES, &name);
	pg_collect(pg, DELETE_NAMES_OF, &op);
}

static int alias_put(struct ledger *ledger, const struct hash *hash,
		     const struct ledger_alias *alias)
{
	const union pg_key key = {*hash};
	int r = FAIL_STORE;
	struct pg_alias *entry = alias->is_new ? pg_entry(pg_of(ledger), TABLE_ALIAS, key)
					       : reserve(pg_of(ledger), TABLE_ALIAS, key, &r);

	if (!entry)
		return r;
	entry->alias = *alias;
	return pg_put(pg_of(ledger), &entry->row);
}

static int alias_get(struct ledger *ledger, const struct hash *hash, struct ledger_alias *out)
{
	int r;
	const struct pg_alias *entry =
		pg_fetch(pg_of(ledger), TABLE_ALIAS, (union pg_key){*hash}, &r);

	if (entry)
		*out = entry->alias;
	return r;
}

void pg_name_rows(struct row_ops *rows)
{
	rows->new_id = new_id;
	rows->find_token = find_token;
	rows->find_hash = find_hash;
	rows->peek_identity = peek_identity;
	rows->alias_put = alias_put;
	rows->alias_get = alias_get;
}
