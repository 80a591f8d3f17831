/*
 * Guesses the GET requests that list a write (see init_search.h).
 *
 * A list must also show later writes, which have other values. So each value of the write becomes a
 * placeholder, a path with any other value is dropped, and a filter is added only after the list
 * has been tried without it. Some APIs run a GET like a POST, so only a collection gets values.
 */
#include "cli/init/init_file.h"
#include "core/name.h"
#include "core/query.h"
#include "core/rules/inquiry.h"
#include "core/text.h"
#include "drill/command/shape.h"
#include "http/http.h"

enum { LISTS_MAX = 48, SOURCES_MAX = SHAPE_FIELDS_MAX + ROUTE_SEGMENTS_MAX };
enum { STEM = 4, SMALL_DIGITS = 4, OPTION_MAX = 40 };

struct guess {
	const struct traced_request *write;
	struct str route, path; /* as declared and as sent */
	struct str parent;	/* of an update: the placeholder that its list must have */
	struct source {
		struct str placeholder, name, value;
	} sources[SOURCES_MAX], *fields, *end; /* route parameters, then fields */
	struct str lines;
	size_t count;
	struct arena *mem;
};

static struct str without_json(struct str segment)
{
	return str_ends_with(segment, STR(".json"))
		       ? str_cut(segment, segment.len - strlen(".json"))
		       : segment;
}

static void list_sources(struct guess *it, struct str fields)
{
	struct payload payload = shape_payload(it->write, it->mem);
	struct str route = it->route, path = it->path, part, segment, before = {0}, value;

	it->end = it->sources;
	for (; str_split(&route, '/', &part) && str_split(&path, '/', &segment); before = part) {
		if (str_starts_with(part, STR("{")) && it->end < it->sources + ROUTE_SEGMENTS_MAX)
			*it->end++ =
				(struct source){without_json(part), before, without_json(segment)};
	}
	it->fields = it->end;
	while (fields.len && str_split(&fields, ',', &part) &&
	       it->end < it->sources + SOURCES_MAX) {
		struct str pointer = payload_pointer(str_trim(part), it->mem);

		if (payload_field(&payload, pointer, it->mem, &value) == 0)
			*it->end++ = (struct source){arena_printf(it->mem, "{%s}", pointer.at),
						     inquiry_last_step(pointer), value};
	}
}

/* A small number needs a similar name, as `issue_id` is to `issues`. Empty if there is none. */
static struct str placeholder_for(const struct guess *it, struct str name, struct str value)
{
	struct str found = STR("");

	query_decode(&value, false, it->mem);
	for (const struct source *source = it->sources; source < it->end; source++) {
		if (!str_equal(source->value, value))
			continue;
		if (name.len && text_contains_nocase(source->name, str_cut(name, STEM)))
			return source->placeholder;
		if (value.len > SMALL_DIGITS || str_span(value, "0123456789") < value.len)
			found = source->placeholder;
	}
	return found;
}

/* Empty if it keeps an ID or a name that the write does not supply. */
static struct str generalise(const struct guess *it, struct str path)
{
	struct str shape = shape_guess_names(shape_of_path(path, it->mem), STR(""), it->mem);
	struct str route = it->route, out = STR(""), before = {0}, segment, kind, part = {0};
	bool is_aligned = true;

	for (; str_split(&path, '/', &segment) && str_split(&shape, '/', &kind); before = segment) {
		struct str word = without_json(segment), own = word;

		is_aligned =
			is_aligned && str_split(&route, '/', &part) &&
			(str_starts_with(part, STR("{")) || str_equal(without_json(part), word));
		if (is_aligned)
			own = without_json(part);
		else if (str_starts_with(kind, STR("{")))
			own = placeholder_for(it, before, word);
		if (word.len && !own.len)
			return STR("");
		out = arena_printf(it->mem, "%.*s%.*s%.*s%s", STR_ARG(out), STR_ARG(own),
				   STR_ARG(str_from_index(segment, word.len)), path.at ? "/" : "");
	}
	return out;
}

static struct str get(struct guess *it, struct str path, struct str query)
{
	return arena_printf(it->mem, "GET %.*s%s%.*s", STR_ARG(path), query.len ? "?" : "",
			    STR_ARG(query));
}

static void add_with(struct guess *it, struct str path, struct str query, struct str options)
{
	struct str line = get(it, path, query);

	if (options.len)
		line = arena_join(it->mem, get(it, path, arena_join(it->mem, query, "&", options)),
				  "\t", line);
	line = arena_printf(it->mem, "%.*s\n", STR_ARG(line));

	if (str_starts_with(path, STR("/")) &&
	    (!it->parent.len || str_contains(line, it->parent)) && !str_contains(it->lines, line) &&
	    it->count++ < LISTS_MAX)
		it->lines = arena_join(it->mem, it->lines, "", line);
}

static void add(struct guess *it, struct str path, struct str query)
{
	add_with(it, path, query, STR(""));
}

