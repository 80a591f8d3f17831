/*
 * Finds the MCP requests among those that a run intercepts, and routes them.
 *
 * Any client can make a request look like MCP. So an HTTP action has been applied before, and under
 * `undeclared: deny` only the URL of a declared server counts. Where tools have rules, whatever the
 * gateway cannot read is refused.
 */
#include "core/fingerprint/coding.h"
#include "core/name_words.h"
#include "core/text.h"
#include "gate/caller/access.h"
#include "gate/caller/session_binding.h"
#include "gate/flow/declared/wording.h"
#include "gate/http/pass.h"
#include "gate/http/status.h"
#include "gate/policy/tunnel.h"
#include "gate/report/intercepted.h"
#include "gate/upstream/stream_share.h"
#include "http/inflater.h"
#include "mcp/protocol/headers.h"
#include "mcp/protocol/recognise.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/record.h"

#define UNSUPPORTED                                                                                \
	"Counterfoil did not send this request, because it cannot apply the server's rules to "    \
	"it. Send one uncompressed message at a time over Streamable HTTP, without protocol "      \
	"tasks or extensions, and within the size limit."
#define MAY_BE_CALL                                                                                \
	UNSUPPORTED " If this request is not MCP, declare an action for its route, with natural: " \
		    "true."

struct received_request {
	struct worker *worker;
	struct exchange *exchange;
	const struct interception *run;
	const struct settings *settings;
	const struct settings_mcp_server *declared; /* its upstream is the request's; or NULL */
	bool is_declared_url;			    /* and the path is no longer than its own */
	bool is_declared_twice; /* another entry with that URL has actions, which would be skipped
				 */
	bool has_rules;
	bool limits_version; /* it is a server/discover, and some tools have rules */
	bool has_mcp_header;
	int64_t url; /* digest; 0 until it is needed */
	struct mcp_body body;
	struct mcp_call call; /* only to ask the session about the message */
};

static struct str header(const struct received_request *it, const char *name)
{
	return http_request_value(&it->exchange->request, str_from(name));
}

/* Another path of the same host may lead to the same tools, as the older transport's does. */
static void find_tool_actions(struct received_request *it)
{
	const struct settings_upstream *upstreams = it->settings->upstreams;
	const struct settings_upstream *own = &upstreams[it->exchange->upstream];

	for (size_t i = 0; i < it->settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &it->settings->mcp.servers[i];
		const struct settings_upstream *upstream = &upstreams[server->upstream];

		if (!server->is_remote || !server->has_actions)
			continue;
		it->has_rules |=
			upstream == own ||
			(it->run->adoption.is_remote && upstream_shares_host(upstream, own)) ||
			destination_is_url(&it->run->destination, upstream);
		it->is_declared_twice |= it->declared && server != it->declared &&
					 str_equal(upstream->url.text, own->url.text);
	}
}

static bool tool_has_rules(void *owner, struct str tool)
{
	const struct received_request *it = owner;

	return tool.len && !settings_admits_tool(it->settings, STR(""), tool);
}

/* Under `undeclared: record`, only a body that may call a declared tool has rules to evade. */
static void narrow_rules(struct received_request *it)
{
	if (it->settings->undeclared == SETTINGS_UNDECLARED_RECORD && it->has_rules)
		it->has_rules = tool_has_rules(it, header(it, "Mcp-Name")) ||
				mcp_may_call(it->body.text, tool_has_rules, it);
}

/* False: the settings leave the request to the rules for HTTP. */
static bool read_settings(struct received_request *it, bool is_classified)
{
	bool denies = it->settings->undeclared == SETTINGS_UNDECLARED_DENY;

	it->declared = settings_remote_server(it->settings, it->exchange->upstream);
	it->is_declared_url = it->declared && it->exchange->request.parts.path.len <= 1;
	it->body.is_expected |= it->declared != NULL;
	it->has_rules = denies;
	find_tool_actions(it);
	if (denies || it->is_declared_url)
		return it->is_declared_url;
	return it->has_rules || !is_classified;
}

/* An `error` is JSON-RPC's. Without one, the response is empty. */
static void respond(struct received_request *it, int status, struct str error)
{
	struct mcp_http *http = mcp_http_new(it->worker, it->exchange);

	if (!http)
		return;
	if (!it->body.is_batch)
		http->message = it->body.message;
	if (error.len)
		mcp_http_fail(http, status, error);
	else
		mcp_http_finish(http, status, STR(""));
}

