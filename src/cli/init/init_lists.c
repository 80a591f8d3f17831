/*
 * Guesses the requests that list a write (see init_search.h).
 *
 * A list must also show later writes, which have other values. So each value of the write becomes a
 * placeholder, and a path with any other value is dropped. Some APIs run a GET like a POST, so a
 * guess needs the user's consent unless the run has shown that it names a list or an item.
 */
#include "cli/init/init_file.h"
#include "core/graphql.h"
#include "core/graphql_lexer.h"
#include "core/name.h"
#include "core/probe/harmless.h"
#include "core/probe/inquiry.h"
#include "core/probe/json_edit.h"
#include "core/probe/paging.h"
#include "core/query.h"
#include "core/rules/response.h"
#include "core/text.h"
#include "drill/command/shape.h"
#include "drill/search/search.h"
#include "http/http.h"

enum { STEM = 4, SMALL_DIGITS = 4, DISTINCT_MIN = 8 };
enum { SOURCES_MAX = SHAPE_FIELDS_MAX + ROUTE_SEGMENTS_MAX };

struct guesser {
	const struct searched_writes *writes;
	const struct traced_request *write;
	struct str route, path; /* as declared and as sent */
	struct str parent;	/* of an update: the placeholder that its list must have */
	struct source {
		struct str placeholder, name, value;
	} sources[SOURCES_MAX], *fields, *end; /* route parameters, then fields */
	struct init_guesses *out;
	struct arena *mem;
};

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

/* For a value of the write; or empty. A small number needs a name like its source's. */
static struct str guesser_placeholder(const struct guesser *it, struct str name, struct str value)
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

/* The path with placeholders. Empty if it keeps an ID or a name that the write does not supply. */
static struct str guesser_generalise(const struct guesser *it, struct str path)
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

/* Adds `guess` with this request, as --search takes it. `plain` is that without its options. */
static void guesser_add(struct guesser *it, struct init_search guess, struct str request,
			struct str plain)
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

/* Whether that path names the write's item or its parent, which the agent created or updated. */
static bool guesser_is_own_item(const struct guesser *it, struct str path)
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

/*
 * Turns the agent's own reads into guesses at a write's list.
 *
 * A parameter with a value of the write is kept, with a placeholder. Any other may be a filter, so
 * the read is tried without it first. The JSON reader's depth limit bounds the recursion.
 */

enum { OPTION_MAX = 200, OPTIONS_MAX = 8, WORD_MIN = 2 };
#define GRAPHQL_PAGE "50" /* a scan notices when so long a page is full */

struct variants {
	struct guesser *guesser;
	struct init_search guess;
	struct str start, end; /* of the request, around its parameters */
	const char *separator;
	struct str kept, options[OPTIONS_MAX];
	size_t option_count;
};

/* A parameter is as doubtful as its most doubtful value. */
enum use { USE_KEPT, USE_OPTION, USE_DROPPED };

static bool is_page_size(struct str name)
{
	const struct words words = words_of(name);

	return harmless_is_page_size(&words) || words_are(" first last ", &words);
}

/* As `include=notes` is. A filter has a value of the write, or an ID or date of its own. */
static bool may_be_option(const struct guesser *it, struct str value)
{
	bool is_filter = value.len > OPTION_MAX;

	for (size_t i = 0; i < value.len; i++)
		is_filter |= ascii_is_digit(value.at[i]);
	for (const struct source *source = it->sources; source < it->end; source++)
		is_filter |= text_contains_nocase(source->value, value);
	return !is_filter && !str_contains(it->write->response,
					   arena_printf(it->mem, "\"%.*s\"", STR_ARG(value)));
}

/* As `project = {key} ORDER BY created` is, which hides no more than `project={key}`. */
static bool is_one_comparison(struct str text)
{
	struct str name = str_trim(str_cut(text, str_find(text, '=')));
	struct str value = str_after(text, STR("=")), rest = str_after(text, STR("}"));

	rest = str_from_index(rest, str_span(rest, "\"' "));
	return str_is_word(name, "_.") &&
	       str_starts_with(str_from_index(value, str_span(value, "\"' ")), STR("{")) &&
	       (!rest.len || str_starts_with_nocase(rest, STR("order by ")));
}

/* Puts placeholders into *text, also for the words of a search such as `project = OPS`. */
static enum use generalise_text(const struct guesser *it, struct str name, struct str *text)
{
	struct str whole = guesser_placeholder(it, name, *text), rest = *text, word;

