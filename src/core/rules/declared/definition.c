/* Writes, reads and compares key definitions. The text is one flat JSON array. */
#include "core/rules/declared/definition.h"

#include "base/hash.h"
#include "core/text.h"

enum { TEXT_MAX = 65536, FIELDS_TEXT_MAX = 16 * 1024 * 1024 };

/* The numbers are stored. */
enum { PER_TASK = 1, PER_CONTENT = 2 };

static void write_field(struct json_writer *json, const struct action_field *field,
			struct arena *mem)
{
	struct str fallback = STR("");

	if (field->default_value && json_canonical_str(field->default_value, mem, &fallback) != 0)
		json->out->is_spoiled = true;
	json_string(json, field->name);
	json_integer(json, field->type);
	json_string(json, fallback);
	json_integer(json, field->is_server_assigned);
	json_integer(json, field->is_major);
	json_string(json, field->currency_field);
	json_string(json, field->currency);
	json_integer(json, (int64_t)field->currency_digits.count);
	for (size_t i = 0; i < field->currency_digits.count; i++) {
		json_string(json, field->currency_digits.overrides[i].code);
		json_integer(json, field->currency_digits.overrides[i].digits);
	}
	json_integer(json, (int64_t)field->field_count);
	for (size_t i = 0; i < field->field_count; i++)
		write_field(json, &field->fields[i], mem);
}

static bool shapes_key(const struct key_definition *it, const struct action_field *field)
{
	for (size_t i = 0; i < it->unique.count; i++) {
		struct str pointer = it->unique.by[i].pointer;
		const struct action_field *top =
			pointer.len ? action_field_enter(it->body.fields, it->body.field_count,
							 &pointer)
				    : NULL;

		if (top && (top == field || str_equal(top->currency_field, field->name)))
			return true;
	}
	return false;
}

static void write_key(struct json_writer *json, const struct key_definition *it, struct arena *mem)
{
	int64_t field_count = 0;

	json_integer(json, it->unique.is_global);
	json_integer(json, it->unique.is_global ? 0 : it->accounts);
	json_integer(json, it->unique.is_per_content ? PER_CONTENT : it->unique.is_per_task);
	json_integer(json, (int64_t)it->unique.without);
	json_integer(json, (int64_t)it->unique.count);
	for (size_t i = 0; i < it->unique.count; i++) {
		const struct rule_part *part = &it->unique.by[i];

		json_string(json, part->name);
		json_string(json, part->pointer);
		json_string(json, part->header);
		json_integer(json,
			     part->pointer.len || part->header.len ? 0 : (int64_t)part->parameter);
		json_integer(json, part->ignores_case);
	}
	json_integer(json, (int64_t)it->tenant_header_count);
	for (size_t i = 0; i < it->tenant_header_count; i++)
		json_string(json, it->tenant_headers[i]);
	for (size_t i = 0; i < it->body.field_count; i++)
		field_count += shapes_key(it, &it->body.fields[i]);
	json_integer(json, field_count);
	for (size_t i = 0; i < it->body.field_count; i++) {
		if (shapes_key(it, &it->body.fields[i]))
			write_field(json, &it->body.fields[i], mem);
	}
}

/* All fields shape the content. They can be many, so only their digest is stored. */
static void write_content(struct json_writer *json, struct key_definition *it, struct arena *mem)
{
	struct json_writer fields;
	struct buf text;

	buf_init(&text, FIELDS_TEXT_MAX);
	json_writer_init(&fields, &text);
	json_open_array(&fields);
	write_field(&fields, &it->body, mem);
	if (it->body.field_count)
		it->types = (uint32_t)hash_to_int(buf_str(&text));
	json->out->is_spoiled |= text.is_spoiled;
	buf_fini(&text);
	json_integer(json, it->types);
	json_string(json, it->token_pointer);
	json_integer(json, (int64_t)it->may_differ_count);
	for (size_t i = 0; i < it->may_differ_count; i++)
		json_string(json, it->may_differ[i]);
}

