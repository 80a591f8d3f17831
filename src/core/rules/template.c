/*
 * Filling texts with {names}.
 *
 * What goes in is a client's, and the text is a question to the service: it must stay the question
 * that was configured. So each value is percent-encoded down to the unreserved characters (braces
 * too: nothing that is filled in is filled again), an empty one fills nothing ("all payments" is
 * not "this payment"), and a path that its values bend with dot segments is not asked for.
 *
 * The reserved names come first: a field of the same name is out of a template's reach.
 */
#include "core/rules/template.h"

#include "base/err.h"
#include "core/command/money.h"
#include "core/fingerprint/fingerprint.h"
#include "core/rules/downstream_key.h"
#include "core/text.h"

enum { FINISHED_MAX = 1 << 20 };

/* One text being filled. */
struct filling {
	const struct action *action;
	struct str token;
	const struct json_value *command, *response;
	const struct json_value *const *key;
	struct str values[ROUTE_SEGMENTS_MAX]; /* of the route's parameters, as in the path */
	bool has_values;
	struct arena *mem;
	struct buf *out;
};

bool template_next(struct str *text, struct str *out_literal, struct str *out_name)
{
	size_t open = text->len;

	if (text->len == 0)
		return false;
	for (size_t i = 0; i < text->len; i++) {
		if (text->at[i] == '{')
			open = i;
		if (text->at[i] != '}')
			continue;
		if (i <= open + 1) { /* nothing is open, or nothing is in it */
			open = text->len;
			continue;
		}
		*out_literal = str_of(text->at, open);
		*out_name = str_of(text->at + open + 1, i - open - 1);
		*text = str_from_index(*text, i + 1);
		return true;
	}
	*out_literal = *text;
	*out_name = str_of(NULL, 0);
	*text = str_of(NULL, 0);
	return true;
}

static int fill(struct filling *filling, struct str text);
static bool is_straight(struct str target, struct arena *mem);

int template_fill_question(struct str text, const struct action *action,
			   const struct template_values *values, struct arena *mem,
			   struct str *out_text)
{
	int r = TEMPLATE_ABSENT;

	if (action->probe.preferred.len && text.at == action->probe.get.at)
		r = template_fill_from(action->probe.preferred, action, values, mem, out_text);
	return r == TEMPLATE_ABSENT ? template_fill_from(text, action, values, mem, out_text) : r;
}

bool template_has(struct str text, struct str name)
{
	struct str literal, placeholder;

	while (template_next(&text, &literal, &placeholder)) {
		if (name.len && str_equal(placeholder, name))
			return true;
	}
	return false;
}

size_t template_key_part(const struct action *action, struct str name)
{
	for (size_t i = 0; i < action->unique.count; i++) {
		const struct rule_part *part = &action->unique.by[i];
		struct str rest = part->pointer;

		if (!str_equal(name, part->name) && !(rest.len && str_equal(name, rest)))
			continue;
		if (part->header.len ||
		    (rest.len && !action_field_enter(action->fields, action->field_count, &rest)))
			return i;
	}
	return SIZE_MAX;
}

bool template_searches_by_key(struct str text, const struct rule_unique *unique)
{
	for (size_t i = 0; i < unique->count; i++) {
		if (!template_has(text, unique->by[i].name) &&
		    !template_has(text, unique->by[i].pointer))
			return false;
	}
	return unique->count && !template_names_operation(text);
}

bool template_is_marker_name(const struct action *action, struct str name)
{
	if (str_equal(name, STR(TEMPLATE_SINCE)) || str_equal(name, STR(TEMPLATE_SINCE_UNIX)))
		return action->marker.at.len || action->probe.scan.is_declared;
	return action->marker.at.len && str_equal(name, STR(TEMPLATE_MARKER));
}

bool template_needs_marker(const struct action *action)
{
	struct str text = action->probe.get, literal, name;

	while (template_next(&text, &literal, &name)) {
		if (template_is_marker_name(action, name))
			return true;
	}
	return action->probe.scan.is_declared;
}

bool template_names_operation(struct str text)
{
	return template_has(text, STR(TEMPLATE_DOWNSTREAM_KEY)) ||
	       template_has(text, STR(TEMPLATE_OPERATION)) ||
	       template_has(text, STR(TEMPLATE_TOKEN));
}

