/* Tool calls as paths and queries (see tool_call.h). The configuration bounds the recursion. */
#include "core/rules/tool_call.h"

#include "core/query.h"
#include "core/rules/response.h"
#include "core/rules/template.h"
#include "core/text.h"

enum { TEXT_MAX = 8 * 1024 * 1024 };

struct conversion {
	const struct action *action;
	const struct json_value *const *key; /* see template_values */
	struct arena *mem;
	struct buf out;
	struct json_writer json;
	struct str pairs; /* of the query, not yet used */
};

const struct json_value *tool_call_content(const struct json_value *result, struct arena *mem)
{
	const struct json_value *content = json_member(result, STR("structuredContent"));

	if (content || !result)
		return content;
	return response_json(STR(""), json_str_at(result, STR("/content/0/text")), mem, NULL);
}

struct str tool_call_path(struct str server, struct str tool, struct arena *mem)
{
	struct buf out;

	buf_init(&out, TEXT_MAX);
	buf_append_byte(&out, '/');
	text_append_encoded(&out, server);
	buf_append_byte(&out, '/');
	text_append_encoded(&out, tool);
	return text_take(&out, mem);
}

static void write_pair(struct conversion *c, struct str name, const struct json_value *value)
{
	struct str text = STR(""), literal, placeholder;

	if (value->type == JSON_STRING)
		text = value->string;
	else if (json_canonical_str(value, c->mem, &text) != 0)
		c->out.is_spoiled = true;
	text_append_encoded(&c->out, name);
	buf_append_byte(&c->out, '=');
	while (template_next(&text, &literal, &placeholder)) {
		text_append_encoded(&c->out, literal);
		if (placeholder.len)
			buf_printf(&c->out, "{%.*s}", STR_ARG(placeholder));
	}
	buf_append_byte(&c->out, '&');
}

static void write_pairs(struct conversion *c, struct str name, const struct json_value *value)
{
	if (value->type == JSON_OBJECT) {
		for (size_t i = 0; i < value->object.count; i++)
			write_pairs(c, value->object.members[i].name,
				    value->object.members[i].value);
	} else if (value->type == JSON_ARRAY) {
		for (size_t i = 0; i < value->array.count; i++)
			write_pairs(c, name, value->array.items[i]);
	} else {
		write_pair(c, name, value);
	}
}

struct str tool_call_template(const struct rule_inquiry *inquiry, struct arena *mem)
{
	struct conversion c = {.mem = mem};

	buf_init(&c.out, TEXT_MAX);
	buf_append_byte(&c.out, '/');
	text_append_encoded(&c.out, inquiry->call);
	buf_append_byte(&c.out, '?');
	write_pairs(&c, STR(""), inquiry->with);
	return text_take(&c.out, mem);
}

static bool is_typed_placeholder(const struct conversion *c, struct str text)
{
	const struct action *action = c->action;
	const struct action_field *field;
	struct str literal, name;
	size_t part;

	if (!template_next(&text, &literal, &name) || literal.len || text.len)
		return false;
	part = template_key_part(action, name);
	if (part != SIZE_MAX && c->key[part])
		return c->key[part]->type != JSON_STRING;
	if (name.at[0] == '/') {
		field = action_field_enter(action->fields, action->field_count, &name);
		while (field && name.len)
			field = action_field_enter(field->fields, field->field_count, &name);
	} else {
		field = action_field(action->fields, action->field_count, name);
	}
	return field && (field->type == FIELD_INTEGER || field->type == FIELD_DECIMAL ||
			 field->type == FIELD_MONEY || field->type == FIELD_BOOLEAN);
}

static void write_scalar(struct conversion *c, const struct json_value *value)
{
	struct json_value *parsed;
	struct query_pair pair;
	struct str text;

	if (!query_pair_next(&c->pairs, &pair) || text_unescape_all(pair.value, c->mem, &text) != 0)
		c->out.is_spoiled = true;
	else if ((value->type != JSON_STRING || is_typed_placeholder(c, value->string)) &&
		 (parsed = json_parse(text, c->mem)) && parsed->type < JSON_STRING)
		json_raw(&c->json, text);
	else
		json_string(&c->json, text);
}

static void write_value(struct conversion *c, const struct json_value *value)
{
	if (value->type == JSON_OBJECT) {
		json_open_object(&c->json);
		for (size_t i = 0; i < value->object.count; i++) {
			json_name_str(&c->json, value->object.members[i].name);
			write_value(c, value->object.members[i].value);
		}
		json_close_object(&c->json);
	} else if (value->type == JSON_ARRAY) {
		json_open_array(&c->json);
		for (size_t i = 0; i < value->array.count; i++)
			write_value(c, value->array.items[i]);
		json_close_array(&c->json);
	} else {
		write_scalar(c, value);
	}
}

struct str tool_call_arguments(const struct action *action, const struct rule_inquiry *inquiry,
			       const struct json_value *const key[RULE_PARTS_MAX],
			       struct str target, struct arena *mem)
{
	struct conversion c = {.action = action, .key = key, .mem = mem};

	c.pairs = str_from_index(target, str_find(target, '?') + 1);
	buf_init(&c.out, TEXT_MAX);
	json_writer_init(&c.json, &c.out);
	write_value(&c, inquiry->with);
	return text_take(&c.out, mem);
}
