/*
 * Names of headers, cookies and query parameters.
 *
 * Vendors spell one idea in many ways (X-Api-Key, PRIVATE-TOKEN, api_key), so names are matched by
 * their words. Any punctuation separates words, as it does for servers that use CGI names.
 * Letter case never does, because a proxy may change it between two tries of one request. Words
 * that are run together, as in X-ShopDomain, are found by the name's ending instead.
 */
#include "gate/caller/names.h"

#include "core/text.h"

bool name_is_listed(struct str name, const struct text_list *names)
{
	for (size_t i = 0; i < names->count; i++) {
		if (text_names_header(name, names->texts[i]))
			return true;
	}
	return false;
}

bool name_is_routine(struct str name)
{
	return str_equal_nocase(name, STR("Host")) || str_equal_nocase(name, STR("Accept")) ||
	       str_equal_nocase(name, STR("Accept-Encoding")) ||
	       str_equal_nocase(name, STR("Connection")) ||
	       str_equal_nocase(name, STR("Content-Length")) ||
	       str_equal_nocase(name, STR("Content-Type")) ||
	       str_equal_nocase(name, STR("Idempotency-Key")) ||
	       str_equal_nocase(name, STR("User-Agent"));
}

static bool is_letter(char c)
{
	return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z';
}

static bool is_word_among(struct str word, const char *words)
{
	if (word.len > 2 && str_equal_nocase(str_from_index(word, word.len - 2), STR("id")))
		word.len -= 2;
	return word.len > 1 && name_is_among(word, words);
}

bool name_has_word(struct str name, const char *words)
{
	size_t start = 0;

	for (size_t i = 0; name.len && i <= name.len; i++) {
		if (i < name.len && is_letter(name.at[i]))
			continue;
		if (is_word_among(str_of(name.at + start, i - start), words))
			return true;
		start = i + 1;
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
		if (at == 0 || ascii_lower(name.at[--at]) != ending.at[i - 1])
			return name.len;
	}
	return at > 0 && is_letter(name.at[at - 1]) ? name.len : at;
}

struct str name_without_ending(struct str name, const char *endings)
{
	struct str rest = str_from(endings), ending;
	size_t at = name.len;

	while (at == name.len && str_split(&rest, ' ', &ending))
		at = find_ending(name, ending);
	return str_of(name.at, at);
}

bool name_has_ending(struct str name, const char *endings)
{
	return name_without_ending(name, endings).len < name.len;
}

bool name_is_secret(struct str name)
{
	return name_has_word(name, "*token *secret *password *passwd *pwd *passphrase *passcode "
				   "*bearer wsse") ||
	       name_has_ending(name, "pat pass");
}

void name_hash(struct hasher *hasher, struct str name)
{
	for (size_t i = 0; i < name.len; i++)
		hasher_add(hasher, &(char){ascii_lower(name.at[i])}, 1);
}

int64_t hasher_end_number(struct hasher *hasher)
{
	uint64_t number = 0;
	struct hash hash;

	hasher_end(hasher, &hash);
	for (size_t i = 0; i < sizeof(number); i++)
		number = number << 8 | hash.bytes[i];
	return (int64_t)(number >> 1 | 1);
}
