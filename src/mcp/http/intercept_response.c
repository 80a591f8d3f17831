/*
 * Watches the response to an intercepted message that passes. A tools/list result teaches the
 * session its tools. The gateway's credential is masked.
 */
#include "gate/http/pass.h"
#include "gate/upstream/stream_share.h"
#include "mcp/protocol/events.h"
#include "mcp/session/intercepted.h"

struct watch {
	struct pass_filter filter;
	struct mcp_call call;		     /* its session counts it, but does not list it */
	const struct generation *generation; /* held by the request that passes */
	size_t upstream;
	enum mcp_list_use list;
	enum mcp_mask_scope scope;
	struct stream_share share;
	bool masks, shows_transport, is_stream, has_failed;
	struct mcp_events events;
	struct buf json;
};

/* The result is valid until the next message. */
static struct str adapt(struct watch *watch, struct str text)
{
	struct mcp_call *call = &watch->call;
	struct str result, adapted;

	editor_fini(&call->editor);
	editor_init(&call->editor);
	text = mcp_mask(&call->editor, watch->generation, watch->upstream, text, watch->scope);
	watch->has_failed |= call->editor.has_failed;
	if (watch->list == MCP_LIST_IGNORED)
		return text;
	if (watch->list == MCP_LIST_VERSIONS) {
		adapted = mcp_hide_newer_versions(call, text);
		return call->editor.has_failed ? text : adapted;
	}
	result = SPAN_AT(text, "result");
	if (!span_opens(SPAN_AT(result, "tools"), '['))
		return text;
	mcp_catalog_learn(call->session, &call->editor, result);
	if (watch->list != MCP_LIST_EXTENDED)
		return text;
	adapted = span_put(&call->editor, text, SPAN_PATH("result"), mcp_adapt_tools(call, result));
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
	bool is_read = status == 200 ? watch->list != MCP_LIST_IGNORED
				     : status == 400 && watch->list == MCP_LIST_VERSIONS;

	if (watch->shows_transport && (status == 200 || status == 202))
		watch->call.session->has_old_transport = status == 202;
	watch->is_stream = sse_is_stream(lines);
	watch->scope = status == 200 ? MASK_JSON_STRINGS : MASK_ANYWHERE;
	watch->has_failed = http_line_value(lines, STR("Content-Encoding")).len > 0;
	return watch->masks || (is_read && !watch->has_failed);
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
	out->is_spoiled |= !fits || watch->has_failed;
}

static void release(struct pass_filter *filter)
{
	struct watch *watch = list_entry(filter, struct watch, filter);

	watch->call.session->call_count--;
	stream_share_release(&watch->call.session->hub->remote_streams, &watch->share);
	mcp_events_fini(&watch->events);
	buf_fini(&watch->json);
	editor_fini(&watch->call.editor);
}

struct pass_filter *mcp_watch_response(const struct mcp_call *request, struct exchange *exchange,
				       enum mcp_list_use list)
{
	struct generation *generation =
		exchange_generation(request->session->hub->worker, exchange);
	bool masks = generation->settings->upstreams[exchange->upstream].credential.secret.len > 0;
	bool learns = list != MCP_LIST_IGNORED || span_is(request->message.method, "initialize");
	bool listens = mcp_listens(request, exchange);
	struct watch *watch =
		masks || listens || learns ? arena_alloc(&exchange->mem, sizeof(*watch)) : NULL;

	if (!watch)
		return NULL;
	*watch = (struct watch){
		.filter = {.head = on_head, .data = on_data, .release = release},
		.call = {.session = request->session,
			 .message = request->message,
			 .caller = request->caller},
		.generation = generation,
		.upstream = exchange->upstream,
		.list = list,
		.masks = masks,
		.shows_transport = learns && list != MCP_LIST_VERSIONS && request->message.id.len,
		.events = {.on_message = on_message, .owner = watch},
	};
	request->session->call_count++;
	if (listens)
		(void)stream_share_take(&request->session->hub->remote_streams, &watch->share,
					generation, exchange->upstream, request->caller.account);
	editor_init(&watch->call.editor);
	mcp_events_begin(&watch->events, MCP_MESSAGE_MAX);
	buf_init(&watch->json, MCP_MESSAGE_MAX);
	return &watch->filter;
}