static void refuse(struct received_request *it, int status, int code, const char *why)
{
	const struct problem_facts problem = {.problem = status == 400 ? PROBLEM_REQUEST_MALFORMED
								       : PROBLEM_OVERLOADED,
					      .detail = why};

	intercepted_reject(it->exchange, &problem, false);
	respond(it, status, mcp_error(&it->call.editor, code, why));
}

static struct pass_filter *watch(struct received_request *it, enum mcp_list_use list)
{
	return mcp_record_response(&it->call, it->exchange, it->body.text,
				   mcp_watch_response(&it->call, it->exchange, list));
}

/* mcp_watch_response() then takes that room. */
static bool has_room_for_stream(const struct received_request *it)
{
	struct fair_pool *streams = &it->call.session->hub->remote_streams;
	struct stream_share share = {0};
	bool has_room =
		stream_share_take(streams, &share, exchange_generation(it->worker, it->exchange),
				  it->exchange->upstream, it->call.caller.account);

	stream_share_release(streams, &share);
	return has_room;
}

/* Looking like MCP must not widen what an API key may do. */
static void pass(struct received_request *it, bool may_list_tools)
{
	enum mcp_list_use list = MCP_LIST_EXTENDED;

	if (!may_list_tools)
		list = it->limits_version ? MCP_LIST_VERSIONS : MCP_LIST_IGNORED;
	/* Idle streams must leave connections for calls. After a 405, clients go on without one. */
	if (mcp_listens(&it->call, it->exchange) && !has_room_for_stream(it))
		respond(it, 405,
			mcp_error(&it->call.editor, RPC_INTERNAL_ERROR,
				  "Too many event streams are open. Raise the upstream's "
				  "max_connections."));
	else
		pass_message(it->worker, it->exchange,
			     it->is_declared_url ? ACCESS_READ : ACCESS_BY_METHOD, watch(it, list));
}

static struct mcp_session *find_session(struct received_request *it, struct str account)
{
	if (!it->url)
		it->url = mcp_url_digest(it->settings, it->exchange);
	return mcp_intercepted_find(it->worker->gate->mcp, it->run, it->url, account);
}

/*
 * A credential for the server selects the scope and not the account, as a local server's does. So a
 * lost call is still found after a token change. False: the request has been rejected.
 */
static bool join_session(struct received_request *it)
{
	struct mcp_call *call = &it->call;
	const struct policy policy = policy_of_exchange(it->settings, it->exchange, NULL);
	struct problem_facts refusal;

	call->caller = (struct caller){.account = it->run->account, .role = ROLE_AGENT};
	if (it->settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL &&
	    mcp_identify(it->worker, it->exchange, &call->caller, &refusal) != PROBLEM_NONE) {
		status_refuse_with(it->worker, it->exchange, &refusal);
		return false;
	}
	refusal = (struct problem_facts){.problem = PROBLEM_FORBIDDEN, .after_s = -1};
	refusal.detail = access_refusal(exchange_generation(it->worker, it->exchange), &policy,
					call->caller.account, it->exchange->request.parts.path,
					&it->exchange->mem);
	if (refusal.detail) {
		status_refuse_with(it->worker, it->exchange, &refusal);
		return false;
	}
	call->session = find_session(it, call->caller.account);
	if (!call->session)
		call->session = mcp_intercepted_open(it->worker->gate->mcp, it->exchange, it->url,
						     it->declared, &call->caller);
	if (!call->session) {
		refuse(it, 503, RPC_INTERNAL_ERROR,
		       "The gateway is stopping or has too many sessions. Nothing was sent.");
		return false;
	}
	call->session->has_rules = it->has_rules;
	call->session->used_ms = call->session->loop->now_ms;
	return true;
}

/* False: the request has been rejected. */
static bool add_envelope(struct received_request *it)
{
	it->call.envelope = mcp_envelope_new(it->call.session, it->exchange);
	if (!it->call.envelope)
		refuse(it, 503, RPC_INTERNAL_ERROR,
		       "The gateway is out of memory. Nothing was sent.");
	return it->call.envelope != NULL;
}

static bool is_write(struct mcp_call *call)
{
	struct mcp_session *session = call->session;

	call->tool = span_text(&call->editor, SPAN_AT(call->message.params, "name"));
	return span_is(call->message.method, "tools/call") &&
	       mcp_tool_is_protected(call, call->tool, mcp_catalog_flags(session, call->tool));
}

