/*
 * Fuzzes the parsers of User-Agent, Accept, signatures, Location and Link. The input is a
 * block of header lines, used for both the request and the response.
 */
#include "base/err.h"
#include "gate/caller/signed_headers.h"
#include "gate/caller/sigv4.h"
#include "gate/http/links.h"
#include "gate/http/problem_format.h"

enum { FIELDS_MAX = 32 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* Rewriting never adds, drops or breaks a header. */
static void require_same_names(struct str before, struct str after)
{
	struct http_field original, rewritten;

	while (http_next_line(&before, &original))
		require(http_next_line(&after, &rewritten) &&
			str_equal(original.name, rewritten.name));
	require(after.len == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str lines = str_of((const char *)bytes, size), rest = lines;
	struct settings_upstream upstream = {.url.authority = STR("api.test"),
					     .preserve_host = true};
	const struct settings settings = {.upstreams = &upstream, .upstream_count = 1};
	const struct policy policy = {.settings = &settings};
	struct http_field fields[FIELDS_MAX];
	struct exchange exchange = {.request = {.fields = fields, .host = STR("gateway.test")}};
	struct http_request *request = &exchange.request;
	struct buf out;

	while (request->field_count < FIELDS_MAX &&
	       http_next_line(&rest, &fields[request->field_count]))
		request->field_count++;
	require(problem_format_for(request)->media_type != NULL);
	require(sigv4_conflict(&exchange, &policy, lines, true) == NULL); /* nothing was changed */
	request->parts.query = lines;
	require(!signed_headers_cover(request, STR("a;b"))); /* a separator is in no name */

	upstream.url.base_path = STR("/v1");
	buf_init(&out, 4 * size + 64);
	links_rewrite(&exchange, &settings, &upstream, lines, &out);
	require_same_names(lines, buf_str(&out));
	buf_fini(&out);
	return 0;
}
