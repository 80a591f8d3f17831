/* Searches one response (see search.h). Masking is slow, so the raw bytes are checked first. */
#include "gate/preview/search.h"

#include "core/fingerprint/coding.h"
#include "core/text.h"
#include "gate/preview/body.h"
#include "http/http.h"

enum {
	BODY_MAX = 8 * 1024 * 1024, /* bytes, once decoded */
	TEXT_MAX = 4 * BODY_MAX,    /* once indented */
	SNIFF_MAX = 256,	    /* bytes that tell text from binary data */
};

static bool is_word_byte(char c)
{
	return c != '.' && text_is_unreserved(c);
}

/* A dot joins two words, as in 49.50, unless it ends a sentence. */
static bool starts_with_word(struct str text)
{
	text = str_from_index(text, str_starts_with(text, STR(".")));
	return text.len && is_word_byte(text.at[0]);
}

/* As in \n, \u00a0 and %20. */
static bool ends_with_escape(struct str text)
{
	const char *end = text.at + text.len;

	return (text.len >= 2 && end[-2] == '\\') || (text.len >= 3 && end[-3] == '%') ||
	       (text.len >= 6 && end[-6] == '\\' && end[-5] == 'u');
}

static bool ends_with_word(struct str text)
{
	text.len -= str_ends_with(text, STR("."));
	return text.len && is_word_byte(text.at[text.len - 1]) && !ends_with_escape(text);
}

/* The name of a JSON member is not a value. */
static bool has_value(struct str text, struct str value)
{
	for (size_t at = str_index(text, value); at < text.len;
	     at += 1 + str_index(str_from_index(text, at + 1), value)) {
		struct str after = str_from_index(text, at + value.len);

		if (!ends_with_word(str_of(text.at, at)) && !starts_with_word(after) &&
		    !str_starts_with(after, STR("\":")))
			return true;
	}
	return false;
}

/* JSON and forms may escape the rest of a value, but its ASCII words appear as they are. */
static bool may_have_value(struct str raw, struct str value)
{
	if (str_contains(value, STR("•"))) /* it would match the mask itself */
		return false;
	while (value.len) {
		struct str word = str_of(value.at, 0);

		while (starts_with_word(str_from_index(value, word.len)))
			word.len++;
		if (word.len && !has_value(raw, word))
			return false;
		value = str_from_index(value, word.len + 1);
	}
	return raw.len > 0;
}

static bool body_has_value(struct body_preview *preview, struct str value)
{
	struct json_writer json;
	[[gnu::cleanup(buf_fini)]] struct buf quoted = {.max = TEXT_MAX};
	bool is_found;

	body_preview(preview);
	json_writer_init(&json, &quoted);
	json_string(&json, value);
	is_found = has_value(buf_str(&preview->text), value) ||
		   (!quoted.is_spoiled &&
		    has_value(buf_str(&preview->text), str_of(quoted.at + 1, quoted.len - 2)));
	buf_fini(&preview->text);
	return is_found;
}

static bool location_has_value(const struct action *action, struct str headers, struct str value)
{
	struct str url = http_line_value(headers, STR("Location"));
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = TEXT_MAX};

	if (!may_have_value(url, value))
		return false;
	mask_url(action, url, BODY_MAX, &masked);
	return has_value(buf_str(&masked), value);
}

/* Whether a response is unreadable must not depend on the value, or that would reveal a secret. */
enum preview_match preview_search(const struct action *action, const struct store_answer *response,
				  struct str value, size_t *read_bytes)
{
	struct str headers = response->headers;
	struct body_preview preview = {
		.action = action,
		.content_type = http_line_value(headers, STR("Content-Type")),
		.max = TEXT_MAX,
	};
	enum preview_match match = PREVIEW_ABSENT;
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf room = {.max = 0};

	if (location_has_value(action, headers, value))
		return PREVIEW_FOUND;
	if (!response->is_kept ||
	    coding_decode(http_line_value(headers, STR("Content-Encoding")), response->body,
			  BODY_MAX, &room, &preview.body, &unused) != 0 ||
	    !body_is_text(str_cut(preview.body, SNIFF_MAX)))
		match = PREVIEW_UNREADABLE;
	else if (may_have_value(preview.body, value) && body_has_value(&preview, value))
		match = PREVIEW_FOUND;
	*read_bytes += response->body.len + room.len;
	return match;
}