static void begin_write(struct received_request *it)
{
	struct mcp_http *http = mcp_http_new(it->worker, it->exchange);
	struct editor *editor = &it->call.editor;
	struct str error;

	if (!http)
		return;
	http->server = str_from(it->call.session->hello.name);
	http->envelope = it->call.envelope;
	http->caller = it->call.caller;
	http->message = it->body.message;
	http->is_modern = mcp_is_modern(&http->message);
	http->accepts_events = mcp_http_accepts_events(&it->exchange->request);
	mcp_http_hand_over(http);
	error = mcp_session_request(it->call.session, editor, &http->message, http);
	if (error.len)
		mcp_http_fail(http, 200, error);
}

static void pass_unsupported(struct received_request *it)
{
	struct span_cursor item = {.rest = it->body.text};
	struct mcp_call *call = &it->call;
	struct str method = span_text(&call->editor, it->body.message.method);
	enum mcp_list_use list =
		str_equal(method, STR("tools/list")) ? MCP_LIST_LEARNED : MCP_LIST_IGNORED;

	if (!it->body.text.len ||
	    (it->body.is_extension && !str_starts_with(method, STR("tasks/"))))
		mcp_report_unprotected(call->session, method);
	else if (!it->body.is_batch && is_write(call))
		mcp_report_unprotected(call->session, call->tool);
	while (it->body.is_batch && span_next(&item)) {
		mcp_message_split(item.value, &call->message);
		if (is_write(call))
			mcp_report_unprotected(call->session, call->tool);
	}
	pass_message(it->worker, it->exchange, ACCESS_BY_METHOD, watch(it, list));
}

/* An answer to a question, or a cancellation. */
static bool refers_to_call(const struct mcp_message *message)
{
	return !message->method.len || span_is(message->method, "notifications/cancelled");
}

static void pass_supported(struct received_request *it)
{
	const struct mcp_message *message = &it->body.message;
	struct mcp_call *call = &it->call;

	if (!message->method.len)
		mcp_intercepted_note_response(call);
	if (span_is(message->method, "notifications/cancelled") && mcp_intercepted_cancel(call))
		respond(it, 202, STR(""));
	else
		pass(it, span_is(message->method, "tools/list"));
}

/* False: the rules cannot be applied to the message, and it has been rejected. */
static bool check_rules(struct received_request *it, bool is_supported)
{
	const struct mcp_http http = {.exchange = it->exchange};
	struct editor *editor = &it->call.editor;
	const char *mismatch = NULL;

	if (header(it, "Mcp-Name").len) /* a router may read it instead of the body */
		mismatch = mcp_headers_check(editor, &it->body.message,
					     mcp_http_lines(&http, editor, STR("Mcp-")));
	if (it->body.newer_version.len)
		respond(it, 400, mcp_version_error(editor, it->body.newer_version));
	else if (!is_supported)
		refuse(it, 400, RPC_INVALID_REQUEST,
		       wording_unreadable_message(it->body.text, UNSUPPORTED, &editor->mem));
	else if (mismatch)
		refuse(it, 400, RPC_HEADER_MISMATCH, mismatch);
	else if (it->is_declared_twice)
		refuse(it, 400, RPC_INVALID_REQUEST,
		       "Counterfoil did not send this request, because two entries of mcp_servers "
		       "have its URL. Keep one of them.");
	else
		return true;
	return false;
}

static bool route_message(struct received_request *it)
{
	struct mcp_call *call = &it->call;
	bool is_handshake = mcp_is_handshake(&it->body.message), is_supported, writes;
	bool shows_client = it->is_declared_url || is_handshake;

	if (it->body.is_extension && !it->has_rules &&
	    (!it->has_mcp_header || call->has_header_key))
		return false; /* another JSON-RPC API may share the URL */
	call->message = it->body.message;
	if (!join_session(it))
		return true;
	is_supported = it->body.kind == MCP_BODY_MESSAGE &&
		       (!call->session->has_old_transport || is_handshake);
	it->has_rules |=
		!is_supported && ((it->settings->protects_intercepted && call->has_header_key) ||
				  mcp_record_may_hide_key(it->settings, it->body.text));
	/* A client negotiates only once, so refusing its calls later would be too late. */
	it->has_rules |= it->limits_version && it->body.newer_version.len;
	if (it->has_rules && !check_rules(it, is_supported))
		return true;
	writes = is_write(call);
	if ((writes || !is_supported || shows_client || refers_to_call(&call->message) ||
	     mcp_record_is_due(call)) &&
	    !add_envelope(it))
		return true;
	if (is_supported && shows_client)
		mcp_intercepted_note_client(call);
	if (!is_supported)
		pass_unsupported(it);
	else if (!writes)
		pass_supported(it);
	else
		begin_write(it);
	return true;
}