int template_fill_from(struct str text, const struct action *action,
		       const struct template_values *values, struct arena *mem,
		       struct str *out_text)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = TEMPLATE_FILLED_MAX};
	struct filling filling = {
		.out = &out,
		.action = action,
		.token = values->token,
		.command = values->command,
		.response = values->response,
		.key = values->key,
		.mem = mem,
	};
	struct str filled;
	int r;

	if (!buf_reserve(&out, TEMPLATE_FILLED_MAX)) /* from here on it is only ever too long */
		return FAIL_MEMORY;
	filling.has_values = route_values(&action->route, values->path, filling.values);
	buf_append_str(&out, route_base(&action->route, values->path));
	r = fill(&filling, text);
	if (r == 0)
		r = out.is_spoiled ? TEMPLATE_ABSENT : text_keep(&out, mem, &filled);
	if (r == 0 && !is_straight(filled, mem))
		r = TEMPLATE_ABSENT;
	if (r == 0)
		*out_text = filled;
	return r;
}

/* Is its path one that no server resolves into another? */
static bool is_straight(struct str target, struct arena *mem)
{
	struct str path = str_of(target.at, str_find(target, '?')), normal;
	struct fingerprint_error error;

	return path.len == 0 || path_normalise(path, mem, &normal, &error) == 0;
}

/* A segment of the path, in which some bytes are escaped and others need not be. */
static void add_segment(struct buf *out, struct str segment)
{
	while (segment.len) {
		char c = text_take_decoded(&segment);

		text_append_encoded(out, str_of(&c, 1));
	}
}

static int add_number(struct filling *filling, const struct json_value *number)
{
	struct str text;

	if (json_canonical_str(number, filling->mem, &text) != 0)
		return FAIL_MEMORY;
	text_append_encoded(filling->out, text);
	return 0;
}

static int add_value(struct filling *filling, const struct json_value *value)
{
	switch (value ? value->type : JSON_NULL) {
	case JSON_STRING:
		if (value->string.len == 0)
			return TEMPLATE_ABSENT;
		text_append_encoded(filling->out, value->string);
		return 0;
	case JSON_NUMBER:
		return add_number(filling, value);
	case JSON_TRUE:
	case JSON_FALSE:
		return buf_append_str(filling->out,
				      value->type == JSON_TRUE ? STR("true") : STR("false"));
	default:
		return TEMPLATE_ABSENT;
	}
}

/* In the field's unit, because the upstream searches by the amount that it was sent. */
static int add_money(struct filling *filling, const struct action_field *field,
		     const struct json_value *money)
{
	const struct json_value *amount = json_member(money, STR("minor_units"));
	const struct json_value *currency = json_member(money, STR("currency"));
	char text[MONEY_TEXT];
	int64_t minor_units;

	if (!field->is_major)
		return add_value(filling, amount);
	if (!currency || currency->type != JSON_STRING || !amount || amount->type != JSON_NUMBER ||
	    !json_number_to_i64(&amount->number, &minor_units))
		return TEMPLATE_ABSENT;
	money_format(minor_units, money_digits(&field->currency_digits, currency->string), text);
	text_append_encoded(filling->out, str_from(text));
	return 0;
}

static int add_field(struct filling *filling, const struct action_field *field)
{
	const struct json_value *value = NULL;

	if (filling->command)
		value = json_member(filling->command, field->name);
	if (value && field->type == FIELD_MONEY)
		return add_money(filling, field, value);
	return add_value(filling, value);
}

static const struct json_value *response_value(const struct filling *filling, struct str pointer)
{
	if (!filling->response || json_is_uncertain_at(filling->response, pointer))
		return NULL;
	return json_at(filling->response, pointer);
}

static int add_pointer(struct filling *filling, struct str pointer)
{
	const struct action *action = filling->action;
	const struct json_value *value = NULL;
	struct str rest = pointer;
	const struct action_field *field =
		action_field_enter(action->fields, action->field_count, &rest);

	while (field && rest.len)
		field = action_field_enter(field->fields, field->field_count, &rest);
	if (filling->command)
		value = json_at(filling->command, pointer);
	if (value && field && field->type == FIELD_MONEY)
		return add_money(filling, field, value);
	if (filling->response && (!field || !value) && json_at(filling->response, pointer))
		value = response_value(filling, pointer);
	return add_value(filling, value);
}