	if (whole.len)
		*text = whole;
	if (whole.len || str_equal(*text, STR("all")) || str_equal(*text, STR("*")))
		return USE_KEPT;
	if (!may_be_option(it, rest))
		return USE_DROPPED;
	for (*text = STR(""); rest.len; rest = str_from_index(rest, word.len)) {
		for (word = str_of(rest.at, 0);
		     word.len < rest.len && text_is_unreserved(rest.at[word.len]);)
			word.len++;
		whole = word.len >= WORD_MIN ? guesser_placeholder(it, STR(""), word) : STR("");
		word.len += !word.len;
		*text = arena_join(it->mem, *text, "", whole.len ? whole : word);
	}
	return is_one_comparison(*text) ? USE_KEPT : USE_OPTION;
}

static enum use write_json(const struct guesser *it, struct str name,
			   const struct json_value *value, struct json_writer *out)
{
	enum use use = value->type < JSON_ARRAY ? USE_OPTION : USE_KEPT, own;
	struct json_member child;
	struct str text;

	if (value->type == JSON_STRING || value->type == JSON_NUMBER) {
		text = value->type == JSON_STRING
			       ? value->string
			       : arena_printf(it->mem, "%lld", (long long)paging_count(value));
		use = generalise_text(it, name, &text);
		json_string(out, text);
	} else if (value->type < JSON_ARRAY) {
		json_tree(out, value, it->mem);
	} else {
		(value->type == JSON_ARRAY ? json_open_array : json_open_object)(out);
		for (size_t i = 0; (child = search_child(value, i)).value; i++) {
			if (value->type == JSON_OBJECT)
				json_name_str(out, child.name);
			own = write_json(it, child.name.len ? child.name : name, child.value, out);
			use = own > use ? own : use;
		}
		(value->type == JSON_ARRAY ? json_close_array : json_close_object)(out);
	}
	return name_is_sensitive(name) ? USE_DROPPED : use;
}

static void take(struct variants *it, enum use use, struct str parameter)
{
	if (use == USE_KEPT)
		it->kept = arena_join(it->guesser->mem, it->kept, it->separator, parameter);
	else if (use == USE_OPTION && it->option_count < OPTIONS_MAX)
		it->options[it->option_count++] = parameter;
}

/* Whether a decoded value can be written into a query again as it is. */
static bool is_plain(struct str value)
{
	return !str_contains(value, STR("&")) && !str_contains(value, STR("+")) &&
	       !str_contains(value, STR("%"));
}

static void read_query(struct variants *it, struct str query)
{
	struct arena *mem = it->guesser->mem;
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		struct str value = pair.value;
		enum use use;

		query_decode(&value, true, mem);
		use = generalise_text(it->guesser, pair.name, &value);
		if (name_is_sensitive(pair.name) || !is_plain(value))
			continue;
		take(it, use, arena_printf(mem, "%.*s=%.*s", STR_ARG(pair.name), STR_ARG(value)));
	}
}

static void read_members(struct variants *it, const struct json_value *object)
{
	struct arena *mem = it->guesser->mem;
	struct json_member child;

	for (size_t i = 0; (child = search_child(object, i)).name.len; i++) {
		struct buf text = {.max = SEARCH_TEXT_MAX};
		struct json_writer out;
		enum use use = USE_KEPT;

		json_writer_init(&out, &text);
		buf_printf(&text, "%.*s:", STR_ARG(json_quote(child.name, mem)));
		if (it->guess.is_graphql && is_page_size(child.name))
			buf_printf(&text, GRAPHQL_PAGE);
		else
			use = write_json(it->guesser, child.name, child.value, &out);
		take(it, response_is_set(child.value) ? use : USE_DROPPED, text_take(&text, mem));
	}
}

/* A literal cannot be left out of a document. Unless it is a size or an order, it may filter. */
static struct str generalise_document(struct variants *it, struct str document)
{
	struct str out = STR(""), rest = document, argument = {0}, before = {0};
	struct arena *mem = it->guesser->mem;
	bool is_head = true, is_inside = false; /* of the document; of parentheses */
	struct graphql_lexer lexer;
	int depth = 0;

