/*
 * Watches the response to an intercepted message that passes. A tools/list result teaches the
 * session its tools, and gains the confirmation tool.
 */
#include "gate/http/pass.h"
#include "mcp/protocol/events.h"
#include "mcp/session/intercepted.h"

struct watch {
	struct pass_filter filter;
	struct mcp_call call; /* its session counts it, but does not list it */
	bool offers_tool, is_stream;
	struct mcp_events events;
	struct buf json;
};

static struct str adapt(struct watch *watch, struct str text)
{
	struct str result = SPAN_AT(text, "result"), adapted;
	struct mcp_call *call = &watch->call;

	if (!span_opens(SPAN_AT(result, "tools"), '['))
		return text;
	mcp_catalog_learn(call->session, &call->editor, result);
	if (!watch->offers_tool)
		return text;
	adapted =
		span_put(&call->editor, text, SPAN_PATH("result"), mcp_adapt_result(call, result));
	return call->editor.has_failed ? text : adapted;
}

static void on_message(void *owner, struct str data)
{
	struct watch *watch = owner;

	mcp_events_copy_data(&watch->events, adapt(watch, data));
}

/* On the older HTTP+SSE transport, a request gets 202, and its response comes on another stream. */
static bool on_head(struct pass_filter *filter, int status, struct str lines)
{
	struct watch *watch = list_entry(filter, struct watch, filter);

	if (watch->call.message.id.len && (status == 200 || status == 202))
		watch->call.session->has_old_transport = status == 202;
	watch->is_stream = sse_is_stream(lines);
	return status == 200 && span_is(watch->call.message.method, "tools/list") &&
	       !http_line_value(lines, STR("Content-Encoding")).len;
}

static void on_data(struct pass_filter *filter, struct str piece, struct buf *out)
{
	struct watch *watch = list_entry(filter, struct watch, filter);
	bool fits = true;

	watch->events.copy = out;
	if (watch->is_stream)
		fits = mcp_events_feed(&watch->events, piece);
	else if (piece.len)
		fits = buf_append_str(&watch->json, piece) == 0;
	else
		buf_append_str(out, adapt(watch, buf_str(&watch->json)));
	out->is_spoiled |= !fits;
}

static void release(struct pass_filter *filter)
{
	struct watch *watch = list_entry(filter, struct watch, filter);

	watch->call.session->call_count--;
	mcp_events_fini(&watch->events);
	buf_fini(&watch->json);
	editor_fini(&watch->call.editor);
}

struct pass_filter *mcp_watch_response(const struct mcp_call *request, bool offers_tool,
				       struct arena *mem)
{
	struct watch *watch = arena_alloc(mem, sizeof(*watch));

	if (!watch)
		return NULL;
	*watch = (struct watch){
		.filter = {.head = on_head, .data = on_data, .release = release},
		.call = {.session = request->session,
			 .message = request->message,
			 .caller = request->caller},
		.offers_tool = offers_tool,
		.events = {.on_message = on_message, .owner = watch},
	};
	request->session->call_count++;
	editor_init(&watch->call.editor);
	mcp_events_begin(&watch->events, MCP_MESSAGE_MAX);
	buf_init(&watch->json, MCP_MESSAGE_MAX);
	return &watch->filter;
}
