/*
 * Recognises signed requests (see signed_request.h). A false alarm only leaves a request unmarked,
 * so every doubt counts as a signature.
 */
#include "core/probe/signed_request.h"

#include "base/base64.h"
#include "core/name_words.h"
#include "core/query.h"
#include "core/text.h"

static const char signature_words[] = " signature signatures sig sign signed hmac digest checksum ";
/* Digits end a word: Content-MD5, x-amz-content-sha256, x-goog-hash. */
static const char digest_words[] = " md sha crc hash jws mac ";
static const char plain_schemes[] = " bearer basic token bot apikey key ssws zohooauthtoken ";
/* The last words, and any words, of names whose values are random without being signatures. */
static const char random_endings[] = " id key apikey token secret password nonce authorization ";
static const char random_words[] = " trace traceid traceparent tracestate baggage b newrelic "
				   "correlation cookie agent referer origin type match ";

enum { HEX_DIGEST_MIN = 32, BASE64_DIGEST_MIN = 22 }; /* the size of MD5 */

bool signed_by_field(struct str name)
{
	const struct words words = words_of(name);

	return words_include(signature_words, &words);
}

/* Some APIs take a JWT for each request, with a hash of its body or query among the claims. */
static bool is_request_jwt(struct str token, struct arena *mem)
{
	struct str payload = str_from_index(token, str_find(token, '.') + 1);

	if (!str_starts_with(token, STR("ey")))
		return false;
	payload = base64_decode(str_before(payload, '.'), BASE64_URL, mem);
	return text_contains_any(payload, "body|payload|digest|query|\"qsh\"");
}

static bool is_signing_credential(struct str value, struct arena *mem)
{
	size_t space = str_find(value, ' ');
	const struct words scheme = words_of(str_of(value.at, space));

	if (space == value.len)
		return is_request_jwt(value, mem);
	return !words_are(plain_schemes, &scheme) ||
	       is_request_jwt(str_trim(str_from_index(value, space)), mem);
}

bool signed_by_headers(struct str headers, struct arena *mem)
{
	struct str line;

	while (str_split(&headers, '\n', &line)) {
		struct str name = str_before(line, ':');
		const struct words words = words_of(name);

		line.len = str_find(line, '\r');
		if (words_include(signature_words, &words) || words_include(digest_words, &words))
			return true;
		if (words_end_in(" authorization ", &words) &&
		    is_signing_credential(str_trim(str_from_index(line, name.len + 1)), mem))
			return true;
	}
	return false;
}

/* Looks at each run of hexadecimal, base64 or base64url characters, as in "t=1,v1=DIGEST". */
static bool contains_digest(struct str value)
{
	size_t hex = 0, run = 0;
	bool has_upper = false, has_lower = false, has_digit = false;

	for (size_t i = 0; i < value.len; i++) {
		char c = value.at[i], lower = (char)ascii_lower(c);
		bool is_digit = c >= '0' && c <= '9', is_letter = lower >= 'a' && lower <= 'z';

		hex = is_digit || (is_letter && lower <= 'f') ? hex + 1 : 0;
		if (hex >= HEX_DIGEST_MIN ||
		    (run >= BASE64_DIGEST_MIN && has_upper && has_lower && c == '='))
			return true;
		run = is_digit || is_letter || (c && strchr("+/-_", c)) ? run + 1 : 0;
		has_upper = run && (has_upper || c != lower);
		has_lower = run && (has_lower || (is_letter && c == lower));
		has_digit = run && (has_digit || is_digit);
		if (run >= BASE64_DIGEST_MIN && has_upper && has_lower && has_digit)
			return true;
	}
	return false;
}

static bool is_unexplained_digest(struct str name, struct str value)
{
	const struct words words = words_of(name);

	return contains_digest(value) && !words_end_in(random_endings, &words) &&
	       !words_include(random_words, &words);
}

bool signed_by_values(struct str target, struct str headers, struct arena *mem)
{
	struct str query = str_from_index(target, str_find(target, '?') + 1), line;
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		query_decode(&pair.value, false, mem);
		if (is_unexplained_digest(pair.name, pair.value))
			return true;
	}
	while (str_split(&headers, '\n', &line)) {
		struct str name = str_before(line, ':');

		if (is_unexplained_digest(name, str_from_index(line, name.len + 1)))
			return true;
	}
	return false;
}