/* As `include=notes` is. A filter has a value of the write, or an ID or date of its own. */
static bool may_be_option(const struct guess *it, struct query_pair pair)
{
	bool is_filter = pair.text.len > OPTION_MAX;

	query_decode(&pair.value, true, it->mem);
	for (size_t i = 0; i < pair.value.len; i++)
		is_filter |= ascii_is_digit(pair.value.at[i]);
	for (const struct source *source = it->sources; source < it->end; source++)
		is_filter |= text_contains_nocase(source->value, pair.value);
	return !is_filter && !str_contains(it->write->response,
					   arena_printf(it->mem, "\"%.*s\"", STR_ARG(pair.value)));
}

static void add_read(struct guess *it, const struct traced_request *read, bool only_scoped)
{
	struct str path = generalise(it, str_from_index(read->path, it->write->base_len));
	struct str query = read->payload.query, kept = STR(""), options = STR("");
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		struct str value = placeholder_for(it, pair.name, pair.value);

		if (name_is_sensitive(pair.name))
			continue;
		if (value.len)
			kept = arena_join(it->mem, kept, "&",
					  arena_printf(it->mem, "%.*s=%.*s", STR_ARG(pair.name),
						       STR_ARG(value)));
		else if (str_equal(pair.value, STR("all")) || str_equal(pair.value, STR("*")))
			kept = arena_join(it->mem, kept, "&", pair.text);
		else if (may_be_option(it, pair))
			options = arena_join(it->mem, options, "&", pair.text);
	}
	if (kept.len || !only_scoped)
		add(it, path, kept);
	if (only_scoped)
		return;
	add(it, path, STR(""));
	for (query = options; query_pair_next(&query, &pair);)
		add_with(it, path, kept, pair.text);
	add_with(it, path, kept, options);
}

static void add_reads(struct guess *it, const struct trace *trace, bool only_scoped)
{
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct traced_request *read = &trace->events[i].request;

		if (str_equal(read->method, STR("GET")) && read->marking == MARKED_READ &&
		    str_equal(read->host, it->write->host) && it->count < LISTS_MAX &&
		    str_contains(http_line_value(read->reply, STR("Content-Type")), STR("json")))
			add_read(it, read, only_scoped);
	}
}

/* Its own host does not count, because a probe goes to the write's. */
static struct str parent_of_location(const struct guess *it)
{
	struct str url = http_line_value(it->write->reply, STR("Location"));

	if (!str_starts_with(url, STR("/")))
		url = str_after(url, STR("//"));
	url = str_from_index(str_cut(url, str_find(url, '?')),
			     str_find(url, '/') + it->write->base_len);
	url.len -= str_ends_with(url, STR("/"));
	url.len -= inquiry_last_step(url).len + (url.len > 0);
	return generalise(it, arena_printf(it->mem, "%.*s%s", STR_ARG(url),
					   str_ends_with(it->path, STR(".json")) ? ".json"
					   : str_ends_with(it->path, STR("/"))	 ? "/"
										 : ""));
}

/* With a business key, only by that. */
static void add_scopes(struct guess *it, const struct rule_unique *key)
{
	struct str last = without_json(it->route), query = STR("");

	last.len -= str_ends_with(last, STR("/"));
	last = inquiry_last_step(last);
	if (!str_ends_with(last, STR("s")) ||
	    str_span(last, "abcdefghijklmnopqrstuvwxyz_-") < last.len)
		return;
	for (size_t i = 0; i < key->count; i++) {
		if (key->by[i].pointer.len)
			query = arena_join(
				it->mem, query, "&",
				arena_printf(it->mem, "%.*s={%.*s}",
					     STR_ARG(inquiry_last_step(key->by[i].pointer)),
					     STR_ARG(key->by[i].name)));
	}
	add(it, it->route, query);
	for (const struct source *field = it->fields; !key->count && field < it->end; field++) {
		if (str_is_word(field->value, "-_.:@#"))
			add(it, it->route,
			    arena_printf(it->mem, "%.*s=%s", STR_ARG(field->name),
					 field->placeholder.at));
	}
}

struct str init_lists_guess(const struct searched_writes *writes, struct str route,
			    struct arena *mem)
{
	const struct traced_request *write = writes->requests[0];
	const struct rule_unique *key = &writes->write->rule.named.unique;
	struct guess it = {write, route, str_from_index(write->path, write->base_len), .mem = mem};

	if (write->kind != TRACED_HTTP || !write->body_len)
		return STR("");
	list_sources(&it, writes->write->fields);
	if (!str_equal(write->method, STR("POST")) && it.fields > it.sources)
		it.parent = it.fields[-1].placeholder;
	add_reads(&it, writes->trace, true);
	if (key->count)
		add_scopes(&it, key);
	add(&it, route, STR(""));
	add(&it, parent_of_location(&it), STR(""));
	add_reads(&it, writes->trace, false);
	add_scopes(&it, key);
	return arena_str(mem, it.lines);
}
