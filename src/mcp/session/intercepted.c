/* The session of an intercepted server, which lets a write outlive its client's patience. */
#include "mcp/session/intercepted.h"

#include "core/name_words.h"
#include "core/text.h"
#include "gate/caller/session_binding.h"
#include "gate/message/headers.h"

enum { HOST_IN_NAME_MAX = 48, REFUSAL_SCAN_MAX = 1024, DELETES_MAX = 16 };

static struct list *bucket_of(struct mcp_hub *hub, const struct interception *run)
{
	return &hub->by_run[(uintptr_t)run->report % MCP_RUN_BUCKETS];
}

struct mcp_session *mcp_intercepted_find(struct mcp_hub *hub, const struct interception *run,
					 int64_t url, struct str account)
{
	list_for_each_entry (struct mcp_session, session, bucket_of(hub, run), run_link) {
		if (session->run->report == run->report && !session->is_ended &&
		    (!url || session->url == url) &&
		    (!account.len || str_equal(session->caller.account, account)))
			return session;
	}
	return NULL;
}

/* A path may contain a secret, so the name has only a digest of it. */
struct mcp_session *mcp_intercepted_open(struct mcp_hub *hub, struct exchange *exchange,
					 int64_t url, const struct settings_mcp_server *declared,
					 const struct caller *caller)
{
	const char *unused;
	struct mcp_session *session = adoption_is_remote(exchange->adoption)
					      ? mcp_pool_open_central(hub, caller)
					      : mcp_pool_open(hub, STR(""), caller, &unused);
	struct attach_hello *hello;

	if (!session)
		return NULL;
	hello = &session->hello;
	session->kind = MCP_SERVER_REMOTE;
	session->is_shared = session->is_ready = true;
	session->run = list_entry(adoption_hold(exchange->adoption), struct interception, adoption);
	session->project = session->run->project;
	session->url = url;
	list_append(bucket_of(hub, session->run), &session->run_link);
	if (declared)
		snprintf(hello->name, sizeof(hello->name), "%s", declared->name.at);
	else
		snprintf(hello->name, sizeof(hello->name), "%.*s-%08x", HOST_IN_NAME_MAX,
			 session->run->destination.host.name, (unsigned)session->url);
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

/* A credential that appears only after a call may be the refreshed token of the same client. */
static bool mcp_intercepted_knew(struct mcp_session *session, int64_t scope, int64_t at_ms)
{
	const struct mcp_client *client = mcp_intercepted_client(session, scope);

	return client && client->since_ms <= at_ms;
}

void mcp_intercepted_note_client(const struct mcp_call *request)
{
	struct mcp_session *session = request->session;
	struct mcp_envelope *envelope = request->envelope;
	struct mcp_client *client = mcp_intercepted_client(session, envelope->scope);

	if (!client) {
		client = &session->clients[session->client_count++ % MCP_CLIENTS_MAX];
		mcp_envelope_drop(client->latest);
		*client = (struct mcp_client){.scope = envelope->scope,
					      .since_ms = envelope->arrived_ms};
	}
	if (!mcp_is_handshake(&request->message)) {
		mcp_envelope_drop(client->latest);
		client->latest = mcp_envelope_hold(envelope);
	}
}

/* Request ids are unique only within a client's MCP session. */
static struct str mcp_client_id_key(struct editor *editor, struct str session_id, struct str id)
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

/* Then another gateway may be running a write of the same client. */
static bool has_peers(const struct mcp_session *session)
{
	return session->is_central && mcp_settings(session)->store == SETTINGS_STORE_POSTGRESQL;
}

/* Only the same session and credential prove who cancels. In doubt, a call keeps its response. */
bool mcp_intercepted_cancel(struct mcp_call *cancellation)
{
	const struct mcp_envelope *sender = cancellation->envelope;
	struct mcp_session *session = cancellation->session;
	struct editor *editor = &cancellation->editor;
	struct str key = mcp_client_id_key(editor, sender->session_id,
					   SPAN_AT(cancellation->message.params, "requestId"));
	bool is_write = false;

	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		const struct mcp_envelope *owner = call->envelope;

		if (!call->request || !call->may_be_cancelled ||
		    !str_equal(key, mcp_client_id_key(editor, owner->session_id, call->message.id)))
			continue;
		if (!sender->session_id.len && sender->scope != owner->scope &&
		    mcp_intercepted_knew(session, sender->scope, owner->arrived_ms))
			continue;
		is_write = call->may_be_abandoned = true;
		if (sender->session_id.len && sender->scope == owner->scope) {
			stop_responding(call);
			mcp_write_cancel(call, editor, &cancellation->message);
		}
	}
	/* It may be for a write on another gateway, or without a session ID, of another account. */
	return is_write || has_peers(session) || (session->is_central && !sender->session_id.len);
}

static bool has_running_write(struct mcp_session *session, struct str session_id)
{
	list_for_each_entry (const struct mcp_call, call, &session->calls, link) {
		if ((call->request ? call->request->step < STEP_SETTLE
				   : call->state == CALL_HELD) &&
		    str_equal(call->envelope->session_id, session_id))
			return true;
	}
	return false;
}

