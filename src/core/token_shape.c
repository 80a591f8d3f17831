/* Value heuristics (see token_shape.h). A wrong guess should hide an ID, not show a secret. */
#include "core/token_shape.h"

enum {
	RANDOM_MIN = 20,    /* characters */
	PREFIXED_MIN = 8,   /* characters after a vendor's prefix */
	OBJECT_ID_MAX = 24, /* characters after the prefix of an object ID */
	CARD_DIGITS_MIN = 15,
	CARD_DIGITS_MAX = 16,
};

static const char token_prefixes[] =
	"sk_ sk- rk_ whsec_ cfk_ tk_ ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ glpat- xoxa- xoxb- xoxp- "
	"xoxr- xoxs- xapp- AKIA ASIA AIza ya29. eyJ SG. hf_ hvs. npm_ pypi- shpat_ shpss_ dop_v1_ "
	"lin_api_ ntn_ sq0atp-";
static const char object_prefixes[] =
	"acct_ ch_ cus_ evt_ in_ pi_ pm_ po_ price_ prod_ re_ seti_ si_ sub_ tr_ txn_";

/* What follows the first of the space-separated `prefixes` that `word` has; empty without one. */
static struct str after_prefix(struct str word, const char *prefixes)
{
	struct str rest = str_from(prefixes), prefix;

	while (str_split(&rest, ' ', &prefix)) {
		if (str_starts_with(word, prefix))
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
