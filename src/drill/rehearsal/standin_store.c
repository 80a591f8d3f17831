/*
 * The mock upstream's effects, and responses shaped as the action's rules expect them.
 *
 * An effect is a sandbox record: `id` holds the request target, `members` the request body and
 * `reference` the idempotency key, if the probe searches by it.
 */
#include "drill/rehearsal/standin_store.h"

#include "core/query.h"
#include "core/rules/json_edit.h"
#include "core/text.h"

enum { FOUND_MAX = 16, PLACED_MAX = 5 };

/* A JSON text, and the pointer at which a response has it. */
struct placed {
	struct str pointer, json;
};

const struct record *standin_store_write(struct shelf *effects, const struct standin_manner *manner,
					 struct str path, struct str key, struct str token,
					 struct str body)
{
	struct record *effect;

	for (uint64_t number = effects->first; number < effects->next; number++) {
		effect = shelf_numbered(effects, number);
		if (key.len && str_equal(effect->key, key))
			return effect;
		if (str_equal(effect->id, path) &&
		    (manner->knows_path ||
		     (manner->knows_body && str_equal(effect->members, body))))
			return effect;
	}
	effect = record_new(path, body, token, key);
	if (effect)
		shelf_put(effects, effect);
	return effect;
}

/* Those of `values` that lie under member `name`, with their pointers relative to it. */
static size_t select_under(struct str name, const struct placed *values, size_t count,
			   struct placed out[PLACED_MAX])
{
	size_t selected = 0;
	struct str rest;

	for (size_t i = 0; i < count; i++)
		if (text_pointer_enters(values[i].pointer, name, &rest))
			out[selected++] = (struct placed){rest, values[i].json};
	return selected;
}

/* Write a document that has each of `values` in its place, plus the other members of `sent`. */
static void write_placed(struct json_writer *writer, const struct placed *values, size_t count,
			 const struct json_value *sent, struct arena *mem)
{
	struct placed under[PLACED_MAX];
	struct str text;

	if (count && !values[count - 1].pointer.len) {
		json_raw(writer, values[count - 1].json);
		return;
	}
	json_open_object(writer);
	for (size_t i = 0; i < count; i++) {
		struct str name = str_from_index(values[i].pointer, 1);

		name.len = str_find(name, '/');
		if (select_under(name, values, i, under))
			continue; /* written together with an earlier value */
		json_name_str(writer, name);
		write_placed(writer, under, select_under(name, values, count, under), NULL, mem);
	}
	for (size_t i = 0; sent && sent->type == JSON_OBJECT && i < sent->object.count; i++) {
		const struct json_member *member = &sent->object.members[i];

		if (select_under(member->name, values, count, under) ||
		    json_canonical_str(member->value, mem, &text) != 0)
			continue;
		json_name_str(writer, member->name);
		json_raw(writer, text);
	}
	json_close_object(writer);
}

/* The upstream may show a marker elsewhere than it was sent: the whole request goes there. */
static struct str everything_sent(const struct record *effect, struct arena *mem)
{
	struct str query = str_from_index(effect->id, str_find(effect->id, '?') + 1);
	struct str list = effect->members.len ? effect->members : STR("null");
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		query_decode(&pair.value, true, mem);
		list = arena_printf(mem, "%.*s,%.*s", STR_ARG(list),
				    STR_ARG(json_quote(pair.value, mem)));
	}
	return arena_printf(mem, "[%.*s]", STR_ARG(list));
}

void standin_store_show(const struct record *effect, const struct standin_manner *manner,
			bool is_running, struct arena *mem, struct buf *out)
{
	struct str id = arena_printf(mem, "\"st_%llu\"", (unsigned long long)effect->number);
	struct placed values[PLACED_MAX] = {{STR("/id"), id}};
	struct json_value *sent;
	struct json_writer writer;
	struct json_error error;
	size_t count = 1;

	if (manner->id_at.len)
		values[count++] = (struct placed){manner->id_at, manner->id.len ? manner->id : id};
	if (effect->reference.len)
		values[count++] =
			(struct placed){STR("/idempotency_key"),
					arena_printf(mem, "\"%.*s\"", STR_ARG(effect->reference))};
	if (manner->inquiry && manner->has_marker && !is_running) {
		struct str at = manner->inquiry->scan.marker;

		values[count++] =
			(struct placed){at.len ? at : STR("/sent"), everything_sent(effect, mem)};
	}
	if (manner->job) {
		struct str state = STR("\"rehearsal-running\"");

		if (!is_running)
			(void)json_canonical_str(manner->job->completed.choices[0], mem, &state);
		values[count++] = (struct placed){manner->job->state, state};
	}
	if (json_read(effect->members, &json_limits_default, mem, &sent, &error) != 0)
		sent = NULL;
	json_writer_init(&writer, out);
	write_placed(&writer, values, count, sent, mem);
}

