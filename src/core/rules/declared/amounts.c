/* Reduces a request to its money (see amounts.h). The declared fields bound the recursion. */
#include "core/rules/declared/amounts.h"

#include "base/err.h"
#include "core/rules/declared/fields.h"

struct selection {
	struct field_source source;
	struct arena *mem;
	bool has_failed;
};

static struct json_value *select_value(struct selection *it, const struct action_field *field,
				       struct str pointer, const struct json_value *value);

int amounts_select(const struct action *action, const struct json_value *request, struct arena *mem,
		   const struct json_value **out)
{
	const struct action_field body = {.fields = action->fields,
					  .field_count = action->field_count};
	const struct action_field *params =
		action_field(body.fields, body.field_count, STR("params"));
	/* The fields of a JSON-RPC call describe its whole body, but `request` is its arguments. */
	const struct payload payload = {
		.is_rpc = params && action->operation.len && !json_member(request, params->name),
		.arguments = action->operation.len || action->mutation.len ? request : NULL};
	struct selection it = {{action, &payload}, mem};

	*out = select_value(&it, payload.is_rpc ? params : &body, STR(""), request);
	return it.has_failed ? FAIL_MEMORY : 0;
}

static void *allocate(struct selection *it, size_t size)
{
	void *memory = arena_alloc(it->mem, size);

	it->has_failed |= !memory;
	return memory;
}

static struct json_value *copy_value(struct selection *it, struct json_value value)
{
	struct json_value *copy = allocate(it, sizeof(*copy));

	if (copy)
		*copy = value;
	return copy;
}

static bool is_currency(const struct action_field *parent, struct str name)
{
	for (size_t i = 0; i < parent->field_count; i++) {
		if (str_equal(parent->fields[i].currency_field, name))
			return true;
	}
	return false;
}

static struct json_value *select_members(struct selection *it, const struct action_field *parent,
					 struct str pointer, const struct json_value *object)
{
	struct json_member *members = allocate(it, parent->field_count * sizeof(*members));
	size_t count = 0;

	for (size_t i = 0; members && i < parent->field_count; i++) {
		struct action_field field = parent->fields[i];
		const struct json_value *value = json_member(object, field.name);
		struct str below =
			arena_printf(it->mem, "%.*s/%.*s", STR_ARG(pointer), STR_ARG(field.name));

		if (is_currency(parent, field.name))
			field.type = FIELD_MONEY;
		members[count] = (struct json_member){
			field.name,
			select_value(it, &field, below, value ? value : field.default_value)};
		count += members[count].value != NULL;
	}
	return count ? copy_value(it, (struct json_value){.type = JSON_OBJECT,
							  .object = {members, count}})
		     : NULL;
}

/* An item without money becomes null, which fits any item of the hit. */
static struct json_value *select_items(struct selection *it, const struct action_field *item,
				       struct str pointer, const struct json_value *list)
{
	size_t count = list->array.count, first = 0, last = count;
	struct json_value **items = allocate(it, (count + 1) * sizeof(struct json_value *));

	for (size_t i = 0; items && i < count; i++) {
		struct json_value *value = select_value(
			it, item, arena_printf(it->mem, "%.*s/%zu", STR_ARG(pointer), i),
			list->array.items[i]);

		if (value)
			items[first++] = value;
		else /* last, so that it takes no other item's counterpart */
			items[--last] = copy_value(it, (struct json_value){.type = JSON_NULL});
	}
	return first ? copy_value(it,
				  (struct json_value){.type = JSON_ARRAY, .array = {items, count}})
		     : NULL;
}

static struct json_value *select_value(struct selection *it, const struct action_field *field,
				       struct str pointer, const struct json_value *value)
{
	it->has_failed |= !pointer.at;
	if (it->has_failed || !value || field->is_server_assigned ||
	    field_role_of(&it->source, FIELD_IN_BODY, pointer) == FIELD_MAY_DIFFER)
		return NULL;
	if (field->type == FIELD_MONEY)
		return copy_value(it, *value);
	if (field->field_count && value->type == JSON_ARRAY)
		return select_items(it, field->fields, pointer, value);
	return field->field_count && value->type == JSON_OBJECT
		       ? select_members(it, field, pointer, value)
		       : NULL;
}
