/* Names as lists of words (see words.h). */
#include "core/rules/words.h"

static bool is_lower(char c)
{
	return c >= 'a' && c <= 'z';
}

static bool is_upper(char c)
{
	return c >= 'A' && c <= 'Z';
}

struct words words_of(struct str text)
{
	struct words name = {.whole = " ", .split = " "};
	size_t whole_len = 1, split_len = 1;

	for (size_t i = 0; text.len <= WORDS_NAME_MAX && i < text.len; i++) {
		char c = ascii_lower(text.at[i]);

		if (!is_lower(c))
			continue;
		if (split_len > 1 && (!is_lower(ascii_lower(text.at[i - 1])) ||
				      (is_lower(text.at[i - 1]) && is_upper(text.at[i]))))
			name.split[split_len++] = ' ';
		name.whole[whole_len++] = name.split[split_len++] = c;
	}
	name.whole[whole_len] = name.split[split_len] = ' ';
	return name;
}

bool words_are(const char *list, const struct words *name)
{
	return strstr(list, name->whole) != NULL;
}

/* `word` points at the space before it. */
static bool is_listed(const char *list, const char *word)
{
	return memmem(list, strlen(list), word, strcspn(word + 1, " ") + 2) != NULL;
}

bool words_include(const char *list, const struct words *name)
{
	for (const char *at = name->split; at[1]; at = strchr(at + 1, ' ')) {
		if (is_listed(list, at))
			return true;
	}
	return false;
}

bool words_end_in(const char *list, const struct words *name)
{
	const char *last = name->split;

	for (const char *at = name->split; at[1]; at = strchr(at + 1, ' '))
		last = at;
	return is_listed(list, last);
}
