/* Applies found.rename and found.wrap. The result never has two members of one name. */
#include "core/rules/reshape.h"

#include "core/text.h"

/* What a key of found.rename selects: a top-level field by name, or any field by pointer. */
static const struct json_value *source_of(const struct json_value *hit, struct str from)
{
	return from.at[0] == '/' ? json_at(hit, from) : json_member(hit, from);
}

/* Whether the top-level field gets another name, or another field gets its name. */
static bool is_replaced(const struct json_value *renames, const struct json_value *hit,
			struct str name)
{
	struct str rest;

	for (size_t i = 0; i < renames->object.count; i++) {
		const struct json_member *rename = &renames->object.members[i];

		if (str_equal(rename->name, name) ||
		    (text_pointer_enters(rename->name, name, &rest) && !rest.len) ||
		    (str_equal(rename->value->string, name) && source_of(hit, rename->name)))
			return true;
	}
	return false;
}

static struct json_value *object_new(size_t capacity, struct arena *mem)
{
	struct json_value *object = arena_zalloc(mem, sizeof(*object));

	if (!object)
		return NULL;
	object->type = JSON_OBJECT;
	object->object.members = arena_alloc(mem, capacity * sizeof(*object->object.members));
	return object->object.members ? object : NULL;
}

static bool add_copy(struct json_value *object, struct str name, const struct json_value *value,
		     struct arena *mem)
{
	struct json_value *copy = arena_alloc(mem, sizeof(*copy));

	if (!copy)
		return false;
	*copy = *value;
	object->object.members[object->object.count++] = (struct json_member){name, copy};
	return true;
}

const struct json_value *reshape_rename(const struct rule_inquiry *inquiry,
					const struct json_value *hit, struct arena *mem)
{
	const struct json_value *renames = inquiry->found_rename;
	struct json_value *renamed;

	if (!renames || !renames->object.count || hit->type != JSON_OBJECT)
		return hit;
	renamed = object_new(hit->object.count + renames->object.count, mem);
	if (!renamed)
		return NULL;
	for (size_t i = 0; i < hit->object.count; i++) {
		if (!is_replaced(renames, hit, hit->object.members[i].name))
			renamed->object.members[renamed->object.count++] = hit->object.members[i];
	}
	for (size_t i = 0; i < renames->object.count; i++) {
		const struct json_member *rename = &renames->object.members[i];
		const struct json_value *value = source_of(hit, rename->name);

		if (value && !add_copy(renamed, rename->value->string, value, mem))
			return NULL;
	}
	return renamed;
}

const struct json_value *reshape_hit(const struct rule_inquiry *inquiry,
				     const struct json_value *hit, struct arena *mem)
{
	struct json_value *envelope;

	hit = reshape_rename(inquiry, hit, mem);
	if (!hit || !inquiry->found_wrap.len)
		return hit;
	envelope = object_new(1, mem);
	return envelope && add_copy(envelope, inquiry->found_wrap, hit, mem) ? envelope : NULL;
}
