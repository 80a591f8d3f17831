/* Console sessions and single-use links in the database (see sign_in.h). */
#include "store/cluster/sign_in.h"

#include "base/err.h"
#include "store/postgres/connection.h"
#include "store/store.h"

#include <stdio.h>

enum { SEALED_MAX = 1024 };

#define COLUMNS "digest, credential, csrf, expires_ms, used_ms"

static struct vault_place place_of(const struct sign_in *row, struct hash *name)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, &row->digest, HASH_SIZE);
	hasher_add_part(&hasher, str_from(row->credential));
	hasher_end(&hasher, name);
	return (struct vault_place){"sign-in", row->expires_ms,
				    str_of((char *)name->bytes, HASH_SIZE)};
}

/* False: the row is not authentic. */
static bool read_row(const struct sign_in_table *table, int index, struct sign_in *row)
{
	struct str credential = {0}, sealed = {0}, csrf = {0};
	struct hash name;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SEALED_MAX};
	int r;

	if (pg_read(table->db->rows, index, NULL,
		    PG_VALUES(PG(row->digest), PG(credential), PG(sealed), PG(row->expires_ms),
			      PG(row->used_ms))) != 0)
		return false;
	snprintf(row->credential, sizeof(row->credential), "%.*s", STR_ARG(credential));
	r = vault_unseal(table->vault, place_of(row, &name), sealed, &mem, &csrf);
	snprintf(row->csrf, sizeof(row->csrf), "%.*s", STR_ARG(csrf));
	return r == 0;
}

static int use_link(const struct sign_in_table *table, const struct hash *link)
{
	struct sign_in row = {0};
	int r = pg_get(table->db,
		       "DELETE FROM counterfoil.sign_in"
		       " WHERE digest = $1 AND credential = '' RETURNING " COLUMNS,
		       PG_VALUES(PG(*link)), NULL);

	return r == 0 && !read_row(table, 0, &row) ? STORE_ABSENT : r;
}

static int insert_row(const struct sign_in_table *table, const struct sign_in *row)
{
	struct str credential = str_from(row->credential);
	[[gnu::cleanup(buf_fini)]] struct buf sealed = {.max = SEALED_MAX};
	struct hash name;
	int r = FAIL_MEMORY;

	vault_seal(table->vault, place_of(row, &name), str_from(row->csrf), &sealed);
	pg_send(table->db,
		"DELETE FROM counterfoil.sign_in WHERE digest IN (SELECT digest FROM"
		" counterfoil.sign_in WHERE credential = $1 ORDER BY used_ms DESC OFFSET $2 - 1)",
		PG_VALUES(PG(credential), PG(table->max_per_credential)));
	if (!sealed.is_spoiled)
		r = pg_get(table->db,
			   "INSERT INTO counterfoil.sign_in SELECT $1, $2, $3, $4, $5 WHERE $6 >"
			   " (SELECT count(*) FROM counterfoil.sign_in WHERE credential <> '')"
			   " RETURNING 1",
			   PG_VALUES(PG(row->digest), PG(credential), PG_STR(buf_str(&sealed)),
				     PG(row->expires_ms), PG(row->used_ms), PG(table->max)),
			   NULL);
	return r == STORE_ABSENT ? STORE_FULL : r;
}

int sign_in_insert(const struct sign_in_table *table, const struct sign_in *row,
		   const struct hash *link)
{
	int r;

	pg_begin(table->db);
	pg_send(table->db, "SELECT pg_advisory_xact_lock(hashtext('counterfoil.sign_in'), 0)",
		NULL);
	pg_send(table->db,
		"DELETE FROM counterfoil.sign_in"
		" WHERE expires_ms <= $1 OR credential <> '' AND used_ms <= $1 - $2",
		PG_VALUES(PG(row->used_ms), PG(table->idle_ms)));
	r = link ? use_link(table, link) : 0;
	if (r == 0)
		r = insert_row(table, row);
	if (r == 0)
		return pg_commit(table->db);
	pg_rollback(table->db);
	return r;
}

static int change_row(struct pg_connection *db, const char *sql, const struct hash *digest)
{
	pg_begin(db);
	pg_send(db, sql, PG_VALUES(PG(*digest)));
	pg_send(db, "SELECT counterfoil.confirm_reads()", NULL); /* the row may be gone already */
	return pg_commit(db);
}

int sign_in_delete(const struct sign_in_table *table, const struct hash *digest)
{
	return change_row(table->db, "DELETE FROM counterfoil.sign_in WHERE digest = $1", digest);
}

int sign_in_touch(const struct sign_in_table *table, const struct hash *digest)
{
	return change_row(table->db,
			  "UPDATE counterfoil.sign_in SET used_ms = counterfoil.clock_ms()"
			  " WHERE digest = $1",
			  digest);
}

int sign_in_load(const struct sign_in_table *table, struct sign_in *out_rows)
{
	int count = pg_query(table->db,
			     "SELECT " COLUMNS " FROM counterfoil.sign_in"
			     " WHERE credential <> '' LIMIT $1",
			     PG_VALUES(PG(table->max)));
	int valid = 0;

	for (int i = 0; i < count; i++)
		valid += read_row(table, i, &out_rows[valid]);
	return count < 0 ? count : valid;
}
