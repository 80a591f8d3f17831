/* Gives a replayed JSON-RPC response the ID of the request that gets it. */
#include "gate/http/face.h"

#include "core/name_words.h"
#include "core/text.h"
#include "gate/flow/request.h"
#include "json/scan.h"

static struct str without_body_headers(struct str lines, struct arena *mem)
{
	struct http_field field;
	struct buf kept;

	buf_init(&kept, 2 * lines.len + 1);
	while (http_next_line(&lines, &field)) {
		if (!name_is_among(field.name, "Content-Encoding Content-MD5 *Digest"))
			http_write_field(&kept, field.name, field.value);
	}
	return text_take(&kept, mem);
}

void http_face_adapt_replay(struct request *request)
{
	struct request_result *result = &request->result;
	struct str body, id, headers;
	struct json_value *response;

	if (!request->rpc_id.len || !result->is_replay ||
	    !forward_decode(result->headers, result->body, request->policy.max_response,
			    request->mem, &body) ||
	    !(response = json_parse(body, request->mem)) || !json_member(response, STR("id")))
		return;
	id = json_source_of(body, json_member(response, STR("id")));
	body = arena_printf(request->mem, "%.*s%.*s%.*s", (int)(id.at - body.at), body.at,
			    STR_ARG(request->rpc_id),
			    STR_ARG(str_from_index(body, (size_t)(id.at - body.at) + id.len)));
	headers = without_body_headers(result->headers, request->mem);
	if (body.at && headers.at) {
		result->body = body;
		result->headers = headers;
	}
}
