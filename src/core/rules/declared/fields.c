/*
 * Walks the fields of a request (see fields.h). The digests are a stored format.
 *
 * Every byte that can change a request's meaning enters some field. What cannot be split, such as
 * XML or an object with an overlong name, is one field.
 */
#include "core/rules/declared/fields.h"

#include "base/err.h"
#include "core/fingerprint/form.h"
#include "core/graphql_lexer.h"
#include "core/name_words.h"
#include "core/query.h"
#include "core/text.h"

#include <endian.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { INDEX_SIZE = 12, SHAPE_BASE = 11 };

struct walk {
	const struct field_source *source;
	field_visitor visit;
	void *context;
	enum field_place place;
	char name[FIELD_NAME_MAX + 1];
	struct buf text;
	struct arena mem;
	bool has_failed;
};

static void walk_path(struct walk *walk);
static void walk_parameters(struct walk *walk, enum field_place place, struct str text);
static void walk_body(struct walk *walk);

const struct payload *fields_payload(const struct field_source *source)
{
	const struct payload *payload = source->payload, *relabelled = payload->relabelled;
	bool is_named = false;

	for (size_t i = 0; relabelled && i < source->action->may_differ.count; i++) {
		struct str name = str_from_index(source->action->may_differ.pointers[i], 1), unused;

		is_named |= query_find(payload->files, name, &unused) &&
			    !query_find(relabelled->files, name, &unused);
	}
	return relabelled && is_named == source->has_other_labels ? relabelled : payload;
}

int fields_visit(const struct field_source *source, field_visitor visit, void *context)
{
	struct field_source own = *source;
	struct walk walk = {.source = &own, .visit = visit, .context = context};

	own.payload = fields_payload(source);
	arena_init(&walk.mem, source->memory_max);
	buf_init(&walk.text, source->memory_max);
	walk_path(&walk);
	walk_parameters(&walk, FIELD_IN_QUERY, source->payload->query);
	walk_parameters(&walk, FIELD_IN_FILES, own.payload->files);
	walk_body(&walk);
	buf_fini(&walk.text);
	arena_fini(&walk.mem);
	return walk.has_failed ? FAIL_MEMORY : 0;
}

static uint64_t combine(const struct field_source *source, uint64_t first, uint64_t second)
{
	const uint64_t both[] = {htobe64(first), htobe64(second)};
	uint8_t digest[crypto_shorthash_BYTES];

	crypto_shorthash(digest, (const uint8_t *)both, sizeof(both), source->key);
	return bytes_to_u64(digest);
}

uint64_t field_digest(const struct field_source *source, uint64_t before, struct str text)
{
	uint8_t digest[crypto_shorthash_BYTES];

	crypto_shorthash(digest, (const uint8_t *)(text.len ? text.at : ""), text.len, source->key);
	return before ? combine(source, before, bytes_to_u64(digest)) : bytes_to_u64(digest);
}

/* Roles */

/* Is the field at or below `pattern`? */
static bool covers(struct str pattern, struct str name)
{
	struct str wanted, given;

	if (pattern.len > 1 && name.len > 1 && pattern.at[1] != '*' && pattern.at[1] != name.at[1])
		return false;
	while (str_split(&pattern, '/', &wanted)) {
		if (!str_split(&name, '/', &given) ||
		    !(str_equal(wanted, given) || str_equal(wanted, STR("*"))))
			return false;
	}
	return true;
}

/* A pointer may start at the body instead of at the arguments. */
static struct str in_arguments(const struct payload *payload, struct str pointer)
{
	struct str rest;

	if (payload->arguments &&
	    text_pointer_enters(pointer, payload->is_rpc ? STR("params") : STR("variables"), &rest))
		return rest;
	return pointer;
}

enum field_role field_role_of(const struct field_source *source, enum field_place place,
			      struct str name)
{
	const struct action *action = source->action;
	const struct payload *payload = source->payload;