struct str key_definition_write(struct key_definition *definition, struct arena *mem)
{
	const struct key_definition *it = definition;
	const struct str texts[] = {it->name,	it->realm,     it->server,	 it->base_path,
				    it->method, it->operation, it->route.pattern};
	struct json_writer json;
	struct str text;
	struct buf out;

	buf_init(&out, TEXT_MAX);
	json_writer_init(&json, &out);
	json_open_array(&json);
	json_integer(&json, it->format);
	if (it->format == KEY_FORMAT_NAMED)
		json_integer(&json, it->has_assumed_parts);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		json_string(&json, texts[i]);
	json_integer(&json, (int64_t)it->route.base_count);
	for (size_t i = 0; i < it->route.base_count; i++)
		json_string(&json, it->route.bases[i].pattern);
	write_key(&json, it, mem);
	if (it->unique.is_per_content)
		write_content(&json, definition, mem);
	json_close_array(&json);
	text = text_take(&out, mem);
	definition->id = hash_to_int(text) | 1;
	return text;
}

/* It keeps its first error, and returns zeros after it. */
struct reader {
	struct json_value **items;
	size_t left, depth;
	struct arena *mem;
	bool has_failed;
};

static const struct json_value *next(struct reader *from, enum json_type type)
{
	from->has_failed |= !from->left || (*from->items)->type != type;
	if (from->has_failed)
		return NULL;
	from->left--;
	return *from->items++;
}

static struct str read_text(struct reader *from)
{
	const struct json_value *value = next(from, JSON_STRING);

	return value ? value->string : STR("");
}

static size_t read_number(struct reader *from, size_t max)
{
	const struct json_value *value = next(from, JSON_NUMBER);
	int64_t number = 0;

	from->has_failed |=
		!value || !json_number_to_i64(&value->number, &number) || (uint64_t)number > max;
	return from->has_failed ? 0 : (size_t)number;
}

/* Room for the items of a list; NULL if there are none. */
static void *read_list(struct reader *from, size_t item_size, size_t *out_count)
{
	size_t count = read_number(from, from->left);
	void *items = count ? arena_zalloc(from->mem, count * item_size) : NULL;

	from->has_failed |= count && !items;
	*out_count = items ? count : 0;
	return items;
}

static struct json_value *read_json(struct reader *from, struct str text)
{
	struct json_value *value = NULL;
	struct json_error unused;

	if (text.len && json_read(text, &json_limits_default, from->mem, &value, &unused) != 0)
		from->has_failed = true;
	return value;
}

static void read_route(struct reader *from, struct route *out)
{
	struct str pattern = read_text(from);
	const char *unused;

	if (!from->has_failed)
		from->has_failed = route_read(pattern, from->mem, out, &unused) != 0;
}

static void read_fields(struct reader *from, struct action_field *parent)
{
	from->has_failed |= ++from->depth > json_limits_default.depth;
	parent->keeps_unknown = parent->is_nullable = true;
	parent->fields = read_list(from, sizeof(*parent), &parent->field_count);
	for (size_t i = 0; i < parent->field_count; i++) {
		struct action_field *field = &parent->fields[i];
		struct currency_digits *digits = &field->currency_digits;

		field->name = read_text(from);
		field->type = (enum field_type)read_number(from, FIELD_ANY);
		field->default_value = read_json(from, read_text(from));
		field->is_server_assigned = read_number(from, 1);
		field->is_major = read_number(from, 1);
		field->currency_field = read_text(from);
		field->currency = read_text(from);
		digits->overrides = read_list(from, sizeof(*digits->overrides), &digits->count);
		for (size_t n = 0; n < digits->count; n++) {
			digits->overrides[n].code = read_text(from);
			digits->overrides[n].digits = (int)read_number(from, INT8_MAX);
		}
		read_fields(from, field);
	}
	from->depth--;
}

