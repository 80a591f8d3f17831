/* Routes and validates MCP requests on the worker that accepted them (see http.h). */
#include "core/name_words.h"
#include "gate/caller/access.h"
#include "gate/flow/declared/wording.h"
#include "mcp/protocol/headers.h"
#include "mcp/session/http.h"

enum {
	BODY_ALLOWANCE = 4 * 1024 * 1024
}; /* for the envelope, and for messages that do not write */

struct str mcp_http_lines(const struct mcp_http *http, struct editor *editor, struct str prefix)
{
	const struct http_request *request = &http->exchange->request;
	struct buf lines;

	buf_init(&lines, MCP_MESSAGE_MAX);
	for (size_t i = 0; i < request->field_count; i++) {
		if (str_starts_with_nocase(request->fields[i].name, prefix))
			http_write_field(&lines, request->fields[i].name, request->fields[i].value);
	}
	return editor_take(editor, &lines);
}

/* Of a wrapped server, the gateway knows only that this revision could pass. */
static struct str unsupported(const struct mcp_http *http, struct editor *editor,
			      struct str version)
{
	struct str error = mcp_version_error(editor, version);

	if (!http->server.len || !http->is_modern)
		return error;
	return span_put(editor, error, SPAN_PATH("data", "supported"), STR("[\"" MCP_MODERN "\"]"));
}

static struct str check_modern(const struct mcp_http *http, struct editor *editor)
{
	const struct mcp_message *message = &http->message;
	struct str meta = SPAN_AT(message->params, "_meta");
	struct str version = SPAN_AT(meta, MCP_META_VERSION);
	const char *mismatch;

	if (!message->method.len)
		return mcp_error(editor, RPC_INVALID_REQUEST, "Send a request or a notification.");
	if (!message->id.len)
		return STR("");
	if (!span_opens(version, '"') || !span_opens(SPAN_AT(meta, MCP_META_CAPABILITIES), '{'))
		return mcp_error(editor, RPC_INVALID_PARAMS,
				 "params._meta needs " MCP_META_VERSION
				 " and " MCP_META_CAPABILITIES ".");
	mismatch = mcp_headers_check(editor, message, mcp_http_lines(http, editor, STR("Mcp-")));
	if (mismatch)
		return mcp_error(editor, RPC_HEADER_MISMATCH, mismatch);
	return span_is(version, MCP_MODERN) ? STR("") : unsupported(http, editor, version);
}

static bool is_legacy_version(struct str version)
{
	return !version.len ||
	       name_is_exactly_among(version,
				     MCP_LEGACY " 2025-06-18 2025-03-26 2024-11-05 2024-10-07");
}

/* Returns an error, or nothing. */
static struct str read_message(struct mcp_http *http, struct editor *editor)
{
	struct str version = http_request_value(&http->exchange->request, STR(MCP_HEADER_VERSION));
	const struct buf *body = &http->exchange->collecting;
	const char *why;
	int code = mcp_message_read(editor, mcp_flatten(body->at, body->len), &http->message, &why);

	if (code == RPC_PARSE_ERROR)
		why = wording_unreadable_message(buf_str(body), why, &editor->mem);
	if (code)
		return mcp_error(editor, code, why);
	http->is_modern = mcp_is_modern(&http->message);
	if (!http->is_modern && span_is(http->message.method, "initialize"))
		return STR("");
	http->is_modern |= str_equal(version, STR(MCP_MODERN));
	if (http->is_modern)
		return check_modern(http, editor);
	return is_legacy_version(version) ? STR("")
					  : unsupported(http, editor, span_quote(editor, version));
}

static void reject_overload(struct mcp_http *http)
{
	buf_append_str(&http->headers, STR("Retry-After: 1\r\n"));
	mcp_http_reject(http, 503, RPC_INTERNAL_ERROR, MEMORY_EXHAUSTED);
}

void mcp_http_collected(struct exchange *exchange, const struct http_refusal *refusal)
{
	struct mcp_http *http = exchange->owner;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	struct str error;

	/* The session will copy the message. */
	if (refusal ? refusal->status == 503
		    : !memory_reserve(&exchange->mem, exchange->body_text.len)) {
		reject_overload(http);
		return;
	}
	if (refusal) {
		mcp_http_reject(http, refusal->status, RPC_INVALID_REQUEST, refusal->detail);
		return;
	}
	error = read_message(http, &editor);
	if (editor.has_failed)
		mcp_http_reject(http, 413, RPC_INVALID_REQUEST,
				"The message needs too much memory.");
	else if (error.len)
		mcp_http_fail(http, 400, error);
	else if (http->is_modern && span_is(http->message.method, "initialize"))
		mcp_http_reject(http, 404, RPC_METHOD_NOT_FOUND,
				"This protocol version has no initialize.");
	else
		mcp_http_hand_over(http);
}

