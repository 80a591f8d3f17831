/*
 * Texts with names in braces.
 *
 * Only the five names are filled in, each where it stands in braces exactly; so bodies, which are
 * full of braces, need no escapes. What is filled in was made by the drill and needs none either,
 * but the id: it comes from the API, goes into URLs alone, and is percent-encoded there.
 */
#include "drill/scenario/names.h"

#include "base/buf.h"
#include "core/text.h"

enum { FILLED_MAX = 1024 * 1024 };

static bool find(struct str name, const struct names *names, enum names_as as, struct str *out)
{
	if (str_equal(name, STR("marker")))
		*out = names->marker;
	else if (str_equal(name, STR("run")))
		*out = names->run;
	else if (str_equal(name, STR("case")))
		*out = names->test_case;
	else if (str_equal(name, STR("key")))
		*out = names->key;
	else if (str_equal(name, STR("id")) && as == NAMES_URL && names->id.len)
		*out = names->id;
	else
		return false;
	return true;
}

/* The text between the brace at `at` and the next closing one; NULL: there is none. */
static struct str braced(struct str text, size_t at)
{
	struct str rest = str_from_index(text, at + 1);
	size_t end = str_find(rest, '}');

	return end == rest.len ? str_of(NULL, 0) : str_of(rest.at, end);
}

struct str names_fill(struct str text, const struct names *names, enum names_as as,
		      struct arena *mem)
{
	struct str name, value;
	struct buf out;

	buf_init(&out, FILLED_MAX);
	for (size_t at = 0; at < text.len; at++) {
		name = text.at[at] == '{' ? braced(text, at) : str_of(NULL, 0);
		if (name.at && find(name, names, as, &value)) {
			if (as == NAMES_PLAIN)
				buf_append_str(&out, value);
			else
				text_append_encoded(&out, value);
			at += name.len + 1;
		} else {
			buf_append_byte(&out, text.at[at]);
		}
	}
	return text_take(&out, mem);
}

bool names_tell_apart(struct str text)
{
	return str_contains(text, STR("{marker}")) || str_contains(text, STR("{key}"));
}

static bool is_word(struct str text)
{
	return text.len &&
	       str_span(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_") == text.len;
}

bool names_has(struct str name)
{
	const struct names all = {.id = STR("x")};
	struct str ignored;

	return find(name, &all, NAMES_URL, &ignored);
}

struct str names_unknown(struct str text, bool knows_id)
{
	const struct names all = {.id = knows_id ? STR("x") : STR("")};
	struct str ignored;

	for (size_t at = 0; at < text.len; at++) {
		struct str name = text.at[at] == '{' ? braced(text, at) : str_of(NULL, 0);

		if (at > 0 && text.at[at - 1] == '$' && !names_has(name))
			continue; /* an escaped variable */
		if (name.at && is_word(name) && !find(name, &all, NAMES_URL, &ignored))
			return name;
	}
	return str_of(NULL, 0);
}
