/*
 * Console sessions and single-use links in the database. Rows are authenticated by the vault, so
 * access to the database alone signs nobody in. All functions block.
 */
#ifndef STORE_CLUSTER_SIGN_IN_H
#define STORE_CLUSTER_SIGN_IN_H

#include "base/hash.h"
#include "vault/vault.h"

enum { SIGN_IN_TEXT = 64 };

struct sign_in {
	struct hash digest;		   /* of the cookie or link */
	char credential[SIGN_IN_TEXT + 1]; /* empty: a link */
	char csrf[SIGN_IN_TEXT + 1];
	int64_t expires_ms, used_ms;
};

struct sign_in_table {
	struct pg_connection *db;
	struct vault *vault;
	int64_t idle_ms;
	int max, max_per_credential; /* beyond the second, the least recently used one ends */
};

/* Insert `row`, using up `link` (or NULL). 0; STORE_FULL; STORE_ABSENT: no such link; failures. */
[[nodiscard]] int sign_in_insert(const struct sign_in_table *table, const struct sign_in *row,
				 const struct hash *link);
[[nodiscard]] int sign_in_delete(const struct sign_in_table *table, const struct hash *digest);
[[nodiscard]] int sign_in_touch(const struct sign_in_table *table, const struct hash *digest);
/* Read the sessions, at most table->max. Returns their number. */
[[nodiscard]] int sign_in_load(const struct sign_in_table *table, struct sign_in *out_rows);

#endif
