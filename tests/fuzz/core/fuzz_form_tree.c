/*
 * Fuzz the form reader: an accepted form is a valid JSON tree in which every parameter is exactly
 * one value, so none is dropped or overwritten.
 */
#include "base/err.h"
#include "core/fingerprint/form_tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 16, CEILING = 1 << 26 };

/* An empty array or object stands for one parameter with an empty value. */
static size_t count_values(const struct json_value *value)
{
	size_t count = 0;

	for (size_t i = 0; value->type == JSON_ARRAY && i < value->array.count; i++)
		count += count_values(value->array.items[i]);
	for (size_t i = 0; value->type == JSON_OBJECT && i < value->object.count; i++)
		count += count_values(value->object.members[i].value);
	return count ? count : 1;
}

static void check_tree(struct str body, const struct json_value *tree, struct arena *mem)
{
	struct json_value *again;
	struct json_error error;
	struct str text;
	size_t count = 0;

	while (str_split(&body, '&', &text))
		count += text.len > 0;
	require(count ? count_values(tree) == count : tree->object.count == 0);
	require(json_canonical_str(tree, mem, &text) == 0);
	require(json_read(text, &json_limits_default, mem, &again, &error) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct action_field item = {.type = FIELD_INTEGER};
	struct action_field fields[] = {
		{.name = STR("l"), .type = FIELD_ARRAY, .fields = &item, .field_count = 1},
		{.name = STR("n"), .type = FIELD_DECIMAL, .is_nullable = true},
		{.name = STR("b"), .type = FIELD_BOOLEAN},
		{.name = STR("o"), .type = FIELD_OBJECT},
	};
	const struct action action = {.fields = fields,
				      .field_count = sizeof(fields) / sizeof(fields[0]),
				      .keeps_unknown = true};
	struct str body = str_of((const char *)bytes, size);
	struct fingerprint_error error = {""};
	struct json_value *tree;
	struct arena mem;
	int r;

	if (size > INPUT_MAX)
		return 0;
	arena_init(&mem, CEILING);
	r = form_tree(&action, body, STR(""), &mem, &tree, &error);
	require(r == 0 || (r > 0 && error.detail[0]));
	if (r == 0)
		check_tree(body, tree, &mem);
	arena_fini(&mem);
	return 0;
}
