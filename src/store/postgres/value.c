/* C values in PostgreSQL's binary format (see value.h). */
#include "store/postgres/value.h"

#include "base/err.h"

#include <endian.h>

enum { OID_BYTEA = 17, OID_INT8 = 20, OID_TEXT = 25, OID_BYTEAS = 1001, OID_INT8S = 1016 };
enum { CURRENCY_SIZE = 3, ARRAY_HEADER_SIZE = 20 };

static const size_t fixed_sizes[] = {
	[PG_ID_HALF] = 8, [PG_HASH] = HASH_SIZE, [PG_NAME] = 16, [PG_CURRENCY] = CURRENCY_SIZE};

static bool is_integer(enum pg_type type)
{
	return type <= PG_ID_HALF;
}

Oid pg_oid(struct pg_value value)
{
	if (value.type == PG_ARRAY)
		return is_integer(((struct pg_array *)value.at)->type) ? OID_INT8S : OID_BYTEAS;
	if (value.type == PG_TEXT)
		return OID_TEXT;
	return is_integer(value.type) ? OID_INT8 : OID_BYTEA;
}

static struct str encode_integer(int64_t number, uint64_t *scratch)
{
	*scratch = htobe64((uint64_t)number);
	return str_of((const char *)scratch, sizeof(*scratch));
}

static struct str encode_array(struct pg_array *array)
{
	/* Dimensions, null flag, element type, length, lower bound. */
	const uint32_t header[] = {htobe32(1), 0,
				   htobe32(is_integer(array->type) ? OID_INT8 : OID_BYTEA),
				   htobe32(array->count), htobe32(1)};

	if (array->bytes.is_spoiled)
		return str_of(NULL, 0);
	memcpy(array->bytes.at, header, sizeof(header));
	return buf_str(&array->bytes);
}

struct str pg_encode(struct pg_value value, uint64_t *scratch)
{
	switch (value.type) {
	case PG_INT64:
		return encode_integer(*(int64_t *)value.at, scratch);
	case PG_UINT32:
		return encode_integer(*(uint32_t *)value.at, scratch);
	case PG_INT:
		return encode_integer(*(int *)value.at, scratch);
	case PG_BOOL:
		return encode_integer(*(bool *)value.at, scratch);
	case PG_BYTES:
	case PG_TEXT:
		return ((struct str *)value.at)->len ? *(struct str *)value.at : STR("");
	case PG_ID_HALF:
	case PG_HASH:
	case PG_NAME:
		return str_of(value.at, fixed_sizes[value.type]);
	case PG_CURRENCY:
		return str_of(value.at, strnlen(value.at, CURRENCY_SIZE));
	case PG_ARRAY:
		return encode_array(value.at);
	default:
		impossible("a parameter has a type");
	}
}

static int64_t decode_integer(struct str bytes)
{
	uint64_t number = bytes.len && (uint8_t)bytes.at[0] > INT8_MAX ? UINT64_MAX : 0;

	for (size_t i = 0; i < bytes.len; i++)
		number = number << 8 | (uint8_t)bytes.at[i];
	return (int64_t)number;
}

static int decode(struct str bytes, struct arena *mem, struct pg_value out)
{
	switch (out.type) {
	case PG_INT64:
		*(int64_t *)out.at = decode_integer(bytes);
		return 0;
	case PG_UINT32:
	case PG_INT:
		*(uint32_t *)out.at = (uint32_t)decode_integer(bytes);
		return 0;
	case PG_BOOL:
		*(bool *)out.at = decode_integer(bytes) != 0;
		return 0;
	case PG_ID_HALF:
	case PG_HASH:
	case PG_NAME:
	case PG_CURRENCY:
		if (bytes.len == fixed_sizes[out.type])
			memmove(out.at, bytes.at, bytes.len);
		else
			memset(out.at, 0, fixed_sizes[out.type]);
		if (out.type == PG_CURRENCY)
			((char *)out.at)[CURRENCY_SIZE] = '\0';
		return 0;
	case PG_BYTES:
	case PG_TEXT:
		if (!bytes.len)
			bytes = STR("");
		else if (mem)
			bytes = arena_str(mem, bytes);
		*(struct str *)out.at = bytes;
		return bytes.at ? 0 : FAIL_MEMORY;
	default:
		impossible("a column has a scalar type");
	}
}

int pg_decode(const PGresult *rows, int row, int column, struct arena *mem, struct pg_value out)
{
	struct str bytes;

	if (row >= PQntuples(rows) || column >= PQnfields(rows))
		return fail(FAIL_STORE); /* libpq would report it as NULL, which reads as zero */
	bytes = str_of(PQgetvalue(rows, row, column), (size_t)PQgetlength(rows, row, column));
	return decode(bytes, mem, out);
}

int pg_copy(struct pg_value to, const void *from, struct arena *mem)
{
	uint64_t scratch;

	return decode(pg_encode((struct pg_value){to.type, (void *)from}, &scratch), mem, to);
}

int pg_read(const PGresult *rows, int row, struct arena *mem, const struct pg_value *columns)
{
	int r = 0;

	for (int i = 0; r == 0 && columns[i].type != PG_END; i++)
		r = pg_decode(rows, row, i, mem, columns[i]);
	return r;
}

void pg_array_reset(struct pg_array *array, enum pg_type type)
{
	static const char header[ARRAY_HEADER_SIZE];

	if (!array->bytes.max)
		buf_init(&array->bytes, INT32_MAX);
	buf_clear(&array->bytes);
	buf_append(&array->bytes, header, sizeof(header));
	array->type = type;
	array->count = 0;
}

void pg_array_add(struct pg_array *array, const void *element)
{
	uint64_t scratch;
	struct str bytes = pg_encode((struct pg_value){array->type, (void *)element}, &scratch);
	uint32_t length = htobe32((uint32_t)bytes.len);

	buf_append(&array->bytes, &length, sizeof(length));
	buf_append_str(&array->bytes, bytes);
	array->count++;
}
