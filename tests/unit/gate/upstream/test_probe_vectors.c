/* Shows that every response in tests/vectors/probes.json gets the verdict that is listed for it. */
#include "probe_case.h"

enum { TEXT_MAX = 8192 };

static void write_value(struct json_writer *writer, const struct json_value *value,
			struct arena *mem);

static void write_members(struct json_writer *writer, const struct json_value *object,
			  struct arena *mem)
{
	for (size_t i = 0; object && i < object->object.count; i++) {
		json_name_str(writer, object->object.members[i].name);
		write_value(writer, object->object.members[i].value, mem);
	}
}

/* The canonical form would sort the fields, and their order decides which one is blamed. */
static void write_value(struct json_writer *writer, const struct json_value *value,
			struct arena *mem)
{
	struct str scalar;

	if (value->type == JSON_OBJECT) {
		json_open_object(writer);
		write_members(writer, value, mem);
		json_close_object(writer);
	} else if (value->type == JSON_ARRAY) {
		json_open_array(writer);
		for (size_t i = 0; i < value->array.count; i++)
			write_value(writer, value->array.items[i], mem);
		json_close_array(writer);
	} else {
		assert_int_equal(json_canonical_str(value, mem, &scalar), 0);
		json_raw(writer, scalar);
	}
}

/* An object with the field `name` and the fields of `more`, which may replace it. */
static const char *body_of(const char *name, const struct json_value *value,
			   const struct json_value *more, struct arena *mem)
{
	struct json_writer writer;
	struct buf out;
	const char *text;

	buf_init(&out, TEXT_MAX);
	json_writer_init(&writer, &out);
	json_open_object(&writer);
	if (!json_member(more, str_from(name))) {
		json_name(&writer, name);
		write_value(&writer, value, mem);
	}
	write_members(&writer, more, mem);
	json_close_object(&writer);
	assert_false(out.is_spoiled);
	text = arena_str(mem, buf_str(&out)).at;
	buf_fini(&out);
	return text;
}

static const char *lines_of(const struct json_value *headers, struct arena *mem)
{
	struct str lines = STR("");

	for (size_t i = 0; headers && i < headers->object.count; i++) {
		const struct json_member *header = &headers->object.members[i];

		lines = arena_printf(mem, "%s%.*s: %.*s\r\n", lines.at, STR_ARG(header->name),
				     STR_ARG(header->value->string));
	}
	return lines.at;
}

static const char *text_of(const struct json_value *table, const struct json_value *row,
			   const char *name, struct arena *mem)
{
	const struct json_value *value = json_member(row, str_from(name));

	if (!value)
		value = json_member(table, str_from(name));
	return value ? arena_str(mem, value->string).at : NULL;
}

static void check_row(struct probes *probes, const struct json_value *table,
		      const struct json_value *row)
{
	const struct json_value name = {.type = JSON_STRING, .string = STR("Pump leaks")};
	const struct json_value no_hits = {.type = JSON_ARRAY};
	const struct json_value *hits = json_member(row, STR("hits"));
	struct arena *mem = &probes->mem;
	struct probe_case each = {
		.name = arena_printf(mem, "probes.json:%u: %s", row->line,
				     text_of(table, row, "name", mem))
				.at,
		.action = text_of(table, row, "action", mem),
		.request = body_of("name", &name, json_member(row, STR("sent")), mem),
		.response = text_of(table, row, "text", mem),
		.headers = lines_of(json_member(row, STR("headers")), mem),
		.verdict = text_of(table, row, "verdict", mem),
		.field = text_of(table, row, "field", mem),
		.why = text_of(table, row, "why", mem),
		.id = text_of(table, row, "id", mem),
	};

	if (!each.response)
		each.response = body_of("data", hits ? hits : &no_hits,
					json_member(row, STR("beside")), mem);
	probes_check(probes, &each);
}

static void every_response_gets_its_verdict(void **state)
{
	struct probes *probes = *state;
	const struct json_value *tables = json_member(probes->vectors, STR("tables"));

	assert_true(tables->array.count > 0);
	for (size_t i = 0; i < tables->array.count; i++) {
		const struct json_value *rows = json_member(tables->array.items[i], STR("cases"));

		for (size_t j = 0; j < rows->array.count; j++)
			check_row(probes, tables->array.items[i], rows->array.items[j]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(every_response_gets_its_verdict)};

	return cmocka_run_group_tests(tests, probes_setup, probes_teardown);
}