static void read_key(struct reader *from, struct key_definition *it)
{
	size_t per;

	it->unique.is_global = read_number(from, 1);
	it->accounts = (int)read_number(from, INT32_MAX);
	per = read_number(from, PER_CONTENT);
	it->unique.is_per_task = per == PER_TASK;
	it->unique.is_per_content = per == PER_CONTENT;
	it->unique.without = read_number(from, UINT32_MAX);
	it->unique.by = read_list(from, sizeof(*it->unique.by), &it->unique.count);
	from->has_failed |= it->unique.count > RULE_PARTS_MAX;
	for (size_t i = 0; i < it->unique.count; i++) {
		struct rule_part *part = &it->unique.by[i];

		part->name = read_text(from);
		part->pointer = read_text(from);
		part->header = read_text(from);
		part->parameter = read_number(from, ROUTE_SEGMENTS_MAX);
		part->ignores_case = read_number(from, 1);
		if (part->pointer.len)
			from->has_failed |= part->pointer.at[0] != '/';
		else if (!part->header.len)
			from->has_failed |= part->parameter >= it->route.parameter_count;
	}
	it->tenant_headers = read_list(from, sizeof(struct str), &it->tenant_header_count);
	for (size_t i = 0; i < it->tenant_header_count; i++)
		it->tenant_headers[i] = read_text(from);
	read_fields(from, &it->body);
	if (per != PER_CONTENT)
		return;
	it->types = (uint32_t)read_number(from, UINT32_MAX);
	it->token_pointer = read_text(from);
	it->may_differ = read_list(from, sizeof(struct str), &it->may_differ_count);
	for (size_t i = 0; i < it->may_differ_count; i++)
		it->may_differ[i] = read_text(from);
}

int key_definition_read(struct str text, struct arena *mem, struct key_definition *out)
{
	struct key_definition it = {.id = hash_to_int(text) | 1};
	struct str *texts[] = {&it.name,      &it.realm,  &it.server,
			       &it.base_path, &it.method, &it.operation};
	struct reader from = {.mem = mem};
	const struct str copy = arena_str(mem, text);
	const struct json_value *root = copy.at ? read_json(&from, copy) : NULL;
	struct route *bases;

	if (!root || root->type != JSON_ARRAY)
		return DEFINITION_MALFORMED;
	from.items = root->array.items;
	from.left = root->array.count;
	it.format = (enum key_format)read_number(&from, KEY_FORMAT_NAMED);
	it.has_assumed_parts = it.format == KEY_FORMAT_NAMED && read_number(&from, 1);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		*texts[i] = read_text(&from);
	read_route(&from, &it.route);
	it.route.bases = bases = read_list(&from, sizeof(*bases), &it.route.base_count);
	for (size_t i = 0; i < it.route.base_count; i++)
		read_route(&from, &bases[i]);
	read_key(&from, &it);
	if (from.has_failed || from.left)
		return DEFINITION_MALFORMED;
	*out = it;
	return 0;
}

bool key_definition_matches(const struct key_definition *definition, struct str path)
{
	struct str rest = str_from_index(path, definition->base_path.len);

	return str_starts_with(path, definition->base_path) &&
	       route_values(&definition->route, rest.len ? rest : STR("/"), NULL);
}

/* Routes are compared from their ends, because a base path may stand for the first segments. */
static const struct route_segment *segment_from_end(const struct route *route, size_t index)
{
	return &route->segments[route->count - 1 - index];
}

void key_definition_outline(const struct key_definition *definition, int64_t out[OUTLINE_PARTS])
{
	const struct route *route = &definition->route;

	out[0] = hash_to_int(definition->method);
	out[1] = definition->operation.len ? hash_to_int(definition->operation) : OUTLINE_ANY;
	for (size_t i = 0; i < OUTLINE_PARTS - 2; i++)
		out[i + 2] = i < route->count && !segment_from_end(route, i)->is_parameter
				     ? hash_to_int(segment_from_end(route, i)->text)
				     : OUTLINE_ANY;
}

