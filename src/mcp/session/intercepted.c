/* The session of an intercepted server, which lets a write outlive its client's patience. */
#include "mcp/session/intercepted.h"

#include "core/name_words.h"
#include "core/text.h"
#include "gate/headers.h"
#include "mcp/protocol/headers.h"

enum { HOST_IN_NAME_MAX = 48, REFUSAL_SCAN_MAX = 1024 };

struct mcp_session *mcp_intercepted_find(struct mcp_hub *hub, const struct interception *run,
					 int64_t url, struct str account)
{
	list_for_each_entry (struct mcp_session, session, &hub->sessions, link) {
		if (session->run && session->run->project == run->project && !session->is_ended &&
		    (!url || session->url == url) &&
		    (!account.len || str_equal(session->caller.account, account)))
			return session;
	}
	return NULL;
}

/* A path may contain a secret, so the name has only a digest of it. */
struct mcp_session *mcp_intercepted_open(struct mcp_hub *hub, struct exchange *exchange,
					 const struct settings_mcp_server *declared,
					 const struct caller *caller)
{
	const char *unused;
	struct mcp_session *session = mcp_pool_open(hub, STR(""), caller, &unused);
	struct attach_hello *hello;

	if (!session)
		return NULL;
	hello = &session->hello;
	session->kind = MCP_SERVER_REMOTE;
	session->is_shared = session->is_ready = true;
	session->run = list_entry(adoption_hold(exchange->adoption), struct interception, adoption);
	session->project = session->run->project;
	session->url = mcp_url_digest(mcp_settings(session), exchange);
	if (declared)
		snprintf(hello->name, sizeof(hello->name), "%s", declared->name.at);
	else
		snprintf(hello->name, sizeof(hello->name), "%.*s-%08x", HOST_IN_NAME_MAX,
			 session->run->destination.host.name, (unsigned)session->url);
	request_patterns_of_tools(session->run->patterns, PATTERN_READ, hello->read_patterns);
	request_patterns_of_tools(session->run->patterns, PATTERN_GUARD, hello->guard_patterns);
	request_patterns_of_tools(session->run->patterns, PATTERN_REPEATABLE,
				  hello->repeatable_patterns);
	return session;
}

struct mcp_client *mcp_intercepted_client(struct mcp_session *session, int64_t scope)
{
	for (size_t i = 0; scope && i < MCP_CLIENTS_MAX; i++) {
		if (session->clients[i].scope == scope)
			return &session->clients[i];
	}
	return NULL;
}

void mcp_intercepted_note_client(struct mcp_session *session, struct exchange *exchange,
				 const struct mcp_message *message)
{
	struct mcp_envelope *envelope = mcp_envelope_new(session, exchange);
	struct mcp_client *client;

	if (!envelope)
		return;
	client = mcp_intercepted_client(session, envelope->scope);
	if (!client) {
		client = &session->clients[session->client_count++ % MCP_CLIENTS_MAX];
		mcp_envelope_drop(client->latest);
		*client = (struct mcp_client){.scope = envelope->scope,
					      .since_ms = env_wall_ms(session->loop->env)};
	}
	if (!mcp_is_handshake(message)) {
		mcp_envelope_drop(client->latest);
		client->latest = mcp_envelope_hold(envelope);
	}
	mcp_envelope_drop(envelope);
}

struct str mcp_client_id_key(struct editor *editor, struct str session_id, struct str id)
{
	struct str key = mcp_id_key(editor, id);

	return key.len && session_id.len
		       ? arena_printf(&editor->mem, "%.*s %.*s", STR_ARG(key), STR_ARG(session_id))
		       : key;
}

/* As with a direct connection, the call's stream stays open, and questions still arrive on it. */
static void stop_responding(struct mcp_call *call)
{
	call->is_closed = true;
	call->may_be_cancelled = false;
	flow_gone(call->request);
}

/* Without a session, the id may be another client's. So the call still gets its response. */
bool mcp_intercepted_cancel(struct mcp_session *session, struct editor *editor,
			    struct str session_id, const struct mcp_message *cancellation)
{
	struct str key =
		mcp_client_id_key(editor, session_id, SPAN_AT(cancellation->params, "requestId"));
	bool is_write = false;

	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		if (!call->request || !call->may_be_cancelled ||
		    !str_equal(key, mcp_client_id_key(editor, call->envelope->session_id,
						      call->message.id)))
			continue;
		is_write = call->may_be_abandoned = true;
		if (session_id.len) {
			stop_responding(call);
			mcp_write_cancel(call, editor, cancellation);
		}
	}
	if (!is_write)
		mcp_repeat_note_cancel(session, key);
	return is_write;
}