	graphql_lexer_init(&lexer, document);
	out = graphql_is_at(&lexer, "{") ? STR("query ") : out;
	for (; lexer.token > GRAPHQL_INVALID; before = lexer.text, graphql_lexer_next(&lexer)) {
		struct str own = STR("");

		is_inside =
			(is_inside || graphql_is_at(&lexer, "(")) && !graphql_is_at(&lexer, ")");
		is_head = is_head && (is_inside || !graphql_is_at(&lexer, "{"));
		depth += is_inside * (graphql_is_at(&lexer, "{") - graphql_is_at(&lexer, "}"));
		if (!depth && graphql_is_at(&lexer, ":"))
			argument = before;
		if (!is_inside || lexer.token == GRAPHQL_PUNCTUATOR ||
		    (lexer.token == GRAPHQL_NAME && !str_span(before, is_head ? "=" : ":[")) ||
		    name_contains(argument, "order sort reverse"))
			continue;
		if (lexer.token == GRAPHQL_NUMBER && is_page_size(argument))
			own = STR(GRAPHQL_PAGE);
		else if (lexer.token == GRAPHQL_STRING)
			own = guesser_placeholder(it->guesser, argument,
						  str_of(lexer.text.at + 1, lexer.text.len - 2));
		it->guess.may_filter |= !own.len;
		if (!own.len)
			continue;
		out = arena_printf(
			mem, "%.*s%.*s%.*s", STR_ARG(out), (int)(lexer.text.at - rest.at), rest.at,
			STR_ARG(lexer.token == GRAPHQL_STRING ? json_quote(own, mem) : own));
		rest = lexer.rest;
	}
	return arena_join(mem, out, "", rest);
}

static struct str request_with(const struct variants *it, struct str parameters)
{
	return arena_printf(it->guesser->mem, "%.*s%s%.*s%.*s", STR_ARG(it->start),
			    parameters.len && !it->end.len ? "?" : "", STR_ARG(parameters),
			    STR_ARG(it->end));
}

static void add(const struct variants *it, struct str kept, struct str options)
{
	struct str all = arena_join(it->guesser->mem, kept, it->separator, options);

	guesser_add(it->guesser, it->guess, request_with(it, options.len ? all : kept),
		    options.len ? request_with(it, kept) : STR(""));
}

/* False unless it is a JSON object. */
static bool read_post(struct variants *it, const struct traced_request *read)
{
	struct arena *mem = it->guesser->mem;
	const struct json_value *body = json_parse(read->payload.body, mem);

	if (!body || body->type != JSON_OBJECT)
		return false;
	it->separator = ",";
	it->guess.is_graphql = graphql_request_is_query(body);
	it->end = it->guess.is_graphql ? STR("}}") : STR("}");
	it->start = arena_join(mem, it->start, " ", STR("{"));
	if (it->guess.is_graphql)
		it->start = arena_printf(
			mem, "%.*s\"query\":%.*s,\"variables\":{", STR_ARG(it->start),
			STR_ARG(json_quote(generalise_document(it, json_member_str(body, "query")),
					   mem)));
	read_members(it, it->guess.is_graphql ? json_member(body, STR("variables")) : body);
	return true;
}

/* Otherwise its route may also create, and a request without some of its fields may do that. */
static bool always_lists(const struct init_writes *all, const struct init_write *route)
{
	for (size_t i = 0; i < trace_count(all->trace); i++) {
		if (all->write_of[i] == route &&
		    all->trace->events[i].request.listing != LISTS_ITEMS)
			return false;
	}
	return true;
}

static void add_read(struct guesser *guesser, size_t event, bool only_scoped)
{
	const struct init_writes *all = guesser->writes->all;
	const struct traced_request *read = &all->trace->events[event].request;
	struct str path =
		guesser_generalise(guesser, str_from_index(read->path, guesser->write->base_len));
	struct variants it = {guesser, .start = arena_join(guesser->mem, read->method, " ", path),
			      .separator = "&"};
	struct str options = STR("");

	if (!path.len)
		return;
	if (str_equal(read->method, STR("GET"))) {
		it.guess.needs_consent =
			read->listing != LISTS_ITEMS && !guesser_is_own_item(guesser, path);
		read_query(&it, read->payload.query);
	} else if (!str_equal(read->method, STR("POST")) || !read_post(&it, read)) {
		return;
	} else if (!it.guess.is_graphql && all->write_of[event]) {
		it.guess.needs_consent = !always_lists(all, all->write_of[event]);
	}
	if (it.kept.len || !only_scoped)
		add(&it, it.kept, STR(""));
	if (only_scoped)
		return;
	add(&it, STR(""), STR(""));
	for (size_t i = 0; i < it.option_count; i++) {
		add(&it, it.kept, it.options[i]);
		options = arena_join(guesser->mem, options, it.separator, it.options[i]);
	}
	add(&it, it.kept, options);
}

/* Adds the agent's own reads, or only those with a value of the write. */
static void guesser_add_reads(struct guesser *it, bool only_scoped)
{
	const struct init_writes *all = it->writes->all;

	for (size_t i = 0; i < trace_count(all->trace) && it->out->count < INIT_GUESSES_MAX; i++) {
		const struct traced_request *read = &all->trace->events[i].request;

		if ((all->write_of[i] ? all->write_of[i]->choice : read->marking) == MARKED_READ &&
		    read->kind == TRACED_HTTP && read->listing &&
		    str_equal(read->host, it->write->host))
			add_read(it, i, only_scoped);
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