bool key_definitions_overlap(const struct key_definition *a, const struct key_definition *b)
{
	if (!str_equal(a->method, b->method) ||
	    (a->operation.len && b->operation.len && !str_equal(a->operation, b->operation)))
		return false;
	for (size_t i = 0; i < a->route.count && i < b->route.count; i++) {
		if (!route_segment_intersects(segment_from_end(&a->route, i),
					      segment_from_end(&b->route, i)))
			return false;
	}
	return a->route.count == b->route.count || a->route.base_count || b->route.base_count ||
	       !str_equal(a->base_path, b->base_path);
}

bool key_definition_contains(const struct key_definition *outer, const struct key_definition *inner)
{
	bool contains = key_definitions_overlap(outer, inner) &&
			str_equal(outer->base_path, inner->base_path) &&
			(!outer->operation.len || inner->operation.len) &&
			outer->route.count == inner->route.count &&
			outer->route.base_count >= inner->route.base_count;

	for (size_t i = 0; contains && i < inner->route.base_count; i++)
		contains = str_equal(outer->route.bases[i].pattern, inner->route.bases[i].pattern);
	for (size_t i = 0; contains && i < inner->route.count; i++) {
		const struct route_segment *wide = &outer->route.segments[i],
					   *narrow = &inner->route.segments[i];

		contains = !narrow->is_parameter ||
			   (wide->is_parameter &&
			    (!wide->literal_length || str_equal(wide->text, narrow->text)));
	}
	return contains;
}

/* JSON-RPC's `id` and `/params/id` are one field. */
static struct str field_of(const struct key_definition *it, const struct rule_part *part)
{
	return it->operation.len && str_starts_with(part->pointer, STR("/params/"))
		       ? str_from_index(part->pointer, strlen("/params"))
		       : part->pointer;
}

static bool has_part(const struct key_definition *it, struct str field, struct str header)
{
	for (size_t i = 0; i < it->unique.count; i++) {
		if (str_equal(field_of(it, &it->unique.by[i]), field) &&
		    str_equal_nocase(it->unique.by[i].header, header))
			return true;
	}
	for (size_t i = 0; i < it->tenant_header_count; i++) {
		if (str_equal_nocase(it->tenant_headers[i], header))
			return true;
	}
	return !field.len && !header.len;
}

/* Which parameters of a segment, counted from the end, are no part of the key. */
static uint64_t left_out_of(const struct key_definition *it, size_t index)
{
	size_t first = it->route.parameter_count, count = 0;

	if (index >= it->route.count)
		return 0;
	for (size_t i = 0; i <= index; i++) {
		count = segment_from_end(&it->route, i)->parameter_count;
		first -= count;
	}
	return it->unique.without >> first & ((UINT64_C(1) << count) - 1);
}

struct str key_definition_removed_part(const struct key_definition *old,
				       const struct key_definition *now)
{
	for (size_t i = 0; i < old->unique.count; i++) {
		if (!has_part(now, field_of(old, &old->unique.by[i]), old->unique.by[i].header))
			return old->unique.by[i].name;
	}
	for (size_t i = 0; i < old->tenant_header_count; i++) {
		if (!has_part(now, STR(""), old->tenant_headers[i]))
			return old->tenant_headers[i];
	}
	for (size_t i = 0; i < now->route.count; i++) {
		if (left_out_of(now, i) & ~left_out_of(old, i))
			return segment_from_end(&now->route, i)->text;
	}
	if (old->unique.is_per_task && !now->unique.is_per_task)
		return STR("per: task");
	if (old->unique.is_per_content && old->types && old->types != now->types)
		return STR("its `fields`");
	if (!old->unique.is_global && !now->unique.is_global && old->accounts != now->accounts)
		return STR(DEFINITION_ACCOUNTS);
	return !old->unique.is_global && !old->unique.is_per_content && now->unique.is_global
		       ? STR("scope: account")
		       : STR("");
}
