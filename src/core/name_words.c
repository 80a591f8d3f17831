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

static bool matches(struct str name, struct str wanted)
{
	if (wanted.at[0] == '*')
		return str_ends_with_nocase(name, str_from_index(wanted, 1));
	if (wanted.at[wanted.len - 1] == '*')
		return str_starts_with_nocase(name, str_of(wanted.at, wanted.len - 1));
	return text_names_header(name, wanted);
}

bool name_is_among(struct str name, const char *list)
{
	while (name.len && *list) {
		const char *end = strchrnul(list, ' ');

		if ((*list == '*' || ascii_lower(*list) == ascii_lower(*name.at)) &&
		    matches(name, str_of(list, (size_t)(end - list))))
			return true;
		list = *end ? end + 1 : end;
	}
	return false;
}

bool name_is_exactly_among(struct str name, const char *list)
{
	struct str rest = str_from(list), entry;

	while (str_split(&rest, ' ', &entry)) {
		if (str_equal(name, entry))
			return true;
	}
	return false;
}

bool name_has_word(struct str name, const char *list)
{
	struct str word;

	while (name_next_word(&name, NAME_CASE_IGNORED, &word)) {
		if (word.len > 2 && name_is_among(word, "*id"))
			word.len -= 2;
		if (word.len > 1 && name_is_among(word, list))
			return true;
	}
	return false;
}

/* Where `ending` starts in `name`; name.len if the name ends otherwise. */
static size_t find_ending(struct str name, struct str ending)
{
	size_t at = name.len;

	for (size_t i = ending.len; i > 0; i--) {
		if (ending.at[i - 1] == '*')
			return at;
		while (at > 0 && !is_letter(name.at[at - 1]))
			at--;
		if (at == 0 || ascii_lower(name.at[--at]) != ascii_lower(ending.at[i - 1]))
			return name.len;
	}
	return at > 0 && is_letter(name.at[at - 1]) ? name.len : at;
}

/* Tries only the endings that have the name's last letter, and the last one in the list. */
struct str name_without_ending(struct str name, const char *endings)
{
	size_t at = name.len;
	char tail[] = "  ";

	for (size_t i = name.len; i > 0 && !is_letter(tail[0]); i--)
		tail[0] = ascii_lower(name.at[i - 1]);
	for (const char *end = endings; at == name.len && is_letter(tail[0]) && *end;) {
		const char *found = strstr(end, tail), *start;

		start = end = found ? found + 1 : end + strlen(end);
		while (start > endings && start[-1] != ' ')
			start--;
		at = find_ending(name, str_of(start, (size_t)(end - start)));
	}
	return str_of(name.at, at);
}

bool name_has_ending(struct str name, const char *endings)
{
	return name_without_ending(name, endings).len < name.len;
}

static bool starts_with_part(struct str text, struct str part)
{
	size_t matched = 0;

	for (size_t i = 0; i < text.len && matched < part.len; i++) {
		if (ascii_lower(text.at[i]) == part.at[matched])
			matched++;
		else if (!matched || str_find(STR("-_$"), text.at[i]) == 3)
			return false;
	}
	return matched == part.len;
}

bool name_contains(struct str text, const char *parts)
{
	struct str rest = str_from(parts), part;

	while (str_split(&rest, ' ', &part)) {
		for (size_t i = 0; i < text.len; i++) {
			if (starts_with_part(str_from_index(text, i), part))
				return true;
		}
	}
	return false;
}

static struct words split(struct str name)
{
	struct words words = {0};
	struct str word;

	while (name_next_word(&name, NAME_CASE_SPLITS, &word)) {
		if (words.count == WORDS_MAX)
			return (struct words){0};
		words.at[words.count++] = word;
	}
	return words;
}

struct words words_of_operation(struct str name)
{
	return split(text_is_ascii(name) ? name : STR(""));
}

struct words words_of(struct str text)
{
	return split(text.len <= WORDS_NAME_MAX ? text : STR(""));
}

bool words_are(const char *list, const struct words *name)
{
	char whole[WORDS_NAME_MAX] = "";
	size_t len = 0;

	for (size_t i = 0; i < name->count; len += name->at[i++].len) {
		if (name->at[i].len > sizeof(whole) - len)
			return false;
		memcpy(whole + len, name->at[i].at, name->at[i].len);
	}
	return name_is_among(str_of(whole, len), list);
}

bool words_include(const char *list, const struct words *name)
{
	for (size_t i = 0; i < name->count; i++) {
		if (name_is_among(name->at[i], list))
			return true;
	}
	return false;
}

bool words_end_in(const char *list, const struct words *name)
{
	return name->count && name_is_among(name->at[name->count - 1], list);
}
