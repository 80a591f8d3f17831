/* Request and response previews as JSON (see preview.h). */
#include "gate/preview/preview.h"

#include "core/rules/approval.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "gate/caller/carriers.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/names.h"
#include "gate/preview/body.h"
#include "http/http.h"

enum { TARGET_SHOWN = 1024, HEADER_SHOWN = 200, SCRATCH_MAX = 2 * TARGET_SHOWN };

struct preview {
	const struct settings *settings;
	const struct action *action;
	struct json_writer json;
	struct buf scratch;
	bool is_cut;
};

static void put_scratch(struct preview *preview, const char *name)
{
	json_pair(&preview->json, name, buf_str(&preview->scratch));
	preview->json.out->is_spoiled |= preview->scratch.is_spoiled;
	buf_clear(&preview->scratch);
}

static bool hides_header(const struct preview *preview, struct str name)
{
	return carrier_is_header(preview->settings, name) ||
	       mask_hides_parameter(preview->action, name) ||
	       header_role_of(preview->settings, (struct header_name){HEADER_PLAIN, name}) ==
		       HEADER_CREDENTIAL;
}

static void write_header(struct preview *preview, const struct http_field *field)
{
	json_open_object(&preview->json);
	preview->is_cut |= mask_text(NULL, field->name, HEADER_SHOWN, &preview->scratch);
	put_scratch(preview, "name");
	if (hides_header(preview, field->name))
		buf_append_str(&preview->scratch, STR(APPROVAL_MASK));
	else if (name_is_among(field->name, "Referer *Location"))
		preview->is_cut |=
			mask_url(preview->action, field->value, HEADER_SHOWN, &preview->scratch);
	else
		preview->is_cut |=
			mask_text(preview->action, field->value, HEADER_SHOWN, &preview->scratch);
	put_scratch(preview, "value");
	json_close_object(&preview->json);
}

static void write_headers(struct preview *preview, struct str lines)
{
	struct http_field field;

	json_put_array(&preview->json, "headers");
	for (size_t i = 0; i < PREVIEW_HEADERS && http_next_line(&lines, &field); i++)
		write_header(preview, &field);
	preview->is_cut |= http_next_line(&lines, &field);
	json_close_array(&preview->json);
}

static void begin(struct preview *preview, struct buf *out)
{
	buf_init(&preview->scratch, SCRATCH_MAX);
	json_writer_init(&preview->json, out);
	json_open_object(&preview->json);
}

static void end_with_body(struct preview *preview, struct str lines, struct body_preview *body,
			  uint64_t length)
{
	struct json_writer *json = &preview->json;

	body->action = preview->action;
	body->content_type = http_line_value(lines, STR("Content-Type"));
	body->content_encoding = http_line_value(lines, STR("Content-Encoding"));
	body_preview(body);
	json_put_text(json, "body", buf_str(&body->text));
	json_put_integer(json, "body_length", (int64_t)length);
	json_put_text(json, "body_omitted", str_from(body->omitted));
	json_put_boolean(json, "truncated", preview->is_cut || body->is_cut);
	json_close_object(json);
	json->out->is_spoiled |= body->text.is_spoiled;
	buf_fini(&body->text);
	buf_fini(&preview->scratch);
}

void preview_request(const struct settings *settings, const struct action *action,
		     const struct store_request *request, const char *source, struct buf *out)
{
	struct body_preview body = {.body = request->body, .max = PREVIEW_REQUEST_BODY};
	struct preview preview = {.settings = settings, .action = action};
	bool is_tool_call = str_equal(request->method, STR(TOOL_CALL_METHOD));

	begin(&preview, out);
	json_pair(&preview.json, "source", str_from(source));
	json_pair(&preview.json, "method", request->method);
	preview.is_cut = mask_target(action, request->target, TARGET_SHOWN, &preview.scratch);
	put_scratch(&preview, "target");
	write_headers(&preview, is_tool_call ? STR("") : request->headers); /* those are internal */
	end_with_body(&preview, request->headers, &body, request->body.len);
}

struct str preview_stored(const struct settings *settings, const struct action *action,
			  const struct store_operation *write, const struct store_request *request,
			  struct arena *mem)
{
	struct buf out;

	/* Without its action, the secret fields are not known. */
	if (!settings->preview.requests || !request->method.len || (write->action.len && !action))
		return STR("");
	buf_init(&out, PREVIEW_MAX);
	preview_request(settings, action, request, "request", &out);
	return text_take(&out, mem);
}

void preview_response(const struct settings *settings, const struct action *action,
		      const struct store_answer *response, struct buf *out)
{
	struct body_preview body = {.max = PREVIEW_RESPONSE_BODY};
	struct preview preview = {.settings = settings, .action = action};

	if (response->is_kept)
		body.body = response->body;
	else
		body.omitted = "it was not stored";
	begin(&preview, out);
	json_put_integer(&preview.json, "status", response->status);
	write_headers(&preview, response->headers);
	end_with_body(&preview, response->headers, &body, response->length);
}
