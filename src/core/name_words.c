/* The one word splitter. Anything but an ASCII letter separates words, as in CGI's names. */
#include "core/name_words.h"

#include "core/text.h"

static bool is_lower(char c)
{
	return c >= 'a' && c <= 'z';
}

static bool is_letter(char c)
{
	return is_lower(ascii_lower(c));
}

/* At the capital of `getPage` and the Q of `SQLQuery`, but not within `URLs`. */
static bool starts_word(struct str text, size_t i)
{
	if (is_lower(text.at[i]))
		return false;
	if (is_lower(text.at[i - 1]))
		return true;
	return i + 2 < text.len && is_lower(text.at[i + 1]) && is_lower(text.at[i + 2]);
}

bool name_next_word(struct str *rest, enum name_case mode, struct str *out_word)
{
	size_t len = 1;

	while (rest->len && !is_letter(rest->at[0]))
		*rest = str_from_index(*rest, 1);
	if (!rest->len)
		return false;
	while (len < rest->len && is_letter(rest->at[len]) &&
	       (mode == NAME_CASE_IGNORED || !starts_word(*rest, len)))
		len++;
	*out_word = str_of(rest->at, len);
	*rest = str_from_index(*rest, len);
	return true;
}

bool name_split(struct str name, struct name_words *out)
{
	struct str word;

	out->count = 0;
	if (!text_is_ascii(name))
		return false;
	while (name_next_word(&name, NAME_CASE_SPLITS, &word)) {
		if (out->count == NAME_WORDS_MAX)
			return false;
		out->at[out->count++] = word;
	}
	return true;
}

static bool matches(struct str name, struct str wanted)
{
	if (wanted.at[0] == '*')
		return name.len >= wanted.len - 1 &&
		       str_equal_nocase(str_from_index(name, name.len - (wanted.len - 1)),
					str_from_index(wanted, 1));
	if (wanted.at[wanted.len - 1] == '*')
		return str_starts_with_nocase(name, str_of(wanted.at, wanted.len - 1));
	return text_names_header(name, wanted);
}

bool name_is_among(struct str name, const char *names)
{
	while (name.len && *names) {
		const char *end = strchrnul(names, ' ');

		if ((*names == '*' || ascii_lower(*names) == ascii_lower(*name.at)) &&
		    matches(name, str_of(names, (size_t)(end - names))))
			return true;
		names = *end ? end + 1 : end;
	}
	return false;
}
