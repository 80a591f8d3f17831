/*
 * GraphQL tokens (GraphQL specification, "Source Text"). See graphql_lexer.h.
 */
#include "core/graphql_lexer.h"

#include "base/text_file.h"
#include "core/text.h"

#define BLOCK_QUOTES STR("\"\"\"")

static bool is_one_of(char c, struct str set)
{
	return str_find(set, c) < set.len;
}

/* Some lexers also end a line at these, which would end a comment early. */
static bool starts_disputed_break(struct str text, enum graphql_tolerance tolerance)
{
	if (tolerance == GRAPHQL_LENIENT)
		return false;
	if (tolerance == GRAPHQL_PLAIN)
		return text.at[0] < ' ' || text.at[0] > '~';
	return text_is_control(text.at[0]) || str_starts_with(text, STR("\xc2\x85")) ||
	       str_starts_with(text, STR("\xe2\x80\xa8")) ||
	       str_starts_with(text, STR("\xe2\x80\xa9"));
}

/* Stops at a disputed line break, which then is an invalid token. */
static struct str skip_ignored(struct str rest, enum graphql_tolerance tolerance)
{
	bool is_in_comment = false;

	for (; rest.len; rest = str_from_index(rest, 1)) {
		char c = rest.at[0];

		if (c == '\n' || str_starts_with(rest, STR("\r\n")) ||
		    (c == '\r' && tolerance == GRAPHQL_LENIENT))
			is_in_comment = false;
		else if (is_in_comment ? starts_disputed_break(rest, tolerance)
				       : !is_one_of(c, STR(" \t\r,#")))
			break;
		else if (c == '#')
			is_in_comment = true;
	}
	return rest;
}

/* A lexer that unescapes first could find a quote or an escape here. */
static bool starts_disputed_escape(struct str text, enum graphql_tolerance tolerance)
{
	if (tolerance == GRAPHQL_LENIENT || text.at[0] != '\\')
		return false;
	return (tolerance == GRAPHQL_PLAIN && str_starts_with(text, STR("\\u"))) ||
	       str_starts_with_nocase(text, STR("\\u0022")) ||
	       str_starts_with_nocase(text, STR("\\u005c"));
}

/* The length with both quotes; 0 if it is invalid. */
static size_t string_length(struct str rest, enum graphql_tolerance tolerance)
{
	for (size_t i = 1; i < rest.len; i++) {
		struct str here = str_from_index(rest, i);

		if (text_is_control(here.at[0]) || starts_disputed_escape(here, tolerance))
			return 0;
		if (here.at[0] == '"')
			return i + 1;
		i += here.at[0] == '\\';
	}
	return 0;
}

/* The same for a block string. Lexers disagree about a quote or backslash next to its end. */
static size_t block_length(struct str rest, enum graphql_tolerance tolerance)
{
	for (size_t i = BLOCK_QUOTES.len; i < rest.len; i++) {
		struct str here = str_from_index(rest, i);
		bool is_escape = str_starts_with(here, STR("\\\"\"\""));

		if (tolerance != GRAPHQL_LENIENT &&
		    (is_escape || str_starts_with(here, STR("\"\"\"\""))))
			return 0;
		if (str_starts_with(here, BLOCK_QUOTES))
			return i + BLOCK_QUOTES.len;
		if (tolerance == GRAPHQL_PLAIN && is_one_of(here.at[0], STR("\"\\")))
			return 0;
		i += is_escape ? BLOCK_QUOTES.len : 0;
	}
	return 0;
}

static size_t word_length(struct str rest, bool is_number)
{
	size_t length = 1;

	while (length < rest.len && (ascii_is_word(rest.at[length], "_") ||
				     (is_number && is_one_of(rest.at[length], STR(".+-")))))
		length++;
	return length;
}

static size_t measure(struct str rest, enum graphql_tolerance tolerance,
		      enum graphql_token *out_token)
{
	char c = rest.at[0];

