/*
 * Patterns of JSON Schema (ECMA-262) as Perl-style patterns of the configuration.
 *
 * The two agree on almost everything. Where they differ the pattern is rewritten or dropped,
 * because one that means something else would reject valid requests.
 */
#include "config/openapi/import_parts.h"

#include "config/settings/pattern.h"
#include "core/text.h"

#include <ctype.h>

#define SPACES "\\s\\p{Z}\\x{feff}"

struct translation {
	struct str text;
	size_t at;
	struct buf *out;
	bool is_in_bracket;
	bool is_hopeless;
};

static char peek(const struct translation *t, size_t ahead)
{
	return t->at + ahead < t->text.len ? t->text.at[t->at + ahead] : '\0';
}

static bool contains(const struct translation *t, const char *part)
{
	return text_contains_nocase(t->text, str_from(part));
}

static bool has_negative_lookaround(const struct translation *t)
{
	return contains(t, "(?!") || contains(t, "(?<!");
}

static void take_code_point(struct translation *t, size_t digits)
{
	buf_append_str(t->out, STR("\\x{"));
	for (size_t i = 0; i < digits; i++, t->at++) {
		t->is_hopeless |= hex_digit(peek(t, 0)) < 0;
		buf_append_byte(t->out, peek(t, 0));
	}
	buf_append_byte(t->out, '}');
}

static void take_escape(struct translation *t)
{
	char c = peek(t, 1);

	t->at += 2;
	if (c == 's')
		buf_append_str(t->out, t->is_in_bracket ? STR(SPACES) : STR("[" SPACES "]"));
	else if (c == 'u' || c == 'x')
		take_code_point(t, c == 'u' ? 4 : 2);
	else if (c && strchr("<>`'", c))
		buf_append_byte(t->out, c);
	else if (c && (!isalnum((unsigned char)c) || strchr("dDwWSbBnrtfpP", c)))
		buf_printf(t->out, "\\%c", c);
	else
		t->is_hopeless = true;
	/* PCRE2's \S includes non-ASCII spaces, which is harmless unless it is negated. */
	t->is_hopeless |= c == 'S' && (contains(t, "[^") || has_negative_lookaround(t));
	if (c == 's' && t->is_in_bracket && peek(t, 0) == '-') {
		buf_append_str(t->out, STR("\\-"));
		t->at++;
	}
}

static void take(struct translation *t)
{
	char c = peek(t, 0), next = peek(t, 1);

	if (c == '\\') {
		take_escape(t);
		return;
	}
	if (c == '[') /* nested classes, [] and [^] */
		t->is_hopeless |=
			t->is_in_bracket || next == ']' || (next == '^' && peek(t, 2) == ']');
	if (c == '[' || c == ']')
		t->is_in_bracket = c == '[';
	if (c == '.' && !t->is_in_bracket && has_negative_lookaround(t))
		buf_append_str(t->out, STR("[^\\n\\r\\x{2028}\\x{2029}]"));
	else
		buf_append_byte(t->out, c);
	t->at++;
}

/* Without Perl-only syntax a pattern is read as POSIX, which differs in these cases. */
static bool differs_in_posix(const struct translation *t)
{
	return (contains(t, "[") && contains(t, "\\")) || contains(t, "+?") || contains(t, "}?");
}

bool import_pattern(struct str pattern, struct buf *out)
{
	struct translation t = {.text = pattern, .out = out};
	char detail[PATTERN_DETAIL_MAX];
	struct matcher matcher;
	int r;

	if (pattern.len == 0 || pattern.len > SETTINGS_PATTERN_MAX || pattern.at[0] == '/' ||
	    contains(&t, "${") || contains(&t, "{,") || contains(&t, "(*"))
		return false;
	if (differs_in_posix(&t))
		buf_append_str(out, STR("(?:"));
	while (!t.is_hopeless && t.at < pattern.len)
		take(&t);
	if (differs_in_posix(&t))
		buf_append_byte(out, ')');
	if (t.is_hopeless || out->is_spoiled || buf_append_byte(out, '\0') != 0)
		return false;
	out->len--;
	r = pattern_compile(buf_str(out), &matcher, detail);
	if (r == 0)
		matcher_fini(&matcher);
	return r == 0;
}