static bool must_wait(struct mcp_session *session, const struct mcp_envelope *delete)
{
	int64_t waited_ms = env_wall_ms(session->loop->env) - delete->arrived_ms;

	return has_running_write(session, delete->session_id) ||
	       (has_peers(session) && !session->is_ended &&
		waited_ms < mcp_settings(session)->mcp.timeout_ms);
}

/* Ending a session aborts its calls, and a client that has timed out often reconnects to retry. */
bool mcp_intercepted_delete(struct mcp_session *session, struct mcp_envelope *delete)
{
	bool waits = must_wait(session, delete);
	size_t count = 0;

	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		if (call->is_closed || !str_equal(call->envelope->session_id, delete->session_id))
			continue;
		call->may_be_abandoned = true; /* another token may be refreshed, or invalid */
		if (call->envelope->scope == delete->scope)
			mcp_call_abandon(call);
	}
	for (const struct list *at = session->deletes.next; at != &session->deletes; at = at->next)
		count++;
	if (waits && (!session->is_central || count < DELETES_MAX)) /* or the server expires it */
		list_append(&session->deletes, &mcp_envelope_hold(delete)->link);
	return waits;
}

bool mcp_intercepted_has_left(const struct mcp_rpc *rpc)
{
	bool has_left = false;

	list_for_each_entry (const struct mcp_call, call, &rpc->session->calls, link) {
		if (mcp_call_awaits(call, rpc) &&
		    str_equal(call->envelope->session_id, rpc->envelope->session_id))
			return false;
		has_left |= mcp_call_awaits(call, rpc);
	}
	list_for_each_entry (const struct mcp_envelope, delete, &rpc->session->deletes, link)
		has_left |= str_equal(delete->session_id, rpc->envelope->session_id);
	return has_left;
}

void mcp_intercepted_review(struct mcp_session *session)
{
	list_for_each_entry (struct mcp_rpc, rpc, &session->rpcs, link) {
		if (rpc->question_key.len && mcp_intercepted_has_left(rpc)) {
			mcp_server_reply(session, rpc, rpc->question_key, MCP_DISCONNECTED);
			rpc->question_key = STR("");
		}
	}
	list_for_each_entry (struct mcp_envelope, delete, &session->deletes, link) {
		if (must_wait(session, delete))
			continue;
		list_remove(&delete->link);
		mcp_remote_delete(session, delete);
		mcp_envelope_drop(delete);
	}
}

void mcp_intercepted_note_response(struct mcp_call *response)
{
	struct str key = mcp_id_key(&response->editor, response->message.id);

	list_for_each_entry (struct mcp_rpc, rpc, &response->session->rpcs, link) {
		if (rpc->envelope && str_equal(rpc->question_key, key) &&
		    str_equal(rpc->envelope->session_id, response->envelope->session_id))
			rpc->question_key = STR("");
	}
}

/* Only a client in the same MCP session can respond to the server. */
static bool send_to_client(const struct mcp_rpc *origin, struct str line)
{
	list_for_each_entry (const struct mcp_call, call, &origin->session->calls, link) {
		if (mcp_call_awaits(call, origin) &&
		    str_equal(call->envelope->session_id, origin->envelope->session_id) &&
		    mcp_http_event(call->http, line))
			return true;
	}
	return origin->call && mcp_http_event(origin->call->http, line);
}

void mcp_intercepted_relay(struct mcp_rpc *origin, const struct mcp_message *message)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (span_is(message->method, "notifications/progress")) {
		mcp_waiters_send_progress(origin, message->text);
	} else if (send_to_client(origin, message->text)) {
		if (message->id.len)
			origin->question_key =
				arena_str(&origin->envelope->mem, mcp_id_key(&editor, message->id));
	} else if (message->id.len) {
		mcp_server_reply(origin->session, origin, message->id,
				 span_is(message->method, "ping") ? NULL : MCP_DISCONNECTED);
	}
}

void mcp_intercepted_head(struct mcp_http *http, const struct settings *settings,
			  const struct http_answer *head)
{
	struct http_field field;
	struct str lines;

	headers_from_upstream(buf_str(&head->fields), &http->relayed.headers,
			      &http->relayed.headers);
	session_binding_sign(http->exchange, settings, &http->relayed.headers);
	for (lines = buf_str(&http->relayed.headers); http_next_line(&lines, &field);) {
		if (!name_is_among(field.name, "Content-* Cache-Control ETag X-Accel-Buffering"))
			http_write_field(&http->headers, field.name, field.value);
	}
	if (head->status == 200 && sse_is_stream(buf_str(&head->fields)))
		mcp_http_event(http, STR(""));
}

bool mcp_intercepted_is_refusal(bool has_session, int status, struct str body)
{
	switch (status) {
	case 400: /* the official SDK's examples report an expired session this way */
		return has_session && !mcp_is_given(SPAN_AT(body, "id")) &&
		       text_contains_nocase(str_cut(body, REFUSAL_SCAN_MAX), STR("session id"));
	case 404:
		return has_session;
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
