/*
 * Guesses the requests that list a write (see init_search.h).
 *
 * A list must also show later writes, which have other values. So each value of the write becomes a
 * placeholder, and a path with any other value is dropped. Some APIs run a GET like a POST, so a
 * guess needs the user's consent unless the run has shown that it names a list or an item.
 */
#include "cli/init/init_lists.h"

#include "core/probe/inquiry.h"
#include "core/query.h"
#include "core/rules/response.h"
#include "core/text.h"
#include "http/http.h"

enum { STEM = 4, SMALL_DIGITS = 4, DISTINCT_MIN = 8 };

static struct str without_json(struct str segment)
{
	return str_ends_with(segment, STR(".json"))
		       ? str_cut(segment, segment.len - strlen(".json"))
		       : segment;
}

static struct str decoded(struct str segment, struct arena *mem)
{
	query_decode(&segment, false, mem);
	return segment;
}

static void list_sources(struct guesser *it, struct str fields)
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
		struct str name = inquiry_last_step(pointer);
		const struct json_value *sent = json_at(payload.json, pointer);

		if (sent && sent->type == JSON_ARRAY)
			pointer = arena_join(it->mem, pointer, "/", STR("0"));
		if (payload_field(&payload, pointer, it->mem, &value) == 0)
			*it->end++ = (struct source){arena_printf(it->mem, "{%s}", pointer.at),
						     name, value};
	}
}

struct str guesser_placeholder(const struct guesser *it, struct str name, struct str value)
{
	struct str found = STR("");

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

struct str guesser_generalise(const struct guesser *it, struct str path)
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
			own = guesser_placeholder(it, before, decoded(word, it->mem));
		if (word.len && !own.len)
			return STR("");
		out = arena_printf(it->mem, "%.*s%.*s%.*s%s", STR_ARG(out), STR_ARG(own),
				   STR_ARG(str_from_index(segment, word.len)), path.at ? "/" : "");
	}
	return out;
}

void guesser_add(struct guesser *it, struct init_search guess, struct str request, struct str plain)
{
	const struct init_rule *rule = &it->writes->write->rule;
	enum search_kind kind =
		rule->search.marker.len || rule->confirms ? SEARCH_SCAN : SEARCH_BY_KEY;
	struct init_guesses *out = it->out;

	guess.request = request;
	guess.marker = rule->search.marker;
	for (const struct init_search *old = out->all; old < out->all + out->count; old++) {
		if (str_equal(old->request, request) && old->reads_update == guess.reads_update &&
		    old->needs_consent <= guess.needs_consent &&
		    (old->omits_query == guess.omits_query || !it->write->payload.query.len))
			return;
	}
	if (out->count < INIT_GUESSES_MAX &&
	    (!it->parent.len || str_contains(request, it->parent)) &&
	    !search_read(request, kind, it->mem, &guess.settings) &&
	    !(plain.len && search_read(plain, kind, it->mem, &guess.plain)))
		out->all[out->count++] = guess;
}

/* A probe repeats the write's query, which has its values. */
static void add_path(struct guesser *it, struct str path, struct init_search guess)
{
	struct str request = arena_join(it->mem, STR("GET"), " ", path);

	guess.omits_query = !guess.needs_consent;
	guesser_add(it, guess, request, STR(""));
	guess.needs_consent = true;
	guess.omits_query = false;
	guesser_add(it, guess, request, STR(""));
}

static struct str last_segment(struct str path)
{
	path.len -= str_ends_with(path, STR("/"));
	return without_json(inquiry_last_step(path));
}

static bool made_or_updated(const struct traced_request *write, struct str id, struct arena *mem)
{
	const struct json_value text = {.type = JSON_STRING, .string = id};

	if (write->marking == MARKED_READ || write->status / 100 != 2)
		return false;
	if (traced_is_update(write) && str_equal(last_segment(write->path), id) &&
	    str_starts_with(last_segment(shape_of_path(write->path, mem)), STR("{")))
		return true;
	return str_contains(write->response, id) &&
	       search_contains(listing_id_of(json_parse(write->response, mem), false), &text);
}

bool guesser_is_own_item(const struct guesser *it, struct str path)
{
	const struct trace *trace = it->writes->trace;
	const struct source *id = it->sources;

	while (id < it->fields && !str_equal(id->placeholder, last_segment(path)))
		id++;
	if (id == it->fields || !str_starts_with(it->route, without_json(path)))
		return false;
	for (size_t i = 0; i < trace_count(trace); i++) {
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TRACE_PARSE_MEMORY};

		if (str_equal(trace->events[i].request.host, it->write->host) &&
		    made_or_updated(&trace->events[i].request, id->value, &mem))
			return true;
	}
	return false;
}

