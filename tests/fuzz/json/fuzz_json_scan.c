/*
 * Fuzz the JSON scanner: its state does not depend on where pieces end, and it agrees with the
 * parser about the extent of every value.
 */
#include "base/err.h"
#include "json/scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 13, CEILING = 1 << 24 };

static void check_pieces(struct str text, size_t step)
{
	struct json_scanner pieces = {0}, bytewise = {0};

	while (text.len) {
		size_t len = json_scan(&pieces, str_of(text.at, text.len < step ? text.len : step));

		require(len > 0 && len <= text.len && len <= step);
		for (size_t i = 0; i < len; i++)
			require(json_scan(&bytewise, str_of(text.at + i, 1)) == 1);
		require(pieces.depth == bytewise.depth);
		require(pieces.is_in_string == bytewise.is_in_string);
		require(pieces.is_escaped == bytewise.is_escaped);
		text = str_from_index(text, len);
	}
}

static void check_value(struct str text, const struct json_value *value)
{
	struct str source = json_source_of(text, value);
	struct json_value *again;
	struct json_error error;
	struct arena mem;

	arena_init(&mem, CEILING);
	require(json_read(source, &json_limits_default, &mem, &again, &error) == 0);
	require(again->type == value->type && !json_is_space(source.at[source.len - 1]));
	require(value->type == JSON_ARRAY || value->type == JSON_OBJECT ||
		json_is_same_scalar(value, again));
	arena_fini(&mem);
	for (size_t i = 0; value->type == JSON_ARRAY && i < value->array.count; i++)
		check_value(text, value->array.items[i]);
	for (size_t i = 0; value->type == JSON_OBJECT && i < value->object.count; i++)
		check_value(text, value->object.members[i].value);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size), first = json_first_value(text);
	struct json_value *root;
	struct json_error error;
	struct arena mem;

	if (!size || size > INPUT_MAX)
		return 0;
	require(first.len <= size);
	require(text.at[0] != '"' || json_first_string(text).len <= first.len);
	check_pieces(text, size);
	check_pieces(text, 2 + size % 7);
	arena_init(&mem, CEILING);
	if (json_read(text, &json_limits_default, &mem, &root, &error) == 0)
		check_value(text, root);
	arena_fini(&mem);
	return 0;
}