static int add_from_response(struct filling *filling, struct str name)
{
	struct str reference = filling->action->response.reference;
	const struct json_value *response = filling->response, *member;

	if (!response)
		return TEMPLATE_ABSENT;
	if (str_starts_with(name, STR("response/")))
		return add_value(filling,
				 response_value(filling, str_from_index(name, strlen("response"))));
	if (reference.len && str_equal(name, STR("reference")))
		return add_value(filling, response_value(filling, reference));
	member = json_member(response, name);
	return add_value(filling, member && !member->is_uncertain ? member : NULL);
}

static int add_parameter(struct filling *filling, struct str name)
{
	size_t parameter;

	if (!route_parameter(&filling->action->route, name, &parameter))
		return add_from_response(filling, name);
	if (!filling->has_values)
		return TEMPLATE_ABSENT;
	add_segment(filling->out, filling->values[parameter]);
	return 0;
}

static int add_name(struct filling *filling, struct str name)
{
	size_t part = filling->key ? template_key_part(filling->action, name) : SIZE_MAX;
	const struct action_field *field;

	if (str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY)) ||
	    str_equal(name, STR(TEMPLATE_OPERATION)) ||
	    template_is_marker_name(filling->action, name)) {
		(void)buf_append_byte(filling->out, '{');
		(void)buf_append_str(filling->out, name);
		return buf_append_byte(filling->out, '}');
	}
	if (str_equal(name, STR(TEMPLATE_TOKEN))) {
		text_append_encoded(filling->out, filling->token);
		return filling->token.len ? 0 : TEMPLATE_ABSENT;
	}
	if (part != SIZE_MAX)
		return add_value(filling, filling->key[part]);
	if (name.at[0] == '/')
		return add_pointer(filling, name);
	field = action_field(filling->action->fields, filling->action->field_count, name);
	if (!field && filling->action->tool.len && !filling->response)
		return add_value(filling, json_member(filling->command, name));
	return field ? add_field(filling, field) : add_parameter(filling, name);
}

static int fill(struct filling *filling, struct str text)
{
	struct str literal, name;
	int r = 0;

	while (r == 0 && template_next(&text, &literal, &name)) {
		(void)buf_append_str(filling->out, literal);
		if (name.len)
			r = add_name(filling, name);
	}
	return r == FAIL_LIMIT ? TEMPLATE_ABSENT : r;
}

int template_set_key(struct str key, struct arena *mem, struct str *text)
{
	struct str rest = *text, literal, name;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = FINISHED_MAX};

	if (!key.len || !template_has(rest, STR(TEMPLATE_DOWNSTREAM_KEY)))
		return 0;
	while (template_next(&rest, &literal, &name)) {
		(void)buf_append_str(&out, literal);
		if (str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY)))
			text_append_encoded(&out, key);
		else if (name.len)
			(void)buf_printf(&out, "{%.*s}", STR_ARG(name));
	}
	return text_keep(&out, mem, text);
}

static void finish_name(struct buf *out, struct str name, const struct operation_id *id)
{
	char key[DOWNSTREAM_KEY_TEXT + 1];

	if (str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY))) {
		downstream_key_write(id, key);
		(void)buf_append_str(out, str_from(key));
	} else if (str_equal(name, STR(TEMPLATE_OPERATION))) {
		(void)buf_append_str(out, str_from(FORMAT_ID(id)));
	} else {
		(void)buf_append_byte(out, '{');
		(void)buf_append_str(out, name);
		(void)buf_append_byte(out, '}');
	}
}

int template_finish(struct str text, const struct operation_id *id, struct arena *mem,
		    struct str *out_target)
{
	struct str literal, name;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = FINISHED_MAX};

	while (template_next(&text, &literal, &name)) {
		(void)buf_append_str(&out, literal);
		if (name.len)
			finish_name(&out, name, id);
	}
	return text_keep(&out, mem, out_target);
}
