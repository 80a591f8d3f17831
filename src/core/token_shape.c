/* Value heuristics (see token_shape.h). A wrong guess should hide an ID, not show a secret. */
#include "core/token_shape.h"

#include "core/name.h"
#include "core/name_words.h"
#include "vendor_facts.h"

enum {
	RANDOM_MIN = 20,    /* characters */
	PREFIXED_MIN = 8,   /* characters after a vendor's prefix */
	OBJECT_ID_MAX = 24, /* characters after the prefix of an object ID */
	TYPE_MAX = 10,	    /* letters in the prefix of any other ID */
	TYPED_ID_MAX = 32,  /* characters after that prefix */
	WORD_MAX = 15,	    /* letters of a word in a name */
	STRETCH_MIN = 10,   /* letters and digits in a row, somewhere in a base64 token */
	ULID_LENGTH = 26,
	CARD_DIGITS_MIN = 15,
	CARD_DIGITS_MAX = 16,
};

/* The gateway's API keys, JWTs, and the lists of vendor_facts/prefixes.txt. */
static const char token_prefixes[] = "cfk_ eyJ " VENDOR_TOKEN_PREFIXES;
static const char object_prefixes[] = VENDOR_OBJECT_PREFIXES;

/* What follows the first of the space-separated `prefixes` that `word` has; empty without one. */
static struct str after_prefix(struct str word, const char *prefixes)
{
	for (const char *at = word.len && word.at[0] ? strchr(prefixes, word.at[0]) : NULL; at;
	     at = strchr(at + 1, word.at[0])) {
		struct str prefix =
			str_of(at, at == prefixes || at[-1] == ' ' ? strcspn(at, " ") : 0);

		if (prefix.len && str_starts_with(word, prefix))
			return str_from_index(word, prefix.len);
	}
	return STR("");
}

enum character { OTHER, DIGIT, LOWER, UPPER, CHARACTERS };

static enum character character_of(char c)
{
	if (c >= '0' && c <= '9')
		return DIGIT;
	if (c >= 'a' && c <= 'z')
		return LOWER;
	return c >= 'A' && c <= 'Z' ? UPPER : OTHER;
}

/* A long stretch of letters and digits, with both, as in hexadecimal and base32 tokens. */
static bool has_mixed_stretch(struct str word)
{
	size_t digits = 0, length = 0;

	for (size_t i = 0; i < word.len; i++) {
		enum character kind = character_of(word.at[i]);

		digits = kind == OTHER ? 0 : digits + (kind == DIGIT);
		length = kind == OTHER ? 0 : length + 1;
		if (length >= RANDOM_MIN && digits && digits < length)
			return true;
	}
	return false;
}

/* Base64 has far more capitals than camelCase, and changes case more often than a title. */
static bool has_random_case(struct str word)
{
	size_t counts[CHARACTERS] = {0}, changes = 0, letters;
	enum character last = OTHER;

	for (size_t i = 0; i < word.len; i++) {
		enum character kind = character_of(word.at[i]);

		counts[kind]++;
		changes += kind && last && kind != last && !(last == UPPER && kind == LOWER);
		last = kind;
	}
	letters = counts[LOWER] + counts[UPPER];
	return word.len >= RANDOM_MIN && changes >= 3 && 4 * counts[UPPER] >= letters &&
	       8 * counts[LOWER] > letters;
}

bool token_shape_matches(struct str word)
{
	struct str id = after_prefix(word, object_prefixes);

	if (after_prefix(word, token_prefixes).len >= PREFIXED_MIN)
		return true;
	if (id.len && id.len <= OBJECT_ID_MAX)
		return false;
	return has_mixed_stretch(word) || has_random_case(word);
}

/* Takes the next run of letters and digits off *rest. */
static bool next_stretch(struct str *rest, struct str *out_stretch)
{
	size_t start = 0, end;

	while (start < rest->len && character_of(rest->at[start]) == OTHER)
		start++;
	for (end = start; end < rest->len && character_of(rest->at[end]) != OTHER;)
		end++;
	*out_stretch = str_from_index(str_of(rest->at, end), start);
	*rest = str_from_index(*rest, end);
	return end > start;
}

static size_t count_of(struct str text, enum character kind)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += character_of(text.at[i]) == kind;
	return count;
}

static bool is_lower_case_name(struct str text)
{
	struct str word;

	while (next_stretch(&text, &word)) {
		if (word.len > WORD_MAX || count_of(word, LOWER) < word.len)
			return false;
	}
	return true;
}

bool token_shape_has_vendor_token(struct str text)
{
	for (size_t i = 0; i + PREFIXED_MIN < text.len; i++) {
		struct str rest;

		if (i && (character_of(text.at[i - 1]) != OTHER || text.at[i - 1] == '-' ||
			  text.at[i - 1] == '_'))
			continue;
		rest = after_prefix(str_from_index(text, i), token_prefixes);
		if (rest.len >= PREFIXED_MIN && !is_lower_case_name(rest))
			return true;
	}
	return false;
}

bool token_shape_is_prefixed_id(struct str word)
{
	struct str rest = word, type, id;

	if (!next_stretch(&rest, &type) || !next_stretch(&rest, &id) || rest.len ||
	    type.len + 1 + id.len != word.len || !strchr("_-", word.at[type.len]))
		return false;
	return type.len > 1 && type.len <= TYPE_MAX && count_of(type, LOWER) == type.len &&
	       id.len <= TYPED_ID_MAX && !name_is_credential(type) &&
	       !name_is_among(type, "*key pat api");
}

/* Hexadecimal, after up to two other characters as in 0x… and Twilio's SM…; or a ULID. */
static bool is_id(struct str stretch)
{
	size_t end = 2;

	while (end < stretch.len && hex_digit(stretch.at[end]) >= 0)
		end++;
	return end >= stretch.len ||
	       (stretch.len == ULID_LENGTH && stretch.at[0] == '0' && !count_of(stretch, LOWER));
}

bool token_shape_is_secret(struct str word)
{
	struct str rest = word, stretch;
	bool has_long_stretch = false;

	if (token_shape_has_vendor_token(word))
		return true;
	while (word.len >= RANDOM_MIN && next_stretch(&rest, &stretch)) {
		if (stretch.len < STRETCH_MIN || is_id(stretch))
			continue;
		if (has_mixed_stretch(stretch))
			return !token_shape_is_prefixed_id(word);
		has_long_stretch = true;
	}
	return has_long_stretch && has_random_case(word) && !token_shape_is_prefixed_id(word);
}

static bool passes_luhn(const char *digits, size_t count)
{
	int sum = 0;

	for (size_t i = 0; i < count; i++) {
		int digit = (digits[count - 1 - i] - '0') * (i % 2 ? 2 : 1);

		sum += digit > 9 ? digit - 9 : digit;
	}
	return sum % 10 == 0;
}

size_t token_shape_card(struct str text)
{
	char digits[CARD_DIGITS_MAX];
	size_t count = 0, at = 0;

	if (!text.len || text.at[0] < '2' || text.at[0] > '6')
		return 0;
	while (count < CARD_DIGITS_MAX && at < text.len && character_of(text.at[at]) == DIGIT) {
		digits[count++] = text.at[at++];
		if (count >= CARD_DIGITS_MIN && passes_luhn(digits, count) &&
		    (at == text.len || character_of(text.at[at]) == OTHER))
			return at;
		at += at < text.len && (text.at[at] == ' ' || text.at[at] == '-');
	}
	return 0;
}
