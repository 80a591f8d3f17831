/* Tracks a session's requests to its server, and routes what the server sends (see server.h). */
#include "mcp/http/http.h"
#include "mcp/tools/tools.h"

#include <unistd.h>

#define DISCONNECTED "The client has disconnected."

enum {
	PAUSE_BACKLOG = 8 * 1024 * 1024, /* unread by the client; the server is then paused */
	OPEN_IDS_SIZE = 64 * 1024,
	JUNK_LINES_MAX = 100,
	JUNK_BYTES_MAX = 200,
	ERROR_LINE_MAX = 128 * 1024, /* enough to recognise the longest secret, escaped */
	RECENT_LINES_MAX = 1000,     /* of junk; the server is then paused until the next sweep */
};

static void on_timeout(struct loop_timer *timer)
{
	struct mcp_rpc *rpc = list_entry(timer, struct mcp_rpc, timeout);

	if (rpc->fetch && mcp_remote_excuse_timeout(rpc->fetch))
		return;
	rpc->session->is_silent = true;
	if (rpc->session->is_shared)
		rpc->session->catalog.expires_ms = 0; /* the next list shows whether it hangs */
	mcp_rpc_fail(rpc, rpc->offset == UINT64_MAX ? SENDING_NEVER_LEFT : SENDING_UNCLEAR,
		     "The server did not respond within mcp.timeout.");
}

void mcp_rpc_begin(struct mcp_session *session, struct mcp_rpc *rpc, int64_t timeout_ms)
{
	rpc->session = session;
	rpc->offset = UINT64_MAX;
	mcp_session_new_id(session, rpc->id);
	rpc->id_key = str_from(rpc->id);
	list_append(&session->rpcs, &rpc->link);
	loop_timer_init(&rpc->timeout, on_timeout);
	if (timeout_ms)
		loop_timer_start(session->loop, &rpc->timeout, timeout_ms);
	loop_soon(session->loop, &session->review);
}

bool mcp_rpc_is_expendable(const struct mcp_rpc *rpc)
{
	return rpc->call && rpc == &rpc->call->rpc && rpc->call->state == CALL_RELAYED;
}

/* A line's id may come last, so any line may be the response to any pending request. */
static bool is_output_expendable(struct mcp_session *session)
{
	struct list *link, *after;

	list_for_each (link, after, &session->rpcs) {
		if (!mcp_rpc_is_expendable(list_entry(link, struct mcp_rpc, link)))
			return false;
	}
	return true;
}

static bool may_keep_line(void *session)
{
	if (is_output_expendable(session))
		return mcp_buffers_reserve(session, 0);
	mcp_buffers_count(session);
	return true;
}

/* A server that does not read gets only as much as the memory budget allows. */
static bool send_line(struct mcp_session *session, struct str line)
{
	return (session->server.backlog.len <= MCP_SMALL_MESSAGE ||
		mcp_buffers_reserve(session, line.len)) &&
	       mcp_channel_send(&session->server, line);
}

void mcp_rpc_write(struct mcp_rpc *rpc, struct str line)
{
	struct mcp_session *session = rpc->session;
	uint64_t offset = session->server.written + session->server.backlog.len;
	struct editor editor;

	editor_init(&editor);
	if (rpc->id_key.at == rpc->id)
		line = span_put(&editor, line, SPAN_PATH("id"), rpc->id_key);
	if (session->is_shared && SPAN_AT(line, "params", "_meta", "progressToken").len)
		line = span_put(&editor, line, SPAN_PATH("params", "_meta", "progressToken"),
				rpc->id_key);
	if (!editor.has_failed && permit_is_valid(rpc->permit) &&
	    (session->kind == MCP_SERVER_REMOTE ? mcp_remote_post(session, line, rpc, NULL)
						: send_line(session, line)))
		rpc->offset = offset;
	editor_fini(&editor);
}

void mcp_rpc_drop(struct mcp_rpc *rpc)
{
	if (!rpc->session)
		return;
	if (rpc->fetch)
		mcp_remote_drop(rpc->fetch);
	list_remove(&rpc->link);
	loop_timer_cancel(&rpc->timeout);
	buf_fini(&rpc->held);
	loop_soon(rpc->session->loop, &rpc->session->review);
	rpc->session = NULL;
}

void mcp_rpc_finish(struct mcp_rpc *rpc, enum sending sending, const struct mcp_message *response)
{
	mcp_rpc_drop(rpc);
	rpc->done(rpc, sending, response);
}