static size_t body_limit(const struct mcp_http *http)
{
	const struct settings *settings = http->generation->settings;
	size_t max = settings->limits.largest_body;

	if (http->server.len && max < settings->limits.max_arguments)
		max = settings->limits.max_arguments;
	return max < MCP_MESSAGE_MAX - BODY_ALLOWANCE ? max + BODY_ALLOWANCE : MCP_MESSAGE_MAX;
}

static void collect(struct mcp_http *http)
{
	if (memory_admit(&http->worker->gate->memory, &http->exchange->mem,
			 fair_account(http->caller.account)))
		exchange_collect(http->exchange, body_limit(http));
	else
		reject_overload(http);
}

static bool is_media_type(struct str value, const char *type)
{
	value.len = str_find(value, ';');
	return str_equal_nocase(str_trim(value), str_from(type));
}

bool mcp_http_accepts_events(const struct http_request *request)
{
	for (size_t i = 0; i < request->field_count; i++) {
		struct str rest = request->fields[i].value, type;

		while (str_equal_nocase(request->fields[i].name, STR("Accept")) &&
		       str_split(&rest, ',', &type)) {
			if (is_media_type(type, "text/event-stream") || is_media_type(type, "*/*"))
				return true;
		}
	}
	return false;
}

static void reject_method(struct mcp_http *http, const char *allowed)
{
	http_write_field(&http->headers, STR("Allow"), str_from(allowed));
	mcp_http_reject(http, 405, RPC_INVALID_REQUEST, "This HTTP method is not allowed here.");
}

static void route_method(struct mcp_http *http)
{
	const struct http_request *request = &http->exchange->request;
	bool is_get = http->server.len && str_equal(request->method, STR("GET"));
	struct str version = http_request_value(request, STR(MCP_HEADER_VERSION));

	http->session_id = http_request_value(request, STR(MCP_HEADER_SESSION));
	http->accepts_events = mcp_http_accepts_events(request);
	if (str_equal(request->method, STR("POST"))) {
		if (is_media_type(http_request_value(request, STR("Content-Type")),
				  "application/json"))
			collect(http);
		else
			mcp_http_reject(http, 415, RPC_INVALID_REQUEST,
					"Send Content-Type: application/json.");
	} else if (!http->session_id.len || !is_legacy_version(version) ||
		   !(is_get || str_equal(request->method, STR("DELETE")))) {
		reject_method(http, "POST");
	} else if (is_get && !http->accepts_events) {
		mcp_http_reject(http, 406, RPC_INVALID_REQUEST, "Send Accept: text/event-stream.");
	} else {
		mcp_http_hand_over(http);
	}
}

static void route_server(struct mcp_http *http)
{
	const struct settings *settings = http->generation->settings;
	const struct settings_mcp_server *server = settings_mcp_server(settings, http->server);
	bool has_command = server && server->command.count;

	if (http->server.len && !has_command && !(server && server->is_remote))
		mcp_http_reject(
			http, 404, RPC_INVALID_REQUEST,
			"mcp_servers has no server of this name with a command or an upstream.");
	else if (has_command && settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL &&
		 !settings->listen.is_loopback)
		mcp_http_reject(http, 403, RPC_INVALID_REQUEST,
				"Beyond loopback, a command server needs authenticated callers. "
				"Set accounts.from to key, jwt or header.");
	else if (!access_allows_server(http->generation, http->server, http->caller.account))
		mcp_http_reject(
			http, 403, RPC_INVALID_REQUEST,
			access_explain(http->server, http->caller.account, &http->exchange->mem));
	else
		route_method(http);
}

static bool skip_prefix(struct str *path, struct str prefix)
{
	if (!str_starts_with(*path, prefix))
		return false;
	*path = str_from_index(*path, prefix.len);
	return true;
}

bool mcp_http_serve(struct worker *worker, struct exchange *exchange)
{
	struct str path = exchange->request.parts.path, method = exchange->request.method;
	bool is_metadata = skip_prefix(&path, STR(MCP_METADATA_PATH));
	struct mcp_http *http;

	if (!skip_prefix(&path, STR(MCP_PATH)))
		return false;
	if (path.len && path.at[path.len - 1] == '/')
		path.len--;
	if (path.len && !(skip_prefix(&path, STR("/")) && settings_is_server_name(path)))
		return false;
	http = mcp_http_new(worker, exchange);
	if (!http)
		return true;
	http->server = path;
	if (!mcp_http_check_origin(http))
		return true;
	if (str_equal(method, STR("OPTIONS")))
		mcp_http_finish(http, 204, STR(""));
	else if (is_metadata && !mcp_http_has_metadata(http->generation->settings))
		mcp_http_reject(http, 404, RPC_INVALID_REQUEST,
				"OAuth needs accounts.from: jwt and mcp.resource.");
	else if (is_metadata && !str_equal(method, STR("GET")))
		reject_method(http, "GET");
	else if (is_metadata)
		mcp_http_send_metadata(http);
	else if (mcp_http_authenticate(http))
		route_server(http);
	return true;
}
