/*
 * Reads JSON with comments and trailing commas. Only the structure is read here; json_read() checks
 * and decodes each scalar. A name may occur twice, as hosts allow.
 */
#include "base/err.h"
#include "core/text.h"
#include "mcp/install/document.h"
#include "json/scan.h"

static int skip_space(struct document *document)
{
	while (document_sees(document, " \t\r\n/")) {
		struct str rest = document_rest(document);

		if (rest.at[0] != '/') {
			do
				document->at++;
			while (document->at < document->text.len &&
			       document->text.at[document->at] == ' ');
		} else if (document_accept(document, "//")) {
			while (document_rest(document).len && !document_sees(document, "\r\n"))
				document->at++;
		} else if (str_starts_with(rest, STR("/*"))) {
			const char *end = memmem(rest.at + 2, rest.len - 2, "*/", 2);

			if (!end)
				return document_invalid(document, "this comment is not closed");
			document->at += (size_t)(end - rest.at) + 2;
		} else {
			break;
		}
	}
	return 0;
}

/* A number or literal, which a comment may follow directly. */
static struct str first_word(struct str rest)
{
	return str_of(rest.at, text_span_until(rest, STR(" \t\r\n,]}/[{\0")));
}

static int read_scalar(struct document *document, struct str *out_text)
{
	struct str rest = document_rest(document);
	bool is_string = document_sees(document, "\"");
	struct str text = is_string ? json_first_string(rest) : first_word(rest);
	struct json_value *value;
	struct json_error unused;
	struct arena scratch;
	int r;

	arena_init(&scratch, document->mem->ceiling);
	r = json_read(text, &json_limits_lenient, &scratch, &value, &unused);
	if (r == 0)
		*out_text = is_string ? arena_str(document->mem, value->string) : text;
	arena_fini(&scratch);
	if (r == JSON_REFUSED)
		return document_invalid(document, is_string
							  ? "this string is not closed, or has an "
							    "invalid escape or control character"
							  : "expected a value");
	document->at += text.len;
	return r == 0 && out_text->at ? 0 : FAIL_MEMORY;
}

static int read_member(struct document *document, struct document_node *table,
		       struct document_node **out_member)
{
	struct document_node *member = document_add(document, table);
	int r;

	if (!member)
		return FAIL_MEMORY;
	*out_member = member;
	member->key_begin = member->name_begin = document->at;
	if (!document_sees(document, "\""))
		return document_invalid(document, "expected a name in double quotes");
	r = read_scalar(document, &member->name);
	if (r == 0)
		r = skip_space(document);
	if (r == 0 && !document_accept(document, ":"))
		return document_invalid(document, "expected a colon");
	return r == 0 ? skip_space(document) : r;
}

int document_read_json(struct document *document)
{
	static const struct document_syntax syntax = {skip_space, read_member, read_scalar};
	int r = skip_space(document);

	if (r != 0 || !document_rest(document).len)
		return r;
	if (!document_sees(document, "{"))
		return document_invalid(document, "expected a JSON object");
	r = document_read_value(document, &syntax, document->root, 0);
	if (r == 0)
		r = skip_space(document);
	if (r == 0 && document_rest(document).len)
		return document_invalid(document, "expected the end of the file");
	return r;
}