/* A write that waits for an answer cannot finish without its client. */
static bool has_running_write(struct mcp_session *session, struct str session_id)
{
	list_for_each_entry (const struct mcp_call, call, &session->calls, link) {
		if (call->request && call->request->step < STEP_SETTLE &&
		    hash_equal(&call->rpc.consent.open_question, &(struct hash){0}) &&
		    str_equal(call->envelope->session_id, session_id))
			return true;
	}
	return false;
}

/* Ending a session aborts its calls, and a client that has timed out often reconnects to retry. */
bool mcp_intercepted_delete(struct mcp_session *session, struct exchange *exchange)
{
	struct str id = headers_value(&exchange->request, STR(MCP_HEADER_SESSION));
	struct mcp_envelope *delete =
		has_running_write(session, id) ? mcp_envelope_new(session, exchange) : NULL;

	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		if (!call->is_closed && str_equal(call->envelope->session_id, id))
			mcp_call_abandon(call);
	}
	if (delete)
		list_append(&session->deletes, &delete->link);
	return delete != NULL;
}

void mcp_intercepted_review(struct mcp_session *session)
{
	list_for_each_entry (struct mcp_envelope, delete, &session->deletes, link) {
		if (has_running_write(session, delete->session_id))
			continue;
		list_remove(&delete->link);
		mcp_remote_delete(session, delete);
		mcp_envelope_drop(delete);
	}
}

/* Only a client in the same MCP session can respond to the server. */
static bool send_to_client(const struct mcp_rpc *origin, struct str line)
{
	list_for_each_entry (const struct mcp_call, call, &origin->session->calls, link) {
		if (mcp_call_awaits(call, origin) && mcp_has_credential_of(call, origin) &&
		    str_equal(call->envelope->session_id, origin->envelope->session_id) &&
		    mcp_http_event(call->http, line))
			return true;
	}
	return origin->call && mcp_http_event(origin->call->http, line);
}

void mcp_intercepted_relay(struct mcp_rpc *origin, const struct mcp_message *message)
{
	struct editor editor;

	editor_init(&editor);
	if (span_is(message->method, "notifications/progress")) {
		origin->consent.has_progressed = true;
		mcp_waiters_send_progress(origin, message->text);
	} else if (send_to_client(origin, message->text)) {
		mcp_decline_note_request(origin->session, &editor, message, origin);
	} else if (message->id.len) {
		mcp_remote_notify(
			origin,
			mcp_reply_line(&editor, message->id,
				       span_is(message->method, "ping") ? NULL : MCP_DISCONNECTED));
	}
	editor_fini(&editor);
}

void mcp_intercepted_head(struct mcp_http *http, const struct http_answer *head)
{
	struct http_field field;
	struct str lines;

	headers_from_upstream(buf_str(&head->fields), &http->relayed.headers,
			      &http->relayed.headers);
	for (lines = buf_str(&http->relayed.headers); http_next_line(&lines, &field);) {
		if (!name_is_among(field.name, "Content-* Cache-Control ETag X-Accel-Buffering"))
			http_write_field(&http->headers, field.name, field.value);
	}
	if (head->status == 200 && sse_is_stream(buf_str(&head->fields)))
		mcp_http_event(http, STR(""));
}

bool mcp_intercepted_is_refusal(const struct mcp_envelope *envelope, int status, struct str body)
{
	switch (status) {
	case 400: /* the official SDK's example servers report an expired session this way */
		return envelope->session_id.len && !mcp_is_given(SPAN_AT(body, "id")) &&
		       text_contains_nocase(str_cut(body, REFUSAL_SCAN_MAX), STR("session id"));
	case 404:
		return envelope->session_id.len > 0;
	case 307:
	case 308:
	case 401:
	case 403:
	case 405:
	case 406:
	case 413:
	case 415:
	case 429:
		return true;
	default:
		return false;
	}
}
