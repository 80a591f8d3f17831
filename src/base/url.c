/* Copies the parts of a URL out of libcurl's parser (see url.h). */
#include "base/url.h"

#include <curl/curl.h>

/* Clears *is_valid without memory. */
static struct str get(CURLU *url, CURLUPart which, unsigned flags, struct arena *mem,
		      bool *is_valid)
{
	char *text = NULL;
	CURLUcode code = curl_url_get(url, which, &text, flags);
	struct str part = code == CURLUE_OK ? arena_str(mem, str_from(text)) : (struct str){0};

	*is_valid &= part.at || (code != CURLUE_OK && code != CURLUE_OUT_OF_MEMORY);
	curl_free(text);
	return part;
}

static bool get_parts(CURLU *url, struct arena *mem, struct url *out)
{
	bool is_valid = true;
	struct str other_port = get(url, CURLUPART_PORT, CURLU_NO_DEFAULT_PORT, mem, &is_valid);
	uint64_t port = 0;

	(void)str_to_u64(get(url, CURLUPART_PORT, CURLU_DEFAULT_PORT, mem, &is_valid), UINT16_MAX,
			 &port);
	out->port = (uint16_t)port;
	out->is_https = str_equal(get(url, CURLUPART_SCHEME, 0, mem, &is_valid), STR("https"));
	out->user = get(url, CURLUPART_USER, CURLU_URLDECODE, mem, &is_valid);
	out->password = get(url, CURLUPART_PASSWORD, CURLU_URLDECODE, mem, &is_valid);
	out->authority = out->host = get(url, CURLUPART_HOST, 0, mem, &is_valid);
	out->path = get(url, CURLUPART_PATH, 0, mem, &is_valid);
	out->query = get(url, CURLUPART_QUERY, 0, mem, &is_valid);
	if (out->host.len && other_port.len)
		out->authority = arena_printf(mem, "%s:%s", out->host.at, other_port.at);
	return is_valid && out->authority.len;
}

/* Each of the texts is resolved against the one before it. */
static bool parse(const struct str *texts, size_t count, unsigned options, struct arena *mem,
		  struct url *out)
{
	CURLU *url = curl_url();
	bool is_valid = url != NULL;

	for (size_t i = 0; is_valid && i < count; i++) {
		const char *text = texts[i].len ? arena_str(mem, texts[i]).at : NULL;

		is_valid = text && curl_url_set(url, CURLUPART_URL, text, options) == CURLUE_OK;
	}
	is_valid = is_valid && get_parts(url, mem, out);
	curl_url_cleanup(url);
	return is_valid;
}

bool url_read(struct str text, unsigned flags, struct arena *mem, struct url *out)
{
	unsigned options = (flags & URL_GUESSES_SCHEME ? CURLU_GUESS_SCHEME : 0u) |
			   (flags & URL_KEEPS_DOTS ? CURLU_PATH_AS_IS : 0u);

	return parse(&text, 1, options, mem, out);
}

bool url_resolve(struct str base, struct str reference, struct arena *mem, struct url *out)
{
	return parse((struct str[]){base, reference}, 2, 0, mem, out);
}
