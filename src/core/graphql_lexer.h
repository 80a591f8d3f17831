/*
 * Split a GraphQL document into tokens, without allocating.
 *
 * By default, text that servers are known to split differently is an invalid token, so a document
 * that reads to its end has the same structure for every server.
 */
#ifndef CORE_GRAPHQL_LEXER_H
#define CORE_GRAPHQL_LEXER_H

#include "base/str.h"

enum { GRAPHQL_NESTING_MAX = 256 };

enum graphql_token {
	GRAPHQL_END,
	GRAPHQL_INVALID, /* the lexer stays at this token */
	GRAPHQL_NAME,
	GRAPHQL_NUMBER,	      /* not validated */
	GRAPHQL_STRING,	      /* with its quotes; escapes are not validated */
	GRAPHQL_BLOCK_STRING, /* without its quotes */
	GRAPHQL_PUNCTUATOR,
};

/* Which strings and comments are valid. */
enum graphql_tolerance {
	GRAPHQL_UNDISPUTED, /* those on whose end all known servers agree */
	GRAPHQL_PLAIN,	    /* no \u, no " or \ in a block string, printable ASCII comments */
	GRAPHQL_LENIENT,    /* all, as the specification splits them; also a stray . or + */
};

/* Copy it to remember a position. */
struct graphql_lexer {
	enum graphql_tolerance tolerance;
	enum graphql_token token; /* the current one */
	struct str text;	  /* of that token */
	struct str rest;
};

/* Start at the first token. The document is borrowed. */
void graphql_lexer_init(struct graphql_lexer *lexer, struct str document);
void graphql_lexer_init_with(struct graphql_lexer *lexer, struct str document,
			     enum graphql_tolerance tolerance);
void graphql_lexer_next(struct graphql_lexer *lexer);

/* Whether the current token is this name or punctuator. graphql_take() also moves past it. */
bool graphql_is_at(const struct graphql_lexer *lexer, const char *text);
bool graphql_take(struct graphql_lexer *lexer, const char *text);

/* Take the current token if it is a name; otherwise return an empty string. */
struct str graphql_take_name(struct graphql_lexer *lexer);

bool graphql_is_name(struct str text);

enum graphql_strings { GRAPHQL_STRINGS_ANYWHERE, GRAPHQL_STRINGS_IN_ARGUMENTS };

/*
 * Move past the current token or, if it is an opening bracket, past its closing one. False at an
 * invalid token, a misplaced string or bracket, the end, or GRAPHQL_NESTING_MAX.
 */
bool graphql_skip(struct graphql_lexer *lexer, enum graphql_strings strings);

#endif
