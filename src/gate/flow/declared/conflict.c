/*
 * Finds a part of the business key that a request gives with different values.
 *
 * The key's digest covers all of them, so it is a new key. But the upstream uses only one, and that
 * one may have been sent before.
 */
#include "gate/flow/declared/declared.h"

#include "base/err.h"

static int check_part(const struct request *request, const struct payload *payload,
		      const struct rule_part *part);

static const char *explain(struct str name, bool may_be_list, struct arena *mem)
{
	struct str as_list = may_be_list
				     ? arena_printf(mem, ", or write `%.*s...` in `by` for a list",
						    STR_ARG(name))
				     : STR("");

	return arena_printf(mem,
			    "The request has different values for %.*s, which is part of its "
			    "business key. Send one value%.*s.",
			    STR_ARG(name), STR_ARG(as_list))
		.at;
}

int declared_find_conflict(const struct request *request, struct declared_write *write)
{
	const struct rule_unique *unique = &request->policy.action->unique;

	for (size_t i = 0; i < unique->count; i++) {
		int r = check_part(request, &write->payload, &unique->by[i]);

		if (r < 0)
			return r;
		if (r == 0)
			continue;
		write->conflict = explain(unique->by[i].name, r == PAYLOAD_REPEATED, request->mem);
		return write->conflict ? 0 : FAIL_MEMORY;
	}
	return 0;
}

static bool has_conflicting_lines(const struct request_sender *sender, struct str name)
{
	struct str first = STR("");

	for (size_t i = 0; i < sender->header_count; i++) {
		struct str value = sender->headers[i].value;

		if (!value.len || !str_equal_nocase(sender->headers[i].name, name))
			continue;
		if (first.len && !str_equal(first, value))
			return true;
		first = value;
	}
	return false;
}

static bool is_declared_list(const struct action *action, const struct rule_part *part)
{
	struct str pointer = part->pointer;
	const struct action_field *field =
		action_field_enter(action->fields, action->field_count, &pointer);

	while (field && pointer.len)
		field = action_field_enter(field->fields, field->field_count, &pointer);
	return str_ends_with(part->name, STR("...")) || (field && field->type == FIELD_ARRAY);
}

/* Returns as payload_check_field(). */
static int check_part(const struct request *request, const struct payload *payload,
		      const struct rule_part *part)
{
	if (part->header.len)
		return has_conflicting_lines(&request->input.sender, part->header)
			       ? PAYLOAD_CONFLICT
			       : 0;
	if (!part->pointer.len)
		return 0;
	return payload_check_field(payload, part->pointer,
				   is_declared_list(request->policy.action, part), request->mem);
}