/* Every client that signs in registers anew, and the response may hold its secret. */
static bool is_sign_in(const struct received_request *it)
{
	return it->body.kind == MCP_BODY_REGISTRATION && !it->is_declared_url &&
	       !it->call.has_header_key && !header(it, "Authorization").len &&
	       !header(it, "Cookie").len &&
	       mcp_intercepted_find(it->worker->gate->mcp, it->run, 0, STR(""));
}

/*
 * Searches a body that cannot be parsed for a tools/call, in constant memory. An upload is cut off
 * before the piece that completes that name, so the upstream never receives it.
 */

/* Together they limit the work that one compressed piece can cause. */
enum { BLOCK_SIZE = 16 * 1024, BLOCKS_MAX = 16 * 1024 };

struct body_scan {
	struct body_check check;
	struct inflater *inflater; /* or NULL */
	struct mcp_call_search search;
};

static bool accepts(struct body_check *check, struct str piece)
{
	struct body_scan *scan = list_entry(check, struct body_scan, check);
	enum inflater_result result = INFLATER_HAS_MORE;
	char block[BLOCK_SIZE];

	if (!scan->inflater)
		return !mcp_search_call(&scan->search, piece);
	for (int i = 0; i < BLOCKS_MAX && result == INFLATER_HAS_MORE; i++) {
		size_t len = sizeof(block);

		if (scan->search.is_other_format)
			return true;
		result = inflater_run(scan->inflater, &piece, block, &len);
		if (mcp_search_call(&scan->search, str_of(block, len)))
			return false;
	}
	return result == INFLATER_NEEDS_INPUT || result == INFLATER_ENDED;
}

static void release(struct body_check *check)
{
	inflater_free(list_entry(check, struct body_scan, check)->inflater);
}

/* Some clients name a charset or format as the coding. No server can decode those. */
static bool is_uncompressed(struct str coding)
{
	return !coding.len || name_is_among(coding, "identity none binary utf-8 utf8 amz-1.0");
}

/*
 * False if the body that has been read may contain a tools/call. If the rest does, the upload fails
 * with `refusal`, a constant.
 */
static bool mcp_scan_body(struct exchange *exchange, struct str coding, const char *refusal)
{
	struct body_scan *scan;

	if (exchange->body_check) /* the request is being routed again */
		return true;
	scan = arena_alloc(&exchange->mem, sizeof(*scan));
	if (!scan)
		return false;
	*scan = (struct body_scan){
		.check = {accepts, release, {.status = 400, .detail = refusal}},
		.inflater = inflater_reads(coding) ? inflater_new() : NULL,
	};
	exchange->body_check = &scan->check;
	return (scan->inflater || is_uncompressed(coding)) &&
	       accepts(&scan->check, exchange->body_text);
}

/* A body that was not recognised as MCP, on a host whose tools have rules. */
static bool may_hide_call(struct received_request *it, struct str text)
{
	struct editor *editor = &it->call.editor;

	if (!text.at || !exchange_is_collected(it->exchange))
		return it->has_mcp_header ||
		       !mcp_scan_body(it->exchange, header(it, "Content-Encoding"), MAY_BE_CALL);
	return (it->has_mcp_header || mcp_search_call(&(struct mcp_call_search){0}, text)) &&
	       mcp_may_be_request(editor, text);
}

/* As much of the body as was read. Its `at` is NULL if it cannot be decoded. */
static struct str decode_body(const struct received_request *it)
{
	struct str coding = header(it, "Content-Encoding"), text = it->exchange->body_text;
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf room = {};
	int r;

	if (!coding.len)
		return text.len ? text : STR("");
	r = coding_decode(coding, text, it->settings->limits.max_arguments, &room, &text, &unused);
	return r == 0 ? arena_str(&it->exchange->mem, text) : (struct str){0};
}

