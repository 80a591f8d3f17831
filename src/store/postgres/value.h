/*
 * C values in PostgreSQL's binary format.
 *
 * Integers, enums and bools are sent as bigint, and read from any integer or boolean column.
 * Strings and hashes are sent as bytea, since they may hold any byte, and read from bytea or text.
 * NULL reads as zero or empty.
 */
#ifndef STORE_POSTGRES_VALUE_H
#define STORE_POSTGRES_VALUE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/hash.h"

#include <libpq-fe.h>

enum pg_type {
	PG_END,
	PG_INT64,
	PG_UINT32,
	PG_INT,
	PG_BOOL,
	PG_ID_HALF, /* eight big-endian bytes of an operation id, as bigint */
	PG_BYTES,
	PG_HASH,
	PG_NAME, /* a struct token_hash */
	PG_CURRENCY,
	PG_TEXT,  /* a struct str that is sent as text */
	PG_ARRAY, /* a struct pg_array; parameters only */
};

struct pg_value {
	enum pg_type type;
	void *at;
};

/* A bigint[] or bytea[] parameter. */
struct pg_array {
	enum pg_type type;
	uint32_t count;
	struct buf bytes;
};

/* clang-format off */
#define PG_TYPE(x) _Generic((x), int64_t: PG_INT64, uint64_t: PG_INT64, uint32_t: PG_UINT32, \
	int: PG_INT, bool: PG_BOOL, struct str: PG_BYTES, struct hash: PG_HASH, \
	struct pg_array: PG_ARRAY)
#define PG(lvalue)     {PG_TYPE(lvalue), (void *)&(lvalue)}
#define PG_NUM(value)  {PG_INT64, &(int64_t){(int64_t)(value)}}
#define PG_STR(value)  {PG_BYTES, (struct str[]){value}}
#define PG_C_TEXT(text) {PG_TEXT, (struct str[]){str_from(text)}}
#define PG_ID(lvalue) \
	{PG_ID_HALF, (void *)(lvalue).bytes}, {PG_ID_HALF, (void *)((lvalue).bytes + 8)}
#define PG_VALUES(...) ((const struct pg_value[]){__VA_ARGS__, {PG_END, NULL}})
/* clang-format on */

Oid pg_oid(struct pg_value value);
/* The wire form, which may point into `scratch`. {NULL, 0}: an array ran out of memory. */
struct str pg_encode(struct pg_value value, uint64_t *scratch);
/*
 * Strings are copied into `mem`, or point into `rows` if it is NULL. 0, FAIL_MEMORY, or FAIL_STORE
 * if the result lacks the row or column.
 */
[[nodiscard]] int pg_decode(const PGresult *rows, int row, int column, struct arena *mem,
			    struct pg_value out);
[[nodiscard]] int pg_read(const PGresult *rows, int row, struct arena *mem,
			  const struct pg_value *columns);
/* Assign a value of the same type. Strings and the result are as for pg_decode(). */
[[nodiscard]] int pg_copy(struct pg_value to, const void *from, struct arena *mem);

/* Empty a zeroed or used array. Free it with buf_fini(&array->bytes). */
void pg_array_reset(struct pg_array *array, enum pg_type type);
void pg_array_add(struct pg_array *array, const void *element);

#endif
