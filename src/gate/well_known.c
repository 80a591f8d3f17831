/* Recognises model inference and Git's smart HTTP protocol (see well_known.h). */
#include "gate/well_known.h"

#include "core/fingerprint/coding.h"
#include "core/inference.h"
#include "gate/headers.h"

struct str sent_path(const struct exchange *exchange)
{
	struct str target = exchange->full_target;

	return exchange->adoption ? str_of(target.at, str_find(target, '?'))
				  : exchange->request.parts.path;
}

bool well_known_is_inference(const struct settings *settings, const struct exchange *exchange)
{
	struct str coding = http_request_value(&exchange->request, STR("Content-Encoding")), body;
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf decoded = {.max = 0};
	struct arena mem;
	struct media_type type;
	bool is_inference;

	arena_init(&mem, settings->limits.request_memory);
	is_inference =
		exchange_is_collected(exchange) && !reads_has_override(&exchange->request, &mem) &&
		coding_decode(coding, exchange->body_text, settings->limits.max_arguments, &decoded,
			      &body, &unused) == 0 &&
		inference_is_request(sent_path(exchange), body, &mem) &&
		reads_media_type(&exchange->request, &type) &&
		(media_type_kind(&type) == BODY_JSON || !reads_form_has_override(body, &mem));
	arena_fini(&mem);
	return is_inference;
}

static bool is_git(const struct http_request *request, const char *media_type, const char *ending)
{
	struct str path = request->parts.path;

	return str_starts_with_nocase(http_request_value(request, STR("Content-Type")),
				      str_from(media_type)) &&
	       str_ends_with(path, str_from(ending));
}

bool well_known_is_git_push(const struct http_request *request)
{
	return is_git(request, "application/x-git-receive-pack-request", "/git-receive-pack");
}

bool well_known_is_git_read(const struct http_request *request)
{
	return is_git(request, "application/x-git-upload-pack-request", "/git-upload-pack") ||
	       is_git(request, "application/vnd.git-lfs+json", "/objects/batch");
}