	for (size_t i = 0; place <= FIELD_IN_QUERY && i < action->unique.count; i++) {
		const struct rule_part *part = &action->unique.by[i];
		struct str pointer = part->pointer;

		if (pointer.len &&
		    covers(payload->is_rpc ? in_arguments(payload, pointer) : pointer, name))
			return part->ignores_case ? FIELD_OF_FOLDED_KEY : FIELD_OF_KEY;
	}
	if ((action->token_pointer.len &&
	     str_equal(in_arguments(payload, action->token_pointer), name)) ||
	    (source->token_fields && name_is_among(str_from_index(name, 1), source->token_fields)))
		return FIELD_LEFT_OUT;
	for (size_t i = 0; i < action->may_differ.count; i++) {
		struct str pointer = action->may_differ.pointers[i];

		if (covers(pointer, name) || covers(in_arguments(payload, pointer), name))
			return FIELD_MAY_DIFFER;
	}
	return FIELD_COMPARED;
}

bool field_identifies_request(const struct field_source *source, enum field_place place,
			      struct str pointer)
{
	static const struct action none;
	struct field_source own = *source;
	enum field_role role;

	own.action = source->action ? source->action : &none;
	role = field_role_of(&own, place, in_arguments(source->payload, pointer));
	return role != FIELD_MAY_DIFFER && role != FIELD_LEFT_OUT;
}

/* Fields */

static struct str filtered(const struct walk *walk, struct str value)
{
	const struct field_source *source = walk->source;

	return source->filter && walk->place != FIELD_IN_PATH
		       ? source->filter(source->filter_context, value)
		       : value;
}

static uint64_t digest_value(const struct walk *walk, struct str name, struct str value)
{
	return field_digest(walk->source, field_digest(walk->source, 0, name),
			    filtered(walk, value));
}

static void emit(struct walk *walk, struct str name, uint64_t text, uint64_t shape)
{
	const struct request_field field = {
		.place = walk->place,
		.role = field_role_of(walk->source, walk->place, name),
		.name = name,
		.text = text,
		.exact = combine(walk->source, text, shape * SHAPE_BASE + walk->place),
	};

	walk->visit(walk->context, &field);
}

static void walk_path(struct walk *walk)
{
	const struct action *action = walk->source->action;
	struct str values[ROUTE_SEGMENTS_MAX], path = walk->source->path;

	if (!action->route.parameter_count || !route_values(&action->route, path, values))
		return;
	walk->place = FIELD_IN_PATH;
	for (size_t i = 0; i < action->route.parameter_count; i++) {
		struct request_field field = {FIELD_IN_PATH, FIELD_OF_KEY, str_of(walk->name, 1)};

		walk->name[0] = 0;
		for (const char *at = values[i].at; at + 1 < path.at + path.len; at++)
			walk->name[0] = (char)(walk->name[0] + (*at == '/'));
		for (size_t n = 0; n < action->unique.count; n++) {
			const struct rule_part *part = &action->unique.by[n];

			if (part->ignores_case &&
			    str_equal(part->name, action->route.parameters[i]))
				field.role = FIELD_LEFT_OUT;
		}
		if (action->unique.without >> i & 1)
			field.role = FIELD_LEFT_OUT;
		walk->has_failed |= text_unescape_all(values[i], &walk->mem, &values[i]) != 0;
		field.text = field.exact = digest_value(walk, field.name, values[i]);
		walk->visit(walk->context, &field);
	}
}

struct parameter {
	struct str pointer;
	struct query_pair pair;
};

/* The values of one name stay in their order. */
static int compare_parameters(const void *a, const void *b)
{
	const struct parameter *left = a, *right = b;
	int order = str_compare(left->pointer, right->pointer);

	return order ? order
		     : (left->pair.text.at > right->pair.text.at) -
			       (left->pair.text.at < right->pair.text.at);
}

