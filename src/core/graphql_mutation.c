/*
 * List the mutations of a GraphQL request (see graphql_mutation.h).
 *
 * Only the top level of each selection set is parsed; everything below it is skipped by matching
 * brackets. `operationName` and @skip never hide a mutation from the list.
 */
#include "core/graphql_mutation.h"

#include "base/err.h"
#include "base/hash.h"

enum {
	DEFINITIONS_MAX = 1024, /* operations and fragments in a document */
	SELECTIONS_MAX = 1024,	/* root fields and fragments, counted each time they are reached */
};

struct definition {
	bool is_mutation, is_fragment;
	struct str name;
	struct graphql_lexer at_variables, at_selections;
	struct definition *next;
};

struct document {
	struct arena *mem;
	struct definition *definitions;
	const struct definition *operation; /* whose fields are being collected */
	struct graphql_mutation **tail;
	size_t selections;
};

static bool skip_optional(struct graphql_lexer *lexer, const char *opener)
{
	return !graphql_is_at(lexer, opener) || graphql_skip(lexer, GRAPHQL_STRINGS_ANYWHERE);
}

static bool skip_directives(struct graphql_lexer *lexer)
{
	while (graphql_take(lexer, "@")) {
		if (!graphql_take_name(lexer).len || !skip_optional(lexer, "("))
			return false;
	}
	return true;
}

static bool read_definition(struct graphql_lexer *lexer, struct definition *definition)
{
	definition->is_mutation = graphql_is_at(lexer, "mutation");
	definition->is_fragment = graphql_take(lexer, "fragment");
	if (definition->is_fragment) {
		definition->name = graphql_take_name(lexer);
		if (!graphql_take(lexer, "on") || !graphql_take_name(lexer).len)
			return false;
	} else if (graphql_take(lexer, "mutation") || graphql_take(lexer, "query") ||
		   graphql_take(lexer, "subscription")) {
		definition->name = graphql_take_name(lexer);
		definition->at_variables = *lexer;
		if (!skip_optional(lexer, "("))
			return false;
	}
	if (!skip_directives(lexer) || !graphql_is_at(lexer, "{"))
		return false;
	definition->at_selections = *lexer;
	return graphql_skip(lexer, GRAPHQL_STRINGS_ANYWHERE);
}

static const struct definition *find_definition(const struct document *document, struct str name,
						bool is_fragment)
{
	for (const struct definition *one = document->definitions; one; one = one->next) {
		if (one->is_fragment == is_fragment && str_equal(one->name, name))
			return one;
	}
	return NULL;
}

static int read_definitions(struct document *document, struct str text)
{
	struct definition **tail = &document->definitions;
	struct graphql_lexer lexer;

	graphql_lexer_init(&lexer, text);
	for (size_t count = 0; lexer.token != GRAPHQL_END; count++) {
		struct definition *definition = arena_zalloc(document->mem, sizeof(*definition));

		if (!definition)
			return FAIL_MEMORY;
		if (count == DEFINITIONS_MAX || !read_definition(&lexer, definition) ||
		    find_definition(document, definition->name, definition->is_fragment))
			return GRAPHQL_UNREADABLE;
		*tail = definition;
		tail = &definition->next;
	}
	return document->definitions ? 0 : GRAPHQL_UNREADABLE;
}

static int collect(struct document *document, struct graphql_lexer *lexer, size_t depth);

static int collect_field(struct document *document, struct graphql_lexer *lexer)
{
	struct graphql_mutation field = {.name = graphql_take_name(lexer),
					 .operation = document->operation->name,
					 .at_variables = document->operation->at_variables};

	if (field.name.len && graphql_take(lexer, ":")) {
		field.alias = field.name;
		field.name = graphql_take_name(lexer);
	}
	field.at_arguments = *lexer;
	if (!field.name.len || !skip_optional(lexer, "(") || !skip_directives(lexer) ||
	    !skip_optional(lexer, "{"))
		return GRAPHQL_UNREADABLE;
	if (str_equal(field.name, STR("__typename")))
		return 0;
	*document->tail = arena_alloc(document->mem, sizeof(field));
	if (!*document->tail)
		return FAIL_MEMORY;
	**document->tail = field;
	document->tail = &(*document->tail)->next;
	return 0;
}

/* After the three dots. */
static int collect_fragment(struct document *document, struct graphql_lexer *lexer, size_t depth)
{
	bool has_type = graphql_take(lexer, "on");
	struct str name = graphql_take_name(lexer);
	const struct definition *fragment;
	struct graphql_lexer selections;

	if (!skip_directives(lexer))
		return GRAPHQL_UNREADABLE;
	if (has_type || !name.len)
		return collect(document, lexer, depth + 1);
	fragment = find_definition(document, name, true);
	if (!fragment)
		return GRAPHQL_UNREADABLE;
	selections = fragment->at_selections;
	return collect(document, &selections, depth + 1);
}

static int collect(struct document *document, struct graphql_lexer *lexer, size_t depth)
{
	int r = 0;

	if (depth > GRAPHQL_FRAGMENT_DEPTH_MAX || !graphql_take(lexer, "{"))
		return GRAPHQL_UNREADABLE;
	while (r == 0 && !graphql_take(lexer, "}")) {
		if (++document->selections > SELECTIONS_MAX)
			return GRAPHQL_UNREADABLE;
		r = graphql_take(lexer, "...") ? collect_fragment(document, lexer, depth)
					       : collect_field(document, lexer);
	}
	return r;
}

/* An automatic persisted query that carries its text runs that text, if the hash is the text's. */
static bool is_hash_of(const struct json_value *persisted, struct str query)
{
	const struct json_value *given = json_member(persisted, STR("sha256Hash"));
	size_t known = 1 + (json_member(persisted, STR("version")) != NULL);
	struct hash claimed, actual;

	hash_bytes(query.at, query.len, &actual);
	return given && given->type == JSON_STRING && persisted->object.count == known &&
	       hex_read(given->string, claimed.bytes, HASH_SIZE) && hash_equal(&claimed, &actual);
}

static bool are_extensions_inert(const struct json_value *extensions, struct str query)
{
	const struct json_value *persisted = json_member(extensions, STR("persistedQuery"));
	size_t known = json_member(extensions, STR("clientLibrary")) != NULL;

	if (extensions->type != JSON_OBJECT)
		return extensions->type == JSON_NULL;
	known += persisted && is_hash_of(persisted, query);
	return extensions->object.count == known;
}

const struct json_value *graphql_document_of(const struct json_value *request)
{
	const struct json_value *query = json_member(request, STR("query"));
	const struct json_value *extensions = json_member(request, STR("extensions"));
	size_t known = 1 + (extensions != NULL);

	if (!query || query->type != JSON_STRING ||
	    (extensions && !are_extensions_inert(extensions, query->string)))
		return NULL;
	known += json_member(request, STR("variables")) != NULL;
	known += json_member(request, STR("operationName")) != NULL;
	return request->object.count == known ? query : NULL;
}

int graphql_list_mutations(const struct json_value *request, struct arena *mem,
			   struct graphql_mutation **out_first)
{
	const struct json_value *query = graphql_document_of(request);
	struct graphql_mutation *first = NULL;
	struct document document = {.mem = mem, .tail = &first};
	int r = query ? read_definitions(&document, query->string) : GRAPHQL_UNREADABLE;

	for (const struct definition *one = document.definitions; r == 0 && one; one = one->next) {
		struct graphql_lexer selections = one->at_selections;

		document.operation = one;
		if (one->is_mutation)
			r = collect(&document, &selections, 0);
	}
	if (r == 0)
		*out_first = first;
	return r;
}
