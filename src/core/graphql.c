/*
 * Scan GraphQL documents for their operation types (see graphql.h).
 *
 * Only the top level of each definition is checked. `operationName` is not trusted to pick a query
 * from a document with a mutation.
 */
#include "core/graphql.h"

#include "core/graphql_mutation.h"
#include "core/text.h"

/* Strings belong in arguments. Checking that keeps a JSON request from passing as a document. */
static bool skip_definition(struct graphql_lexer *lexer)
{
	while (!graphql_is_at(lexer, "{")) {
		/* A server may split a malformed number such as -mutation. */
		if (graphql_is_at(lexer, "mutation") ||
		    (lexer->token == GRAPHQL_NUMBER && lexer->tolerance != GRAPHQL_LENIENT) ||
		    !graphql_skip(lexer, GRAPHQL_STRINGS_IN_ARGUMENTS))
			return false;
	}
	return graphql_skip(lexer, GRAPHQL_STRINGS_IN_ARGUMENTS);
}

static bool has_only_queries(struct str document, enum graphql_tolerance tolerance)
{
	struct graphql_lexer lexer;
	bool has_query = false;

	graphql_lexer_init_with(&lexer, document, tolerance);
	while (lexer.token != GRAPHQL_END) {
		if (graphql_is_at(&lexer, "query") || graphql_is_at(&lexer, "{"))
			has_query = true;
		else if (!graphql_is_at(&lexer, "fragment"))
			return false;
		if (!skip_definition(&lexer))
			return false;
	}
	return has_query;
}

bool graphql_document_is_query(struct str document)
{
	if (has_only_queries(document, GRAPHQL_PLAIN))
		return true;
	/* Without the keyword, it does not matter where a server ends a string or comment. */
	return !text_contains_nocase(document, STR("mutation")) &&
	       has_only_queries(document, GRAPHQL_LENIENT);
}

static bool is_query(const struct json_value *request)
{
	const struct json_value *document = graphql_document_of(request);

	return document && !json_at(request, STR("/extensions/persistedQuery")) &&
	       graphql_document_is_query(document->string);
}

bool graphql_request_is_query(const struct json_value *request)
{
	if (request->type != JSON_ARRAY)
		return is_query(request);
	for (size_t i = 0; i < request->array.count; i++) {
		if (!is_query(request->array.items[i]))
			return false;
	}
	return request->array.count > 0;
}
