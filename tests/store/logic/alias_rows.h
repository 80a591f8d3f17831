/* Reads and writes the alias table of a closed SQLite store. */
#ifndef TESTS_STORE_ALIAS_ROWS_H
#define TESTS_STORE_ALIAS_ROWS_H

#include "logged.h"

#include "store/logic/keys/alias.h"

#include <inttypes.h>
#include <stdio.h>

#define NOW_MS	    INT64_C(1700000000000)
#define OP	    (NOW_MS << 16) /* the first operation's key; the next is OP + 2 */
#define COUNT(rows) ((int)(sizeof(rows) / sizeof((rows)[0])))

struct row {
	const char *kind, *name_prefix;
	int64_t op, delivered_ms, scope, connection;
};

static inline void assert_stored(const struct row *row)
{
	char sql[320];

	snprintf(sql, sizeof(sql),
		 "SELECT count(*) FROM alias WHERE hex(hash) LIKE '%s%%' AND op = %" PRId64
		 " AND delivered_ms = %" PRId64 " AND scope = %" PRId64
		 " AND connection = %" PRId64,
		 row->name_prefix, row->op, row->delivered_ms, row->scope, row->connection);
	if (number_of(sql) != 1)
		fail_msg("the alias \"%s\" is missing or differs", row->kind);
}

static inline void assert_table(const struct row *rows, int count)
{
	world_close(&world);
	for (int i = 0; i < count; i++)
		assert_stored(&rows[i]);
	assert_int_equal(number_of("SELECT count(*) FROM alias"), count);
}

/* As version 1 marked two identical writes. */
static inline void store_duplicate(struct duplicate_link link)
{
	const struct hash name = alias_duplicate(link.op, &link).name;
	char hex[2 * HASH_SIZE + 1] = "", sql[400];

	hex_write(name.bytes, HASH_SIZE, hex);
	snprintf(sql, sizeof(sql),
		 "INSERT INTO alias (hash, op, delivered_ms, scope, connection)"
		 " VALUES (x'%s', %" PRId64 ", 1, %" PRId64 ", %" PRId64 ");"
		 "INSERT INTO term (op, hash) VALUES (%" PRId64 ", %d)",
		 hex, link.op, link.earlier, link.later, link.op, STORE_TERM_DUPLICATE);
	execute(sql);
}

#endif
