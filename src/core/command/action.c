/* What can be asked of a declared action and its fields. */
#include "core/command/action.h"

#include "base/err.h"
#include "core/text.h"

static const char *const names[FIELD_TYPE_COUNT] = {
	[FIELD_STRING] = "string",	 [FIELD_INTEGER] = "integer",
	[FIELD_DECIMAL] = "decimal",	 [FIELD_BOOLEAN] = "boolean",
	[FIELD_MONEY] = "money",	 [FIELD_REFERENCE] = "reference",
	[FIELD_TIMESTAMP] = "timestamp", [FIELD_OBJECT] = "object",
	[FIELD_ARRAY] = "array",	 [FIELD_ANY] = "any",
};

const char *field_type_name(enum field_type type)
{
	require(type < FIELD_TYPE_COUNT);
	return names[type];
}

const struct action_field *action_field(const struct action_field *fields, size_t count,
					struct str name)
{
	for (size_t i = 0; i < count; i++) {
		if (str_equal(fields[i].name, name))
			return &fields[i];
	}
	return NULL;
}

const struct action_field *action_field_enter(const struct action_field *fields, size_t count,
					      struct str *pointer)
{
	size_t step = 1 + str_find(str_from_index(*pointer, 1), '/');
	struct str first = str_of(pointer->at, step), rest;
	bool are_items = count == 1 && fields[0].name.len == 0;

	*pointer = str_from_index(*pointer, step);
	if (are_items)
		return &fields[0];
	for (size_t i = 0; i < count; i++) {
		if (text_pointer_enters(first, fields[i].name, &rest))
			return &fields[i];
	}
	return NULL;
}

bool action_is_named_like_method(struct str name)
{
	return str_span(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_") == name.len;
}

const struct action_field *action_summary_field(const struct action *action, struct str name)
{
	const struct action_field *field = action_field(action->fields, action->field_count, name);

	if (field || !str_starts_with(name, STR("/")))
		return field;
	field = action_field_enter(action->fields, action->field_count, &name);
	while (field && name.len && !field->is_secret) {
		const struct action_field *inner =
			action_field_enter(field->fields, field->field_count, &name);

		if (!inner)
			break;
		field = inner;
	}
	return field;
}

bool action_may_resend(const struct action *action)
{
	return action->is_natural || action->downstream_key.header.len ||
	       action->downstream_key.field.len;
}

bool action_keeps_request(const struct action *action)
{
	return action->is_outbox || action->approval.is_declared ||
	       (action->lock.count && action->lock.is_queue) || action->probe.get.len ||
	       action->job.is_declared || action_may_resend(action);
}

bool action_has_deciding_probe(const struct action *action)
{
	return action && action->probe.get.len &&
	       (action->marker.at.len || !action->probe.scan.is_declared);
}

bool action_can_prove_absence(const struct action *action)
{
	static const uint64_t none[STATUS_WORDS];
	const struct rule_inquiry *probe = &action->probe;

	return probe->scan.is_declared ? probe->scan.is_consistent && action->marker.at.len
				       : memcmp(probe->absent, none, sizeof(none)) != 0;
}

bool action_key_has_field(const struct action *action, struct str field)
{
	for (size_t i = 0; i < action->unique.count; i++) {
		struct str part = action->unique.by[i].pointer;

		if (part.len && str_starts_with(field, part) &&
		    (field.len == part.len || field.at[part.len] == '/'))
			return true;
	}
	return false;
}