static void emit_parameters(struct walk *walk, const struct parameter *sorted, size_t count)
{
	for (size_t i = 0; i < count;) {
		struct str name = sorted[i].pointer;
		uint64_t text = field_digest(walk->source, 0, name), spelling = 0;

		for (; i < count && str_equal(sorted[i].pointer, name); i++) {
			text = field_digest(walk->source, text,
					    filtered(walk, sorted[i].pair.value));
			spelling = field_digest(walk->source, spelling, sorted[i].pair.name);
		}
		emit(walk, name, text, spelling);
	}
}

static void walk_parameters(struct walk *walk, enum field_place place, struct str text)
{
	struct parameter *all;
	struct query_pair pair;
	size_t count = 0;

	walk->place = place;
	for (struct str rest = text; rest.len && query_pair_next(&rest, &pair);)
		count++;
	if (count > FORM_PAIRS_MAX)
		emit(walk, STR(""), digest_value(walk, STR(""), text), 0);
	if (!count || count > FORM_PAIRS_MAX)
		return;
	all = arena_alloc(&walk->mem, count * sizeof(*all));
	for (count = 0; all && !walk->has_failed && query_pair_next(&text, &pair);) {
		struct str pointer;

		(void)query_decode(&pair.name, true, &walk->mem);
		(void)query_decode(&pair.value, true, &walk->mem);
		pointer = payload_pointer(pair.name, &walk->mem);
		walk->has_failed |= !pointer.at;
		if (pair.text.len)
			all[count++] = (struct parameter){str_cut(pointer, FIELD_NAME_MAX), pair};
	}
	walk->has_failed |= !all;
	if (!all || walk->has_failed)
		return;
	qsort(all, count, sizeof(*all), compare_parameters);
	emit_parameters(walk, all, count);
}

/* Does it have members, and do their pointers fit even if every byte needs an escape? */
static bool can_enter(const struct walk *walk, const struct json_value *value, size_t len)
{
	if (value->type == JSON_ARRAY)
		return value->array.count && len + INDEX_SIZE <= FIELD_NAME_MAX;
	if (value->type != JSON_OBJECT ||
	    (len && walk->source->command && json_member(value, STR("minor_units")))) /* money */
		return false;
	for (size_t i = 0; i < value->object.count; i++) {
		if (len + 1 + 2 * value->object.members[i].name.len > FIELD_NAME_MAX)
			return false;
	}
	return value->object.count || !len;
}

static bool is_outside_envelope(const struct walk *walk, struct str name)
{
	return name_is_among(name, walk->source->payload->is_rpc ? "id params"
								 : "query variables operationName");
}

/* `shape` has the types around the value. FIELD_NAME_MAX bounds the recursion. */
static void walk_value(struct walk *walk, const struct json_value *value, size_t len,
		       uint64_t shape)
{
	struct str name = str_of(walk->name, len);

	shape = shape * SHAPE_BASE + value->type + 1;
	if (value->type == JSON_STRING) {
		emit(walk, name, digest_value(walk, name, value->string), shape);
	} else if (!can_enter(walk, value, len)) {
		buf_clear(&walk->text);
		walk->has_failed |= payload_write_value(value, &walk->mem, &walk->text) != 0;
		emit(walk, name, digest_value(walk, name, buf_str(&walk->text)), shape);
	} else if (value->type == JSON_ARRAY) {
		for (size_t i = 0; i < value->array.count; i++) {
			int added = snprintf(walk->name + len, INDEX_SIZE, "/%u", (unsigned)i);

			walk_value(walk, value->array.items[i], len + (size_t)added, shape);
		}
	} else {
		for (size_t i = 0; i < value->object.count; i++) {
			const struct json_member *member = &value->object.members[i];

			if (len || walk->place != FIELD_IN_ENVELOPE ||
			    !is_outside_envelope(walk, member->name))
				walk_value(walk, member->value,
					   len + text_pointer_step(member->name, walk->name + len),
					   shape);
		}
	}
}

