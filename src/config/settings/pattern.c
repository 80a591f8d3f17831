/*
 * Patterns are POSIX extended (with the GNU escapes) or Perl-style, and both run on PCRE2.
 *
 * A pattern is read as POSIX, and rewritten where PCRE2 would read it differently: a backslash in
 * brackets, stacked quantifiers, an unmatched `)`, {,n}, \< and \>. If it turns out to use syntax
 * that only Perl has, such as \d or (?i), it is read again as Perl. Text that would compile but
 * could not mean what its author intended is rejected.
 */
#include "config/settings/pattern.h"

#include "base/err.h"
#include "config/settings.h"

#include <ctype.h>

#define DIGITS "0123456789"

enum { GROUPS_MAX = 32 };

static const char delimited[] =
	"the slashes around it would be matched literally (remove them, and write /i as (?i))";

struct rewrite {
	const char *at; /* the rest of the pattern */
	struct buf *out;
	bool is_perl;
	bool saw_perl;
	size_t atom;		   /* offset in `out` of what a quantifier would repeat */
	bool is_quantified;	   /* that atom already has a quantifier */
	size_t groups[GROUPS_MAX]; /* offsets of the open groups */
	size_t depth;
	const char *error;
};

static bool is_in(char c, const char *set)
{
	return c != '\0' && strchr(set, c);
}

static void copy(struct rewrite *w, size_t count)
{
	count = strnlen(w->at, count);
	buf_append(w->out, w->at, count);
	w->at += count;
}

static void copy_through(struct rewrite *w, const char *end)
{
	const char *found = strstr(w->at, end);

	copy(w, found ? (size_t)(found - w->at) + strlen(end) : strlen(w->at));
}

static void replace(struct rewrite *w, size_t count, const char *text)
{
	buf_append_str(w->out, str_from(text));
	w->at += count;
}

/* In POSIX brackets a backslash is an ordinary character. */
static void rewrite_bracket_backslash(struct rewrite *w)
{
	char next = w->at[1];

	if (is_in(next, "dDwWsSnrt") || (next == '-' && w->at[2] != ']') ||
	    (is_in(next, "pPx") && w->at[2] == '{') ||
	    (is_in(next, "xu") && hex_digit(w->at[2]) >= 0))
		w->saw_perl = true;
	if (next == ']' && w->at[2 + strcspn(w->at + 2, "[]")] == ']')
		w->error = "\\] in brackets is ambiguous (put a literal ] first, as in []a], and "
			   "write a backslash as \\\\)";
	if (next == '\\')
		replace(w, 1, "\\\\"); /* the second one of a pair escapes nothing either */
	replace(w, 1, "\\\\");
}

static void rewrite_bracket_item(struct rewrite *w)
{
	const char *at = w->at;

	if (at[0] == '[' && at[1] == ':') {
		copy_through(w, ":]");
	} else if (at[0] == '[' && is_in(at[1], ".=") && at[2] && at[3] == at[1] && at[4] == ']') {
		buf_printf(w->out, "\\x%02x", (unsigned char)at[2]);
		w->at += strlen("[.x.]");
	} else if (at[0] == '\\' && w->is_perl) {
		copy(w, 2);
		if (is_in(at[1], "dDwWsS") && at[2] == '-')
			replace(w, 1, "\\-"); /* [\w-.] has no range */
	} else if (at[0] == '\\') {
		rewrite_bracket_backslash(w);
	} else {
		if (is_in(at[0], ".="))
			buf_append_byte(w->out, '\\'); /* PCRE2 rejects [.a.] */
		copy(w, 1);
	}
}

static void rewrite_bracket(struct rewrite *w)
{
	copy(w, w->at[1] == '^' ? 2 : 1);
	if (*w->at == ']')
		copy(w, 1);
	while (*w->at && *w->at != ']')
		rewrite_bracket_item(w);
	copy(w, 1);
}

static void rewrite_escape(struct rewrite *w)
{
	static const char gnu[] = "<>`'";
	static const char *const anchors[] = {"\\b(?=\\w)", "\\b(?<=\\w)", "\\A", "\\z"};
	char c = w->at[1];

	if (isalpha((unsigned char)c) && !is_in(c, "wWsSbB"))
		w->saw_perl = true;
	if (is_in(c, "123456789"))
		w->error = "back-references are not supported";
	if (c == '\\' && is_in(w->at[2], "dwsDWS") && is_in(w->at[3], "+*{"))
		w->error = "a doubled backslash matches a backslash (inside single quotes, write "
			   "one, as in \\d+)";
	if (is_in(c, "<>") && w->is_perl)
		w->error = "\\< and \\> are ambiguous in a Perl-style pattern (use \\b for a word "
			   "boundary, or drop the backslash)";
	if (is_in(c, gnu) && !w->is_perl)
		replace(w, 2, anchors[strchr(gnu, c) - gnu]);
	else if (c == 'Q')
		copy_through(w, "\\E");
	else if (is_in(c, "pPxoN") && w->at[2] == '{')
		copy_through(w, "}");
	else
		copy(w, 2);
}

/* POSIX reads a*+ as (a*)+ and a+? as (a+)?. */
static void group_atom(struct rewrite *w)
{
	const struct str open = STR("(?:");
	size_t length = w->out->len - w->atom;

	if (buf_append_str(w->out, open) != 0)
		return;
	memmove(w->out->at + w->atom + open.len, w->out->at + w->atom, length);
	memcpy(w->out->at + w->atom, open.at, open.len);
	buf_append_byte(w->out, ')');
}