static bool contains(struct str text, struct str part)
{
	return !part.len || (text.len && memmem(text.at, text.len, part.at, part.len));
}

static bool has(const struct record *effect, struct str encoded, struct arena *mem)
{
	struct str text = encoded;

	query_decode(&text, true, mem);
	return contains(effect->id, text) || contains(effect->members, text) ||
	       contains(effect->key, text) || contains(effect->reference, text);
}

/* Without a variable in the query, the last segment of the path is what is looked for. */
static bool is_found(const struct record *effect, struct str template,
		     const struct http_target *target, struct arena *mem)
{
	struct str constants = str_from_index(template, str_find(template, '?') + 1);
	struct str query = target->query, constant;
	struct query_pair pair;
	size_t from = target->path.len;
	bool has_filter = false;

	while (query_pair_next(&query, &pair)) {
		if (query_find(constants, pair.name, &constant) &&
		    str_find(constant, '{') == constant.len)
			continue;
		if (!has(effect, pair.value, mem))
			return false;
		has_filter = true;
	}
	while (from > 0 && target->path.at[from - 1] != '/')
		from--;
	return has_filter || has(effect, str_from_index(target->path, from), mem);
}

/* Whether the effect has each string of a POST search that its template filled in. */
static bool has_posted(const struct record *effect, const struct json_value *with,
		       const struct json_value *posted, struct arena *mem)
{
	bool has_all = true;

	if (!posted || posted->type != with->type)
		return true;
	if (with->type == JSON_STRING)
		return str_equal(with->string, posted->string) || has(effect, posted->string, mem);
	for (size_t i = 0; with->type == JSON_OBJECT && i < with->object.count; i++)
		has_all &= has_posted(effect, with->object.members[i].value,
				      json_member(posted, with->object.members[i].name), mem);
	for (size_t i = 0;
	     with->type == JSON_ARRAY && i < with->array.count && i < posted->array.count; i++)
		has_all &= has_posted(effect, with->array.items[i], posted->array.items[i], mem);
	return has_all;
}

/* A scan gets the newest effect, which is the one whose response was dropped. */
static bool is_result(const struct shelf *effects, const struct record *effect,
		      const struct standin_manner *manner, const struct http_target *target,
		      struct str body, struct arena *mem)
{
	const struct rule_inquiry *inquiry = manner->inquiry;
	struct json_value *posted;
	struct json_error unused;

	if (inquiry && inquiry->scan.is_declared)
		return effect->number + 1 == effects->next && !body.len == !inquiry->post.len;
	if (!inquiry || !inquiry->post.len)
		return !body.len && is_found(effect, manner->template, target, mem);
	if (json_read(body, &json_limits_default, mem, &posted, &unused) != 0)
		return false;
	return has_posted(effect, inquiry->with,
			  inquiry->query ? json_member(posted, STR("variables")) : posted, mem);
}

size_t standin_store_find(const struct shelf *effects, const struct standin_manner *manner,
			  const struct http_target *target, struct str body, struct arena *mem,
			  struct buf *out)
{
	size_t count = 0, max = manner->is_one ? 1 : FOUND_MAX;
	struct placed result = {.pointer = manner->list_at};
	struct json_writer writer;
	struct buf found;

	buf_init(&found, STANDIN_REQUEST_MAX);
	for (uint64_t number = effects->first; number < effects->next && count < max; number++) {
		const struct record *effect = shelf_numbered(effects, number);

		if (!is_result(effects, effect, manner, target, body, mem))
			continue;
		if (count++)
			buf_append_byte(&found, ',');
		standin_store_show(effect, manner, false, mem, &found);
	}
	result.json =
		arena_printf(mem, manner->is_one ? "%.*s" : "[%.*s]", STR_ARG(buf_str(&found)));
	buf_fini(&found);
	json_writer_init(&writer, out);
	write_placed(&writer, &result, result.json.len ? 1 : 0, NULL, mem);
	return count;
}