/* A GraphQL document may use one large variable, or many small ones, thousands of times. */
struct variable {
	struct str name;
	const struct json_value *value; /* NULL once it has its digest */
	uint64_t digest;
};

struct variables {
	const struct json_value *object;
	struct variable *sorted; /* from the first use on */
};

static int compare_variables(const void *a, const void *b)
{
	return str_compare(((const struct variable *)a)->name, ((const struct variable *)b)->name);
}

static struct variable *find_variable(struct walk *walk, struct variables *all, struct str name)
{
	size_t count =
		all->object && all->object->type == JSON_OBJECT ? all->object->object.count : 0;

	if (count && !all->sorted) {
		const struct json_member *members = all->object->object.members;

		all->sorted = arena_alloc(&walk->mem, count * sizeof(*all->sorted));
		walk->has_failed |= !all->sorted;
		if (!all->sorted)
			return NULL;
		for (size_t i = 0; i < count; i++)
			all->sorted[i] = (struct variable){members[i].name, members[i].value};
		qsort(all->sorted, count, sizeof(*all->sorted), compare_variables);
	}
	return count ? bsearch(&(struct variable){name}, all->sorted, count, sizeof(*all->sorted),
			       compare_variables)
		     : NULL;
}

/* Equals field_digest() of the value's canonical form. */
static uint64_t digest_variable(struct walk *walk, uint64_t before, struct variable *variable)
{
	if (variable->value) {
		buf_clear(&walk->text);
		walk->has_failed |= json_canonical(variable->value, &walk->mem, &walk->text) != 0;
		variable->digest =
			field_digest(walk->source, 0, filtered(walk, buf_str(&walk->text)));
		variable->value = NULL;
	}
	return before ? combine(walk->source, before, variable->digest) : variable->digest;
}

/* The selection shapes the response. The mutation's own arguments are fields already. */
static void walk_selection(struct walk *walk, const struct payload *payload)
{
	struct variables variables = {json_member(payload->json, STR("variables"))};
	struct str previous = STR("");
	struct graphql_lexer lexer;
	uint64_t digest = 0;

	graphql_lexer_init(&lexer, json_member_str(payload->json, "query"));
	while (lexer.token > GRAPHQL_INVALID) {
		struct variable *variable = str_equal(previous, STR("$"))
						    ? find_variable(walk, &variables, lexer.text)
						    : NULL;
		bool is_skipped = lexer.text.at == payload->graphql_lists[0] ||
				  lexer.text.at == payload->graphql_lists[1];

		previous = lexer.text;
		if (is_skipped && graphql_is_at(&lexer, "(")) {
			walk->has_failed |= !graphql_skip(&lexer, GRAPHQL_STRINGS_ANYWHERE);
			continue;
		}
		digest = variable ? digest_variable(walk, digest, variable)
				  : field_digest(walk->source, digest, filtered(walk, lexer.text));
		graphql_lexer_next(&lexer);
	}
	emit(walk, STR("/query"), field_digest(walk->source, digest, lexer.rest), 0);
}

static void walk_body(struct walk *walk)
{
	const struct payload *payload = walk->source->payload;
	const struct json_value *command = walk->source->command, *fields = payload->arguments;

	if (payload->json && (fields || payload->is_rpc)) {
		walk->place = FIELD_IN_ENVELOPE;
		walk_value(walk, payload->json, 0, 0);
		if (!payload->is_rpc)
			walk_selection(walk, payload);
		else
			fields = json_member(command ? command : payload->json, STR("params"));
		if (command && walk->source->action->mutation.len)
			fields = command;
	} else {
		fields = command ? command : payload->json;
	}
	walk->place = FIELD_IN_BODY;
	if (fields)
		walk_value(walk, fields, 0, 0);
	else if (payload->is_form)
		walk_parameters(walk, FIELD_IN_BODY, payload->body);
	else if (payload->body.len && !payload->json)
		emit(walk, STR(""), digest_value(walk, STR(""), payload->body), 0);
}