static bool route_body(struct received_request *it)
{
	bool is_post = str_equal(it->exchange->request.method, STR("POST"));
	struct str text = is_post ? decode_body(it) : STR("");
	bool is_readable = text.at && exchange_is_collected(it->exchange);

	it->call.has_header_key = header(it, it->settings->tokens.header.at).len ||
				  header(it, it->settings->tokens.alias.at).len;
	it->body.text = is_readable ? text : STR("");
	mcp_recognise(&it->call.editor, &it->body);
	it->limits_version = it->has_rules && span_is(it->body.message.method, "server/discover");
	if (is_post && is_readable)
		narrow_rules(it);
	if (it->body.kind == MCP_BODY_MESSAGE || it->body.kind == MCP_BODY_UNSUPPORTED)
		return route_message(it);
	if (it->has_rules && (it->is_declared_url || (is_post && may_hide_call(it, text)))) {
		refuse(it, 400, RPC_INVALID_REQUEST,
		       it->is_declared_url ? wording_unreadable_message(it->body.text, UNSUPPORTED,
									&it->call.editor.mem)
					   : MAY_BE_CALL);
	} else if (is_sign_in(it)) {
		pass_message(it->worker, it->exchange, ACCESS_BY_METHOD, NULL);
	} else if (!is_post || is_readable || !it->has_mcp_header || it->call.has_header_key) {
		return false;
	} else if (it->settings->protects_intercepted) {
		refuse(it, 413, RPC_INVALID_REQUEST,
		       "Counterfoil did not send this message, because it cannot read it to look "
		       "for an idempotency key. Raise limits.max_body, or send it smaller and "
		       "uncompressed.");
	} else if (join_session(it) && add_envelope(it)) {
		pass_unsupported(it);
	}
	return true;
}

/* The rules for HTTP collect most other JSON bodies, and then route the request again. */
static bool needs_body(const struct received_request *it)
{
	struct str body;

	if (!str_equal(it->exchange->request.method, STR("POST")))
		return it->has_rules && it->is_declared_url;
	if (it->body.is_expected || it->has_rules)
		return true;
	if (!text_contains_nocase(header(it, "Content-Type"), STR("json")))
		return false;
	if (exchange_view_body(it->exchange, &body))
		return str_contains(body, STR("\"jsonrpc\"")) ||
		       str_contains(body, STR("\"redirect_uris\""));
	return false;
}

/* A GET opens or resumes an event stream, and a DELETE ends a session. */
static bool route_bodiless(struct received_request *it)
{
	struct str method = it->exchange->request.method;
	bool is_delete = str_equal(method, STR("DELETE"));
	bool resumes = !is_delete && it->has_mcp_header && header(it, "Last-Event-ID").len;
	bool is_known = it->is_declared_url || (it->body.is_expected && find_session(it, STR("")));

	if (is_delete ? !header(it, MCP_HEADER_SESSION).len || !is_known
		      : !str_equal(method, STR("GET")) || !it->body.is_expected)
		return false;
	if (!is_known && !resumes)
		pass_message(it->worker, it->exchange, ACCESS_BY_METHOD, NULL);
	else if (!join_session(it) || (is_delete && !add_envelope(it)))
		return true;
	else if (is_delete && mcp_intercepted_delete(it->call.session, it->call.envelope))
		respond(it, 204, STR(""));
	else
		pass(it, resumes);
	return true;
}

static bool has_foreign_session(const struct received_request *it)
{
	struct str id = header(it, MCP_HEADER_SESSION);

	return id.len && !session_binding_open(it->exchange, it->settings, id).len;
}

bool mcp_intercept(struct worker *worker, struct exchange *exchange, bool is_classified,
		   void (*route)(struct worker *, struct exchange *))
{
	struct received_request it = {
		.worker = worker,
		.exchange = exchange,
		.run = interception_of(exchange),
		.settings = exchange_generation(worker, exchange)->settings,
	};
	bool is_taken = true;

	it.body.version = header(&it, MCP_HEADER_VERSION);
	it.has_mcp_header = header(&it, MCP_HEADER_SESSION).len || it.body.version.len;
	it.body.is_expected =
		it.has_mcp_header || (worker->mcp_sessions && find_session(&it, STR("")));
	if (tunnel_is_requested(&exchange->request) || !read_settings(&it, is_classified))
		return false;
	editor_init(&it.call.editor);
	if (has_foreign_session(&it))
		respond(&it, 404,
			mcp_error(&it.call.editor, RPC_INVALID_REQUEST, MCP_SESSION_UNKNOWN));
	else if (!exchange_has_body(exchange))
		is_taken = route_bodiless(&it);
	else if (!needs_body(&it))
		is_taken = false;
	else if (exchange->is_collecting)
		is_taken = route_body(&it);
	else
		pass_peek(worker, exchange, NULL,
			  it.body.is_expected || it.has_rules ? it.settings->limits.max_arguments
							      : 0,
			  route);
	mcp_envelope_drop(it.call.envelope);
	editor_fini(&it.call.editor);
	return is_taken;
}