void mcp_rpc_fail(struct mcp_rpc *rpc, enum sending sending, const char *failure)
{
	rpc->failure = failure;
	mcp_rpc_finish(rpc, sending, NULL);
}

void mcp_server_notify(struct mcp_session *session, struct str line, struct mcp_http *http)
{
	bool is_sent = session->kind == MCP_SERVER_OWN || send_line(session, line);

	if (session->kind == MCP_SERVER_REMOTE && mcp_remote_post(session, line, NULL, http))
		return;
	if (http)
		mcp_http_acknowledge(http, is_sent);
}

static struct mcp_rpc *find_rpc(struct mcp_session *session, struct editor *editor, struct str id)
{
	struct str key = mcp_id_key(editor, id);
	struct list *link, *after;

	list_for_each (link, after, &session->rpcs) {
		struct mcp_rpc *rpc = list_entry(link, struct mcp_rpc, link);

		if (str_equal(key, rpc->id_key))
			return rpc;
	}
	return NULL;
}

/* Log messages name no request, so they are passed on only if just one asked for them. */
static const struct mcp_rpc *find_log_reader(struct mcp_session *session)
{
	const struct mcp_rpc *found = NULL;
	struct list *link, *after;

	list_for_each (link, after, &session->rpcs) {
		const struct mcp_rpc *rpc = list_entry(link, struct mcp_rpc, link);

		if (!rpc->call ||
		    !SPAN_AT(rpc->call->message.params, "_meta", "io.modelcontextprotocol/logLevel")
			     .len)
			continue;
		if (found)
			return NULL;
		found = rpc;
	}
	return found;
}

/* Finds the client that a notification is for, and gives it back its own id and progress token. */
static void relay_shared(struct mcp_session *session, struct editor *editor,
			 const struct mcp_message *message, const struct mcp_rpc *origin)
{
	struct str subscription = SPAN_AT(message->params, "_meta", MCP_META_SUBSCRIPTION);
	struct str progress = SPAN_AT(message->params, "progressToken"), line = message->text;
	bool is_cancelled = span_is(message->method, "notifications/cancelled");
	struct mcp_call *call;

	if (is_cancelled)
		subscription = SPAN_AT(message->params, "requestId");
	if (subscription.len || progress.len)
		origin = find_rpc(session, editor, subscription.len ? subscription : progress);
	else if (!origin && span_is(message->method, "notifications/message"))
		origin = find_log_reader(session);
	call = origin ? origin->call : NULL;
	if (!call || !call->http)
		return;
	if (subscription.len)
		line = span_put(editor, line, SPAN_PATH("params", "_meta", MCP_META_SUBSCRIPTION),
				call->message.id);
	if (progress.len)
		line = span_put(editor, line, SPAN_PATH("params", "progressToken"),
				SPAN_AT(call->message.params, "_meta", "progressToken"));
	if (is_cancelled)
		mcp_call_abandon(call);
	else if (!editor->has_failed)
		mcp_http_event(call->http, line);
}

/* Prefers a pending request's stream, where the message cannot arrive after the response. */
static bool relay_to_stream(struct mcp_session *session, const struct mcp_message *message,
			    const struct mcp_rpc *origin)
{
	struct str progress = SPAN_AT(message->params, "progressToken");
	bool may_be_related = message->id.len || progress.len ||
			      span_is(message->method, "notifications/message");
	struct list *link, *after;

	if (origin && origin->call && mcp_http_event(origin->call->http, message->text))
		return true;
	if (!may_be_related && mcp_http_event(session->stream, message->text))
		return true;
	list_for_each (link, after, &session->rpcs) {
		const struct mcp_call *call = list_entry(link, struct mcp_rpc, link)->call;

		if (call &&
		    (!progress.len || str_equal(progress, SPAN_AT(call->message.params, "_meta",
								  "progressToken"))) &&
		    mcp_http_event(call->http, message->text))
			return true;
	}
	if (mcp_http_event(session->stream, message->text))
		return true;
	/* Servers ask for roots right after the handshake, before the client's GET has arrived. */
	return message->id.len && !session->is_ended &&
	       buf_printf(&session->unsent, "%.*s\n", STR_ARG(message->text)) == 0;
}

