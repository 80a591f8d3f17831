/* Finds and names invisible spaces (see odd_space.h). */
#include "config/yaml/odd_space.h"

static const struct {
	const char *bytes, *name;
} spaces[] = {
	{"\u00a0", "a no-break space (U+00A0)"},
	{"\u2007", "a figure space (U+2007)"},
	{"\u2009", "a thin space (U+2009)"},
	{"\u200b", "a zero-width space (U+200B)"},
	{"\u202f", "a narrow no-break space (U+202F)"},
	{"\u3000", "an ideographic space (U+3000)"},
};

static const char *at_start(struct str text)
{
	for (size_t i = 0; i < sizeof(spaces) / sizeof(spaces[0]); i++) {
		if (str_starts_with(text, str_from(spaces[i].bytes)))
			return spaces[i].name;
	}
	return NULL;
}

const char *odd_space_within(struct str text)
{
	const char *name = NULL;

	for (; !name && text.len; text = str_from_index(text, 1))
		name = at_start(text);
	return name;
}

const char *odd_space_at_edge(struct str text)
{
	size_t last = text.len ? text.len - 1 : 0;

	while (last && ((unsigned char)text.at[last] & 0xc0) == 0x80)
		last--;
	return at_start(text) ? at_start(text) : at_start(str_from_index(text, last));
}

const char *odd_space_after_key(struct str text)
{
	size_t colon = str_find(text, ':');

	return colon < str_find(text, ' ') ? at_start(str_from_index(text, colon + 1)) : NULL;
}