static bool is_sent(const struct guesser *it, const struct json_value *request,
		    const struct json_value *value)
{
	bool is_among = search_contains(request, value);

	for (const struct source *source = it->sources; source < it->end; source++)
		is_among |= search_contains(
			value, &(struct json_value){.type = JSON_STRING, .string = source->value});
	return is_among;
}

/* A short word is no text: a hook echoes `main` too. The JSON depth limit bounds the recursion. */
static bool shows_text(const struct guesser *it, const struct json_value *request,
		       const struct json_value *value)
{
	for (size_t i = 0; search_child(value, i).value; i++) {
		if (shows_text(it, request, search_child(value, i).value))
			return true;
	}
	return value->type == JSON_STRING &&
	       (value->string.len >= DISTINCT_MIN || str_contains(value->string, STR(" "))) &&
	       is_sent(it, request, value);
}

/* Whether the response shows a new item, so that the write's path is a collection. */
static bool made_item(const struct guesser *it)
{
	const struct json_value *request = shape_payload(it->write, it->mem).json;
	const struct json_value *response =
		response_json(it->write->response_type, it->write->response, it->mem, NULL);
	const struct json_value *id = listing_id_of(response, true);

	return id && !(id->type == JSON_STRING && is_sent(it, request, id)) &&
	       !search_contains(id, &(struct json_value){.type = JSON_STRING,
							 .string = last_segment(it->path)}) &&
	       shows_text(it, request, response);
}

/* Its own host does not count, because a probe goes to the write's. */
static struct str parent_of_location(const struct guesser *it)
{
	struct str url = http_line_value(it->write->reply, STR("Location"));

	if (!str_starts_with(url, STR("/")))
		url = str_after(url, STR("//"));
	url = str_from_index(str_cut(url, str_find(url, '?')),
			     str_find(url, '/') + it->write->base_len);
	url.len -= str_ends_with(url, STR("/"));
	url.len -= inquiry_last_step(url).len + (url.len > 0);
	return guesser_generalise(it, arena_printf(it->mem, "%.*s%s", STR_ARG(url),
						   str_ends_with(it->path, STR(".json")) ? ".json"
						   : str_ends_with(it->path, STR("/"))	 ? "/"
											 : ""));
}

static void add_scope(struct guesser *it, struct str query)
{
	if (query.len)
		guesser_add(it, (struct init_search){.needs_consent = true},
			    arena_printf(it->mem, "GET %.*s?%s", STR_ARG(it->route), query.at),
			    STR(""));
}

/* With a business key, only by that. */
static void add_scopes(struct guesser *it, const struct rule_unique *key)
{
	struct str last = last_segment(it->route), query = STR("");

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
	add_scope(it, query);
	for (const struct source *field = it->fields; !key->count && field < it->end; field++) {
		if (str_is_word(field->value, "-_.:@#"))
			add_scope(it, arena_printf(it->mem, "%.*s=%s", STR_ARG(field->name),
						   field->placeholder.at));
	}
}

void init_lists_guess(const struct searched_writes *writes, struct str route, struct arena *mem,
		      struct init_guesses *out)
{
	const struct traced_request *write = writes->requests[0];
	const struct init_rule *rule = &writes->write->rule;
	struct guesser it = {writes,	 write,
			     route,	 str_from_index(write->path, write->base_len),
			     .out = out, .mem = mem};
	bool is_http = write->kind == TRACED_HTTP, is_new, is_own;

	out->count = 0;
	if ((!is_http && write->kind != TRACED_MUTATION) || !write->body_len)
		return;
	list_sources(&it, writes->write->fields);
	if (!str_equal(write->method, STR("POST")) && it.fields > it.sources)
		it.parent = it.fields[-1].placeholder;
	is_new = made_item(&it);
	is_own = traced_is_update(write) && guesser_is_own_item(&it, route);
	guesser_add_reads(&it, true);
	if (is_http) {
		add_path(&it, route, (struct init_search){.needs_consent = !is_new && !is_own});
		add_path(&it, parent_of_location(&it),
			 (struct init_search){.needs_consent = !is_new});
	}
	guesser_add_reads(&it, false);
	if (is_http)
		add_scopes(&it, &rule->named.unique);
	if (traced_is_update(write) && rule->confirms && !rule->search.marker.len)
		add_path(&it, route,
			 (struct init_search){.needs_consent = !is_own, .reads_update = true});
}