	if (str_starts_with(rest, BLOCK_QUOTES)) {
		*out_token = GRAPHQL_BLOCK_STRING;
		return block_length(rest, tolerance);
	}
	if (c == '"') {
		*out_token = GRAPHQL_STRING;
		return string_length(rest, tolerance);
	}
	if (c == '-' || ascii_is_word(c, "_")) {
		*out_token = c == '-' || ascii_is_digit(c) ? GRAPHQL_NUMBER : GRAPHQL_NAME;
		return word_length(rest, *out_token == GRAPHQL_NUMBER);
	}
	*out_token = GRAPHQL_PUNCTUATOR;
	if (str_starts_with(rest, STR("...")))
		return strlen("...");
	if (tolerance == GRAPHQL_LENIENT && is_one_of(c, STR(".+")))
		return 1;
	return is_one_of(c, STR("!$():=@[]{}")) ? 1 : 0;
}

void graphql_lexer_next(struct graphql_lexer *lexer)
{
	struct str rest = skip_ignored(lexer->rest, lexer->tolerance);
	size_t length;

	if (lexer->token == GRAPHQL_INVALID)
		return;
	if (rest.len == 0) {
		*lexer = (struct graphql_lexer){.token = GRAPHQL_END};
		return;
	}
	length = measure(rest, lexer->tolerance, &lexer->token);
	if (length == 0)
		lexer->token = GRAPHQL_INVALID;
	lexer->text = str_of(rest.at, length);
	lexer->rest = str_from_index(rest, length);
	if (lexer->token == GRAPHQL_BLOCK_STRING)
		lexer->text = str_of(rest.at + BLOCK_QUOTES.len, length - 2 * BLOCK_QUOTES.len);
}

void graphql_lexer_init(struct graphql_lexer *lexer, struct str document)
{
	graphql_lexer_init_with(lexer, document, GRAPHQL_UNDISPUTED);
}

void graphql_lexer_init_with(struct graphql_lexer *lexer, struct str document,
			     enum graphql_tolerance tolerance)
{
	*lexer = (struct graphql_lexer){.tolerance = tolerance,
					.rest = text_file_without_bom(document)};
	graphql_lexer_next(lexer);
}

bool graphql_is_at(const struct graphql_lexer *lexer, const char *text)
{
	return (lexer->token == GRAPHQL_NAME || lexer->token == GRAPHQL_PUNCTUATOR) &&
	       str_equal(lexer->text, str_from(text));
}

bool graphql_take(struct graphql_lexer *lexer, const char *text)
{
	if (!graphql_is_at(lexer, text))
		return false;
	graphql_lexer_next(lexer);
	return true;
}

struct str graphql_take_name(struct graphql_lexer *lexer)
{
	struct str name = lexer->text;

	if (lexer->token != GRAPHQL_NAME)
		return STR("");
	graphql_lexer_next(lexer);
	return name;
}

bool graphql_is_name(struct str text)
{
	struct graphql_lexer lexer;

	graphql_lexer_init(&lexer, text);
	return text.len && graphql_take_name(&lexer).len == text.len;
}

bool graphql_skip(struct graphql_lexer *lexer, enum graphql_strings strings)
{
	static const char openers[] = "{([", closers[] = "})]";
	char expected[GRAPHQL_NESTING_MAX] = "";
	size_t depth = 0;

	do {
		bool is_punctuator = lexer->token == GRAPHQL_PUNCTUATOR;
		const char *opener = is_punctuator ? strchr(openers, lexer->text.at[0]) : NULL;

		if (lexer->token == GRAPHQL_END || lexer->token == GRAPHQL_INVALID ||
		    (opener && depth == GRAPHQL_NESTING_MAX))
			return false;
		if ((lexer->token == GRAPHQL_STRING || lexer->token == GRAPHQL_BLOCK_STRING) &&
		    strings == GRAPHQL_STRINGS_IN_ARGUMENTS && !memchr(expected, ')', depth))
			return false;
		if (opener)
			expected[depth++] = closers[opener - openers];
		else if (is_punctuator && strchr(closers, lexer->text.at[0]) &&
			 (depth == 0 || expected[--depth] != lexer->text.at[0]))
			return false;
		graphql_lexer_next(lexer);
	} while (depth > 0);
	return true;
}