/* Sends the server an error, or an empty result if `error` is NULL. */
static void reply_for_client(struct mcp_session *session, struct str id, const char *error)
{
	struct editor editor;
	struct str value, reply;

	editor_init(&editor);
	value = error ? mcp_error(&editor, RPC_INTERNAL_ERROR, error) : STR("{}");
	reply = mcp_response(&editor, id, error ? "error" : "result", value);
	if (!editor.has_failed)
		mcp_server_notify(session, reply, NULL);
	editor_fini(&editor);
}

static void remember_request(struct mcp_session *session, struct str key)
{
	if (key.len && key.len < OPEN_IDS_SIZE - session->open_ids.len)
		buf_printf(&session->open_ids, "%.*s\n", STR_ARG(key));
}

void mcp_server_forget_request(struct mcp_session *session, struct editor *editor, struct str id)
{
	struct buf before = session->open_ids;
	struct str key = mcp_id_key(editor, id), rest = buf_str(&before), other;

	buf_init(&session->open_ids, OPEN_IDS_SIZE);
	while (rest.len && str_split(&rest, '\n', &other)) {
		if (!str_equal(other, key))
			remember_request(session, other);
	}
	buf_fini(&before);
}

void mcp_server_fail_request(struct mcp_session *session, struct editor *editor, struct str id,
			     const char *why)
{
	size_t before = session->open_ids.len;

	mcp_server_forget_request(session, editor, id);
	if (session->open_ids.len < before)
		reply_for_client(session, id, why);
}

void mcp_server_fail_requests(struct mcp_session *session)
{
	struct str rest = buf_str(&session->open_ids), id;

	while (rest.len && str_split(&rest, '\n', &id))
		reply_for_client(session, id, DISCONNECTED);
	buf_fini(&session->open_ids);
}

void mcp_server_relay(struct mcp_session *session, const struct mcp_message *message,
		      const struct mcp_rpc *origin)
{
	bool is_relayed = false;
	struct editor editor;

	editor_init(&editor);
	if (span_is(message->method, "notifications/tools/list_changed") && !session->is_ended)
		mcp_catalog_invalidate(session, &editor);
	if (!session->is_pooled)
		is_relayed = mcp_session_send(session, &editor, message->text);
	else if (session->id[0])
		is_relayed = relay_to_stream(session, message, origin);
	else if (!message->id.len)
		relay_shared(session, &editor, message, origin);
	if (message->id.len && is_relayed)
		remember_request(session, mcp_id_key(&editor, message->id));
	else if (message->id.len)
		reply_for_client(session, message->id,
				 span_is(message->method, "ping") ? NULL : DISCONNECTED);
	else if (span_is(message->method, "notifications/cancelled"))
		mcp_server_forget_request(session, &editor, SPAN_AT(message->params, "requestId"));
	editor_fini(&editor);
}

static void log_output(struct mcp_session *session, const char *event, struct str text)
{
	struct editor editor;
	struct log_line line;

	session->recent_lines++;
	loop_soon(session->loop, &session->review);
	if (session->junk_lines == JUNK_LINES_MAX)
		return;
	session->junk_lines++;
	editor_init(&editor);
	text = mcp_mask_child(&editor, session, text, MASK_ANYWHERE);
	log_begin(&line, session->loop->log, LOG_WARNING, event);
	log_text(&line, "server", session->hello.name);
	log_str(&line, "line", str_cut(text, JUNK_BYTES_MAX));
	log_end(&line);
	editor_fini(&editor);
}

void mcp_server_log_junk(struct mcp_session *session, struct str text)
{
	log_output(session, "mcp-output-dropped", text);
}

static void on_error_line(void *owner, struct str line, bool is_cut)
{
	log_output(owner, "mcp-server-stderr", line);
}

static void on_line(void *owner, struct str line, bool is_cut)
{
	struct mcp_session *session = owner;
	struct mcp_rpc *rpc = NULL;
	struct str masked = line;
	struct mcp_message message;
	struct editor editor;

	editor_init(&editor);
	if (!is_cut)
		masked = mcp_mask_child(&editor, session, line, MASK_JSON_STRINGS);
	if (is_cut || editor.has_failed) {
		bool is_refused = session->server.framer.is_refused;

		mcp_server_log_junk(session, is_refused ? STR("(beyond limits.memory)")
							: STR("(larger than 32 MiB)"));
		mcp_message_split_cut(&session->server.framer, &message);
		message.error =
			mcp_error(&editor, RPC_INTERNAL_ERROR,
				  is_refused ? MCP_RESPONSE_DROPPED
					     : "The server's response is larger than 32 MiB.");
		if (!message.method.len)
			rpc = find_rpc(session, &editor, message.id);
		else if (mcp_id_key(&editor, message.id).len)
			reply_for_client(session, message.id,
					 is_refused ? MEMORY_EXHAUSTED
						    : "The request is larger than 32 MiB.");
	} else if (!mcp_message_split(masked, &message)) {
		mcp_server_log_junk(session, line);
	} else if (message.method.len) {
		mcp_server_relay(session, &message, NULL);
	} else {
		session->is_silent = false;
		rpc = find_rpc(session, &editor, message.id);
	}
	if (rpc)
		mcp_rpc_finish(rpc, SENDING_ANSWERED, &message);
	editor_fini(&editor);
	loop_soon(session->loop, &session->review);
}