static void rewrite_quantifier(struct rewrite *w)
{
	size_t length;

	if (w->is_quantified && !w->is_perl)
		group_atom(w);
	w->is_quantified = true;
	if (*w->at != '{') {
		copy(w, 1);
		return;
	}
	replace(w, 1, w->at[1] == ',' ? "{0" : "{");
	length = strspn(w->at, DIGITS);
	if (w->at[length] == ',')
		length += 1 + strspn(w->at + length + 1, DIGITS);
	if (length == 0 || w->at[length] != '}')
		w->error = "{ does not start a repeat count such as {2,5} (write a literal one as "
			   "\\{)";
	copy(w, length + 1);
}

static void open_group(struct rewrite *w)
{
	w->saw_perl = w->saw_perl || is_in(w->at[1], "?*");
	if (w->depth == GROUPS_MAX)
		w->error = "parentheses are nested more than 32 deep";
	else
		w->groups[w->depth++] = w->out->len;
	replace(w, 1, w->is_perl ? "(" : "(?:");
}

static void close_group(struct rewrite *w)
{
	if (w->depth > 0)
		w->atom = w->groups[--w->depth];
	else if (!w->is_perl)
		buf_append_byte(w->out, '\\');
	copy(w, 1);
}

static void rewrite_item(struct rewrite *w)
{
	char c = *w->at;

	if (is_in(c, "*+?{")) {
		rewrite_quantifier(w);
		return;
	}
	if (((unsigned char)c & 0xc0) != 0x80)
		w->atom = w->out->len;
	w->is_quantified = false;
	if (c == '$' && isupper((unsigned char)w->at[1]))
		w->error = "text after $ can never match (write a variable as ${NAME} and a dollar "
			   "sign as \\$)";
	if (c == '$' && w->at[1] == '/')
		w->error = delimited;
	if (c == '\b')
		w->error = "YAML reads \\b in double quotes as a backspace (use single quotes)";
	if (c == '[')
		rewrite_bracket(w);
	else if (c == '\\')
		rewrite_escape(w);
	else if (c == '(')
		open_group(w);
	else if (c == ')')
		close_group(w);
	else
		copy(w, 1);
}

/* What follows the second slash of /text/flags; NULL if the pattern has another form. */
static const char *flags_of(const char *text)
{
	const char *at = text + 1;

	if (text[0] != '/' || !*at || *at == '/')
		return NULL;
	while (*at && *at != '/')
		at += at[0] == '\\' && at[1] ? 2 : 1;
	return *at && at[1 + strspn(at + 1, "gimsux")] == '\0' ? at + 1 : NULL;
}

/* /admin/ and /admin/ui may be paths, but no path ends in these flags. */
static bool is_delimited(const char *text)
{
	const char *flags = flags_of(text);

	return strncmp(text, "/^", 2) == 0 ||
	       (flags &&
		(strcmp(flags, "i") == 0 || strcmp(flags, "gi") == 0 || strcmp(flags, "ig") == 0));
}

/* Returns NULL, or why the pattern is rejected. */
static const char *rewrite(struct str text, struct buf *out)
{
	struct rewrite w = {.at = text.at, .out = out};

	if (text.len > SETTINGS_PATTERN_MAX)
		return "it is longer than 512 bytes";
	if (str_find(text, '\0') < text.len)
		return "it contains a NUL character";
	if (is_delimited(text.at))
		return delimited;
	while (*w.at) {
		rewrite_item(&w);
		if (w.saw_perl && !w.is_perl) {
			buf_clear(out);
			w = (struct rewrite){.at = text.at, .out = out, .is_perl = true};
		}
	}
	return w.error;
}

int pattern_compile(struct str text, struct matcher *out_matcher,
		    char out_detail[PATTERN_DETAIL_MAX])
{
	const char *error;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = MATCHER_TEXT_MAX};
	int r = PATTERN_WRONG;

	error = rewrite(text, &out);
	if (error)
		snprintf(out_detail, PATTERN_DETAIL_MAX, "%s", error);
	else
		r = out.is_spoiled ? fail(FAIL_MEMORY)
				   : matcher_init(out_matcher, buf_str(&out), out_detail);
	return r;
}

/* `at` is the character after a backslash. */
static const char *doubt_of_escape(const char *at, const char **out_fix)
{
	if (at[0] == '|') {
		*out_fix = "write alternatives as a|b, or a literal bar as [|]";
		return "matches \\| as a literal bar";
	}
	if (at[0] == '\\' && ((is_in(at[1], "dwsDWSb") && !isalpha((unsigned char)at[2])) ||
			      (at[1] == '.' && !is_in(at[2], "+*{")))) {
		*out_fix = "inside single quotes write one backslash, or a literal one as [\\\\]";
		return "matches \\\\ as a literal backslash";
	}
	return NULL;
}

const char *pattern_doubt(const char *text, const char **out_fix)
{
	const char *doubt = NULL;

	if (flags_of(text)) {
		*out_fix = "remove the slashes and flags, or write the first slash as [/]";
		return "matches the slashes around it literally";
	}
	for (const char *at = text; !doubt && *at; at++) {
		if (at[0] == '\\' && at[1])
			doubt = doubt_of_escape(++at, out_fix);
	}
	return doubt;
}
