/* Calls a tool without a client: approved writes, probes and lookups. */
#include "mcp/session/intercepted.h"

#define CLIENT_INFO "{\"name\":\"counterfoil\",\"version\":\"1\"}"

enum { HANDSHAKE_MS = 60000 };

static const char initialize[] = "{\"jsonrpc\":\"2.0\",\"method\":\"initialize\",\"params\":{"
				 "\"protocolVersion\":\"" MCP_LEGACY "\",\"capabilities\":{},"
				 "\"clientInfo\":" CLIENT_INFO "}}";
static const char initialized[] = "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/initialized\"}";

/* A server that rejects the handshake is taken to be a modern one. */
static void on_initialized(struct mcp_rpc *rpc, enum sending sending,
			   const struct mcp_message *response)
{
	struct mcp_session *session = list_entry(rpc, struct mcp_session, handshake);
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (!response) {
		mcp_session_end(session, false);
		return;
	}
	session->is_ready = true;
	session->is_modern = response->error.len > 0;
	if (session->is_modern)
		return;
	snprintf(session->version, sizeof(session->version), "%s",
		 span_text(&editor, SPAN_AT(response->result, "protocolVersion")).at);
	mcp_server_notify(session, str_from(initialized), NULL);
}

static bool has_scope(struct mcp_session *session, int64_t scope)
{
	const struct mcp_client *client = mcp_intercepted_client(session, scope);

	return session->run ? client && client->latest : !scope || scope == session->hello.scope;
}

static bool can_take(struct mcp_session *session, const struct mcp_target *target)
{
	return (session->is_ready || session->handshake.session) && !session->is_ended &&
	       session->kind != MCP_SERVER_OWN && mcp_server_is_up(session) &&
	       str_equal(str_from(session->hello.name), target->server) &&
	       str_equal(session->caller.account, target->account) &&
	       has_scope(session, target->scope);
}

/* A call without a recorded scope waits while servers of several scopes could take it. */
static struct mcp_session *find_session(struct mcp_hub *hub, const struct mcp_target *target)
{
	const struct caller caller = {.account = target->account, .role = ROLE_AGENT};
	struct mcp_session *session = NULL;
	const char *why;

	list_for_each_entry (struct mcp_session, newer, &hub->sessions, link) {
		if (!can_take(newer, target))
			continue;
		if (session && session->hello.scope != newer->hello.scope)
			return NULL;
		session = newer;
	}
	if (session || target->scope > MCP_SCOPE_GATEWAY)
		return session;
	session = mcp_pool_open(hub, target->server, &caller, &why);
	if (session) {
		session->handshake.done = on_initialized;
		mcp_rpc_begin(session, &session->handshake, HANDSHAKE_MS);
		mcp_rpc_write(&session->handshake, str_from(initialize));
	}
	return session;
}

bool mcp_hub_call(struct mcp_hub *hub, const struct mcp_target *target, struct mcp_rpc *rpc,
		  struct str params, int64_t timeout_ms)
{
	struct mcp_session *session = target->server.len ? find_session(hub, target) : NULL;

	if (!session)
		return false;
	session->used_ms = session->loop->now_ms;
	mcp_rpc_begin(session, rpc, timeout_ms);
	if (session->run) {
		rpc->scope = target->scope;
		rpc->envelope =
			mcp_envelope_hold(mcp_intercepted_client(session, rpc->scope)->latest);
	}
	rpc->has_listed = false;
	buf_init(&rpc->held, MCP_MESSAGE_MAX);
	buf_append_str(&rpc->held, params);
	mcp_flatten(rpc->held.at, rpc->held.len);
	return true;
}

static struct str add_meta(struct editor *editor, struct str params)
{
	params = span_put(editor, params, SPAN_PATH("_meta", MCP_META_VERSION),
			  STR("\"" MCP_MODERN "\""));
	params = span_put(editor, params, SPAN_PATH("_meta", MCP_META_CLIENT), STR(CLIENT_INFO));
	return span_put(editor, params, SPAN_PATH("_meta", MCP_META_CAPABILITIES), STR("{}"));
}

/* The catalog names the headers that a remote call needs, and shows that the handshake worked. */
void mcp_hub_call_review(struct mcp_rpc *rpc)
{
	struct mcp_session *session = rpc->session;
	struct str params = buf_str(&rpc->held), line;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (!session->is_ready || session->unacknowledged)
		return;
	if (rpc->envelope ? rpc->envelope->is_modern : session->is_modern)
		params = add_meta(&editor, params);
	if (!rpc->has_listed && session->is_pooled && !session->run)
		mcp_catalog_load(session, &editor, params);
	rpc->has_listed = true;
	if (session->handshake.done && session->catalog.state == CATALOG_STALE) {
		mcp_session_end(session, false);
	} else if (session->catalog.state != CATALOG_LOADING) {
		line = span_put(&editor, STR("{\"jsonrpc\":\"2.0\",\"method\":\"tools/call\"}"),
				SPAN_PATH("params"), params);
		if (!editor.has_failed)
			mcp_rpc_write(rpc, line);
		buf_fini(&rpc->held);
	}
}