static bool has_pipes(const struct mcp_session *session)
{
	return session->kind == MCP_SERVER_ATTACHED || session->kind == MCP_SERVER_CHILD;
}

bool mcp_server_is_up(const struct mcp_session *session)
{
	return has_pipes(session) ? session->server.in.is_open && session->server.out.is_open
				  : !session->is_lost;
}

static void review_rpc(struct mcp_session *session, struct mcp_rpc *rpc)
{
	const struct mcp_channel *server = &session->server;

	if (rpc->fetch)
		return;
	if (rpc->held.len && mcp_server_is_up(session) && !session->is_ended)
		mcp_hub_call_review(rpc);
	else if (rpc->offset == UINT64_MAX ||
		 (!server->out.is_open && server->written <= rpc->offset))
		mcp_rpc_fail(rpc, SENDING_NEVER_LEFT,
			     "The server has stopped or is not reading its input.");
	else if (!server->in.is_open)
		mcp_rpc_fail(rpc, SENDING_UNCLEAR, "The server stopped before it responded.");
}

static bool is_client_behind(struct mcp_session *session)
{
	size_t unread = session->client.backlog.len;

	return unread > PAUSE_BACKLOG ||
	       (unread > MCP_SMALL_MESSAGE && is_output_expendable(session) &&
		!memory_read(session->charge.budget).available);
}

void mcp_server_review(struct mcp_session *session)
{
	bool is_flooding = session->recent_lines > RECENT_LINES_MAX;
	struct list *link, *after;

	/* No client owns a shared child, so none could replace one that hangs. */
	if (session->is_shared && session->is_silent && session->catalog.state == CATALOG_OVERDUE)
		mcp_channel_close(&session->server);
	if (!session->server.in.is_open)
		mcp_channel_abort(&session->server);
	list_for_each (link, after, &session->rpcs)
		review_rpc(session, list_entry(link, struct mcp_rpc, link));
	mcp_channel_pause(&session->server, is_flooding || is_client_behind(session));
	mcp_channel_pause(&session->errors, is_flooding);
	if (session->remote_stream && !session->stream)
		mcp_remote_drop(session->remote_stream);
}

/* The supervisor exits with the server, even if a descendant keeps the server's pipes open. */
void mcp_server_sweep(struct mcp_session *session)
{
	session->recent_lines = 0;
	if (session->server.in.is_open &&
	    (atomic_load(&session->hub->has_given_up) ||
	     (mcp_await(session->control_fd, 0) && !mcp_channel_has_input(&session->server))))
		mcp_channel_close(&session->server);
}

void mcp_server_open(struct mcp_session *session)
{
	list_init(&session->rpcs);
	list_init(&session->fetches);
	buf_init(&session->open_ids, OPEN_IDS_SIZE);
	session->server = session->errors = (struct mcp_channel){
		.loop = session->loop,
		.changed = &session->review,
		.framer = {.on_line = on_line, .owner = session},
	};
	session->server.framer.may_keep = may_keep_line;
	session->errors.framer.on_line = on_error_line;
	mcp_channel_open(&session->server, session->pipes[MCP_FROM_SERVER],
			 session->pipes[MCP_TO_SERVER]);
	if (session->kind == MCP_SERVER_CHILD)
		mcp_channel_open(&session->errors, session->errors_fd, -1);
	session->errors.framer.line.max = ERROR_LINE_MAX;
}

bool mcp_server_close(struct mcp_session *session)
{
	if (!mcp_channel_close(&session->server))
		return false;
	if (session->control_fd >= 0)
		close(session->control_fd);
	session->control_fd = -1;
	return mcp_remote_close(session) && mcp_child_reap(session) &&
	       mcp_channel_close(&session->errors);
}
