/*
 * Find out which mutations a GraphQL request can run, and with which arguments.
 *
 * A mutation is a root field of a mutation operation, whatever its alias and through any fragments.
 * Results live in `mem` or point into the request. Running out of memory is FAIL_MEMORY, not
 * logged.
 */
#ifndef CORE_GRAPHQL_MUTATION_H
#define CORE_GRAPHQL_MUTATION_H

#include "core/graphql_lexer.h"
#include "json/json.h"

enum { GRAPHQL_UNREADABLE = 1 };
enum { GRAPHQL_ARGUMENT_DEPTH_MAX = 32, GRAPHQL_FRAGMENT_DEPTH_MAX = 16 };

struct graphql_mutation {
	struct str name;
	struct str alias;		    /* empty: none */
	const struct json_value *arguments; /* an object; set by graphql_find_mutation() */
	struct graphql_mutation *next;	    /* in graphql_list_mutations() */

	struct graphql_lexer at_arguments, at_variables; /* at their `(`, if there are any */
	struct str operation;				 /* its name; may be empty */
};

/* The document that the request runs; NULL if it has none, or something else may select one. */
const struct json_value *graphql_document_of(const struct json_value *request);

/*
 * Every mutation in the document of one request object, in all its operations.
 *   0                   *out_first is the list; NULL if there is none
 *   GRAPHQL_UNREADABLE  no document, a malformed or oversized one, or a member such as a document
 * ID that could make the server run another
 */
[[nodiscard]] int graphql_list_mutations(const struct json_value *request, struct arena *mem,
					 struct graphql_mutation **out_first);

/*
 * The only mutation of a request, with variables and their defaults substituted into its arguments.
 * Enum values become strings. GRAPHQL_UNREADABLE also if there is none, there are several, the
 * request selects another operation or an argument is ambiguous.
 */
[[nodiscard]] int graphql_find_mutation(const struct json_value *request, struct arena *mem,
					struct graphql_mutation *out_mutation);

/* The name of the variable that is the whole value of this argument; empty if there is none. */
struct str graphql_argument_variable(const struct graphql_mutation *mutation, struct str argument);

#endif
