/* Digests the declaration of a business key (see key_declaration.h). */
#include "gate/stored_v1/key_declaration.h"

#include "base/hash.h"

/* The name of its operation on a shared endpoint; or empty. */
static struct str key_declaration_operation(const struct key_declaration *it)
{
	return it->action->mutation.len ? it->action->mutation : it->action->operation;
}

/* Equal for declarations that give a request the same key. 0: it has no `by`. */
static uint64_t key_declaration_fields(const struct key_declaration *it)
{
	const struct rule_unique *unique = &it->action->unique;
	uint64_t sum = UINT64_C(1) << it->action->route.parameter_count;

	for (size_t i = 0; i < unique->count; i++) {
		struct str pointer = unique->by[i].pointer;

		if (key_declaration_operation(it).len && str_starts_with(pointer, STR("/params/")))
			pointer = str_from_index(pointer, strlen("/params"));
		if (pointer.len)
			sum += (uint64_t)hash_to_int(pointer);
		else if (!unique->by[i].header.len)
			sum -= UINT64_C(1) << unique->by[i].parameter;
	}
	return unique->count ? sum : 0;
}

int64_t key_declaration_term(const struct key_declaration *it)
{
	struct hasher hasher = hasher_of(it->action->name);

	hasher_add_part(&hasher, key_declaration_operation(it));
	hasher_add_part(&hasher, it->upstream ? upstream_first_url(it->upstream)->text : STR(""));
	hasher_add_number(&hasher, key_declaration_fields(it));
	return hasher_end_number(&hasher) | 1;
}

const struct action_field *key_declaration_field(const struct action *action, struct str pointer)
{
	const struct action_field *field =
		pointer.len ? action_field_enter(action->fields, action->field_count, &pointer)
			    : NULL;

	while (field && pointer.len)
		field = action_field_enter(field->fields, field->field_count, &pointer);
	return field;
}

static void add_field(struct hasher *hasher, const struct action *action, struct str pointer)
{
	const struct action_field *field = key_declaration_field(action, pointer);

	if (!field || !(field->default_value || field->type == FIELD_TIMESTAMP ||
			field->type == FIELD_REFERENCE || field->type == FIELD_MONEY))
		return;
	hasher_add_number(hasher, field->type);
	hasher_add_number(hasher, field->default_value != NULL);
	hasher_add_part(hasher, field->currency);
}

int64_t key_declaration_exact_term(const struct key_declaration *it)
{
	const struct rule_unique *unique = &it->action->unique;
	struct hasher hasher = hasher_of(STR("exact"));

	hasher_add_number(&hasher, (uint64_t)key_declaration_term(it));
	for (const struct rule_part *part = unique->by; part < unique->by + unique->count; part++) {
		hasher_add_part(&hasher, part->pointer);
		if (part->pointer.len)
			add_field(&hasher, it->action, part->pointer);
		else
			hasher_add_number(&hasher, part->parameter);
	}
	return hasher_end_number(&hasher) | 1;
}
