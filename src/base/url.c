/* Copies the parts of a URL out of libcurl's parser (see url.h). */
#include "base/url.h"

#include <curl/curl.h>

struct reading {
	CURLU *handle;
	struct arena *mem;
	bool is_full;
};

static bool set(struct reading *reading, struct str text, unsigned flags)
{
	const char *terminated = text.len ? arena_str(reading->mem, text).at : NULL;

	return reading->handle && terminated &&
	       curl_url_set(reading->handle, CURLUPART_URL, terminated, flags) == CURLUE_OK;
}

static struct str get(struct reading *reading, CURLUPart which, unsigned flags)
{
	char *text = NULL;
	CURLUcode code = curl_url_get(reading->handle, which, &text, flags);
	struct str part =
		code == CURLUE_OK ? arena_str(reading->mem, str_from(text)) : (struct str){0};

	reading->is_full |= !part.at && (code == CURLUE_OK || code == CURLUE_OUT_OF_MEMORY);
	curl_free(text);
	return part;
}

static bool get_parts(struct reading *reading, struct url *out)
{
	struct str other_port = get(reading, CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
	uint64_t port = 0;

	(void)str_to_u64(get(reading, CURLUPART_PORT, CURLU_DEFAULT_PORT), UINT16_MAX, &port);
	*out = (struct url){
		.is_https = str_equal(get(reading, CURLUPART_SCHEME, 0), STR("https")),
		.user = get(reading, CURLUPART_USER, CURLU_URLDECODE),
		.password = get(reading, CURLUPART_PASSWORD, CURLU_URLDECODE),
		.host = get(reading, CURLUPART_HOST, 0),
		.port = (uint16_t)port,
		.path = get(reading, CURLUPART_PATH, 0),
		.query = get(reading, CURLUPART_QUERY, 0),
	};
	out->authority = out->host.len && other_port.len
				 ? arena_printf(reading->mem, "%s:%s", out->host.at, other_port.at)
				 : out->host;
	return out->authority.len && !reading->is_full;
}

bool url_read(struct str text, unsigned flags, struct arena *mem, struct url *out)
{
	struct reading reading = {curl_url(), mem};
	unsigned options = (flags & URL_GUESSES_SCHEME ? CURLU_GUESS_SCHEME : 0u) |
			   (flags & URL_KEEPS_DOTS ? CURLU_PATH_AS_IS : 0u);
	bool is_valid = set(&reading, text, options) && get_parts(&reading, out);

	curl_url_cleanup(reading.handle);
	return is_valid;
}

bool url_resolve(struct str base, struct str reference, struct arena *mem, struct url *out)
{
	struct reading reading = {curl_url(), mem};
	bool is_valid =
		set(&reading, base, 0) && set(&reading, reference, 0) && get_parts(&reading, out);

	curl_url_cleanup(reading.handle);
	return is_valid;
}
