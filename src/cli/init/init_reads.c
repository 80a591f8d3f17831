/*
 * Turns the agent's own reads into guesses at a write's list (see init_lists.h).
 *
 * A parameter with a value of the write is kept, with a placeholder. Any other may be a filter, so
 * the read is tried without it first. The JSON reader's depth limit bounds the recursion.
 */
#include "cli/init/init_lists.h"

#include "core/graphql.h"
#include "core/graphql_lexer.h"
#include "core/name.h"
#include "core/probe/harmless.h"
#include "core/probe/json_edit.h"
#include "core/probe/paging.h"
#include "core/query.h"
#include "core/rules/response.h"
#include "core/text.h"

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

void guesser_add_reads(struct guesser *it, bool only_scoped)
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
