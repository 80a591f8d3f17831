/*
 * The canonical form: one text for all the ways to write one value (RFC 8785).
 *
 * It is what a fingerprint hashes, so two rules matter more than the format: values that
 * are equal come out as the same bytes, and values that differ never do. RFC 8785 alone
 * breaks the second, because it makes a double of every number; here numbers keep all
 * their digits and only the style is its.
 *
 * The walk keeps the arrays and objects it is inside of on a stack in the arena.
 */
#include "base/err.h"
#include "json/internal.h"

#include <stdio.h>
#include <sys/param.h>

enum { LEVELS_FIRST = 16 };

/* An array or object that is being written. */
struct level {
	const struct json_value *value;
	const struct json_place *places; /* an object's members, in order */
	size_t next;			 /* the item or member to write next */
};

struct walk {
	struct arena *mem;
	struct buf *out;
	struct level *levels; /* outermost first */
	size_t depth;
	size_t capacity;
	struct level first_levels[LEVELS_FIRST];
};

static int write_value(struct walk *walk, const struct json_value *value);
static int go_on(struct walk *walk, struct level *level);

int json_canonical(const struct json_value *value, struct arena *mem, struct buf *out)
{
	struct walk walk;
	int r;

	walk.mem = mem;
	walk.out = out;
	walk.levels = walk.first_levels;
	walk.depth = 0;
	walk.capacity = LEVELS_FIRST;

	r = write_value(&walk, value);
	while (r == 0 && walk.depth > 0)
		r = go_on(&walk, &walk.levels[walk.depth - 1]);
	return r;
}

int json_canonical_str(const struct json_value *value, struct arena *mem, struct str *out_text)
{
	struct str text = str_of(NULL, 0);
	struct buf out;

	buf_init(&out, mem->ceiling);
	if (json_canonical(value, mem, &out) == 0)
		text = arena_str(mem, buf_str(&out));
	buf_fini(&out);
	if (!text.at)
		return FAIL_MEMORY;
	*out_text = text;
	return 0;
}

static int open_level(struct walk *walk, const struct json_value *value);
static int write_number(struct buf *out, const struct json_number *number);

/* A scalar whole; of an array or object the opening bracket. */
static int write_value(struct walk *walk, const struct json_value *value)
{
	switch (value->type) {
	case JSON_NULL:
		return buf_append(walk->out, "null", 4);
	case JSON_FALSE:
		return buf_append(walk->out, "false", 5);
	case JSON_TRUE:
		return buf_append(walk->out, "true", 4);
	case JSON_NUMBER:
		return write_number(walk->out, &value->number);
	case JSON_STRING:
		return json_put_string(walk->out, value->string);
	case JSON_ARRAY:
	case JSON_OBJECT:
		return open_level(walk, value);
	}
	impossible("a JSON value of no type");
}

static int open_level(struct walk *walk, const struct json_value *value)
{
	struct json_place *places = NULL;
	int r = 0;

	if (walk->depth == walk->capacity)
		walk->levels = json_grow_stack(walk->levels, sizeof(*walk->levels), &walk->capacity,
					       walk->mem);
	if (!walk->levels)
		return FAIL_MEMORY;
	if (value->type == JSON_OBJECT && value->object.count)
		r = json_order(value->object.members, value->object.count, walk->mem, &places);
	if (r != 0)
		return r;
	walk->levels[walk->depth++] = (struct level){.value = value, .places = places};
	return buf_append_byte(walk->out, value->type == JSON_OBJECT ? '{' : '[');
}

static int write_member(struct walk *walk, struct level *level);

/* The next item or member, or the closing bracket. */
static int go_on(struct walk *walk, struct level *level)
{
	bool is_object = level->value->type == JSON_OBJECT;
	size_t count = is_object ? level->value->object.count : level->value->array.count;
	int r = 0;

	if (level->next == count) {
		walk->depth--;
		return buf_append_byte(walk->out, is_object ? '}' : ']');
	}
	if (level->next > 0)
		r = buf_append_byte(walk->out, ',');
	if (r != 0)
		return r;
	return is_object ? write_member(walk, level)
			 : write_value(walk, level->value->array.items[level->next++]);
}

static int write_member(struct walk *walk, struct level *level)
{
	const struct json_member *member = level->places[level->next++].member;
	int r = json_put_string(walk->out, member->name);

	if (r == 0)
		r = buf_append_byte(walk->out, ':');
	return r ? r : write_value(walk, member->value);
}

/* Numbers: the four layouts of ECMA-262, Number::toString */

static int write_number(struct buf *out, const struct json_number *number)
{
	static const char zeros[] = "000000000000000000000";
	struct str digits = number->digits;
	bool is_scientific = number->point > 21 || number->point <= -6;
	int32_t point = is_scientific ? 1 : number->point;
	size_t places = (size_t)MAX(point, 0), whole = MIN(places, digits.len);
	char exponent[sizeof("e-2147483648")] = "";
	int exponent_len =
		is_scientific ? snprintf(exponent, sizeof(exponent), "e%+d", number->point - 1) : 0;
	const struct str pieces[] = {
		str_of("-", number->is_negative),
		whole ? str_of(digits.at, whole) : STR("0"),
		str_of(zeros, places - whole), /* 4900 */
		str_of(".", whole < digits.len),
		str_of(zeros, (size_t)MAX(-point, 0)),	/* 0.0049 */
		str_from_index(digits, whole),		/* 4.9 */
		str_of(exponent, (size_t)exponent_len), /* 4.9e+30 */
	};
	int r = 0;

	if (digits.len == 0)
		return buf_append_byte(out, '0');
	for (size_t i = 0; r == 0 && i < sizeof(pieces) / sizeof(pieces[0]); i++)
		r = pieces[i].len ? buf_append_str(out, pieces[i]) : 0;
	return r;
}
