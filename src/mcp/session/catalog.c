/* Lists a server's tools to learn which only read. In any doubt, a tool writes. */
#include "mcp/session/session.h"

#include "gate/caller/caller.h"
#include "gate/project/tool_lists.h"
#include "mcp/protocol/headers.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/named.h"
#include "mcp/session/stored_v1/call_hold.h"

enum { TOOLS_MAX = 16384, PAGES_MAX = 256, LIST_TIMEOUT_MS = 10000 };

enum { OUTPUT_BYTES_MAX = 2 * 1024 * 1024 };

/* A remote server may have no way to announce changes. Listing also finds a lost session early. */
enum { REMOTE_TTL_MS = 5000 };

/* Treating a tool as a write is always safe, so a ttlMs of 0 need not cost a list per write. */
enum { WRITE_GRACE_MS = 1000 };

/* A part of catalog->schemas. */
struct kept_schema {
	size_t at, len;
};

struct tool {
	uint64_t name; /* digest */
	unsigned flags;
	uint16_t next; /* in its bucket */
	struct kept_schema input, output;
};

bool mcp_tool_is_protected(const struct mcp_call *call, struct str name, unsigned flags)
{
	const struct settings *settings = mcp_settings(call->session);
	struct str server_name = str_from(call->session->hello.name);
	bool is_unprotected = settings->undeclared == SETTINGS_UNDECLARED_PASS;
	struct problem_facts unused;

	if (settings_tool_action(settings, server_name, name) ||
	    !settings_admits_tool(settings, server_name, name) ||
	    mcp_approve_matches(&call->session->hello, name))
		return true;
	if (mcp_tool_kind(settings, &call->session->hello, name, flags).is_read)
		return false;
	if (call->session->hello.write_refusal[0])
		return true;
	is_unprotected |= mcp_only_records(call->session) &&
			  !(mcp_protects_keyed(call->session) && mcp_write_is_identified(call));
	/* A call that may not pass is refused in the flow. */
	return !is_unprotected || !settings_admits_server(settings, server_name) ||
	       mcp_tools_check_caller(call) || mcp_call_names_other_task(call) ||
	       caller_permit(&call->caller, STR(""), &unused) != PROBLEM_NONE ||
	       mcp_call_is_held(call, name);
}

static struct tool *find_tool(const struct mcp_catalog *catalog, struct str name)
{
	struct tool *tools = (void *)catalog->tools.at;
	uint64_t digest = (uint64_t)hash_to_int(name);
	size_t at = catalog->buckets[digest % MCP_CATALOG_BUCKETS];

	while (at && tools[at - 1].name != digest)
		at = tools[at - 1].next;
	return at ? &tools[at - 1] : NULL;
}

unsigned mcp_catalog_flags(const struct mcp_session *session, struct str tool)
{
	const struct tool *found = find_tool(&session->catalog, tool);

	return found ? found->flags : TOOL_UNLISTED;
}

static struct str text_of(const struct mcp_catalog *catalog, struct kept_schema kept)
{
	return kept.len ? str_of(catalog->schemas.at + kept.at, kept.len) : STR("");
}

struct str mcp_catalog_schema(const struct mcp_session *session, struct str tool)
{
	const struct tool *found = find_tool(&session->catalog, tool);

	return found ? text_of(&session->catalog, found->input) : STR("");
}

struct str mcp_catalog_output_schema(const struct mcp_session *session, struct str tool)
{
	const struct tool *found = find_tool(&session->catalog, tool);

	return found ? text_of(&session->catalog, found->output) : STR("");
}

static void finish(struct mcp_catalog *catalog, enum mcp_catalog_state state)
{
	catalog->state = state;
	loop_timer_cancel(&catalog->timeout);
}

/* A connection can lose a request without any error, and no other is sent while it is pending. */
static int64_t page_timeout_ms(const struct mcp_session *session)
{
	const struct settings_mcp_server *server = mcp_pool_server(session);

	if (session->run)
		return LIST_TIMEOUT_MS;
	return server && server->is_remote ? server->timeout_ms : 0;
}

static void request_page(struct mcp_session *session, struct editor *editor, struct str cursor)
{
	struct mcp_catalog *catalog = &session->catalog;
	struct str line =
		span_put(editor, buf_str(&catalog->request), SPAN_PATH("params", "cursor"), cursor);

	mcp_rpc_drop(&catalog->rpc);
	if (!cursor.len && !session->run) {
		memset(catalog->buckets, 0, sizeof(catalog->buckets));
		buf_clear(&catalog->tools);
		buf_clear(&catalog->schemas);
	}
	if (++catalog->pages > PAGES_MAX || editor->has_failed || catalog->request.is_spoiled) {
		finish(catalog, CATALOG_STALE);
		return;
	}
	mcp_rpc_begin(session, &catalog->rpc, page_timeout_ms(session));
	catalog->rpc.envelope = mcp_envelope_hold(catalog->envelope);
	mcp_rpc_write(&catalog->rpc, line);
}

static bool is_fresh(const struct mcp_session *session, struct editor *editor, struct str params)
{
	const struct mcp_catalog *catalog = &session->catalog;
	int64_t overdue_ms = session->loop->now_ms - catalog->expires_ms;
	const struct tool *tool;

	if (catalog->state != CATALOG_READY || overdue_ms >= WRITE_GRACE_MS)
		return false;
	if (overdue_ms < 0)
		return true;
	tool = find_tool(catalog, span_text(editor, SPAN_AT(params, "name")));
	return tool && tool->flags & TOOL_WRITES;
}

void mcp_catalog_load(struct mcp_session *session, struct editor *editor, struct str params)
{
	static const char *const copied[] = {MCP_META_VERSION, MCP_META_CAPABILITIES,
					     MCP_META_CLIENT};
	struct str request = STR("{\"jsonrpc\":\"2.0\",\"method\":\"tools/list\",\"params\":{}}");
	struct mcp_catalog *catalog = &session->catalog;

	if (catalog->rpc.session || is_fresh(session, editor, params))
		return;
	for (size_t i = 0; i < sizeof(copied) / sizeof(copied[0]); i++)
		request = span_put(editor, request, SPAN_PATH("params", "_meta", copied[i]),
				   SPAN_AT(params, "_meta", copied[i]));
	buf_clear(&catalog->request);
	buf_append_str(&catalog->request, request);
	catalog->state = CATALOG_LOADING;
	catalog->pages = 0;
	catalog->expires_ms = session->kind == MCP_SERVER_REMOTE
				      ? session->loop->now_ms + REMOTE_TTL_MS
				      : INT64_MAX;
	loop_timer_start(session->loop, &catalog->timeout, LIST_TIMEOUT_MS);
	request_page(session, editor, STR(""));
}

/* A client may list the tools only after its call, and then checks the recovered result. */
static bool needs_output_schema(const struct mcp_call *call)
{
	const struct action *action = settings_tool_action(
		mcp_settings(call->session), str_from(call->session->hello.name), call->tool);

	return action && (action->probe.get.len || action->lookup.get.len);
}

void mcp_catalog_load_missing(struct mcp_call *call)
{
	struct mcp_catalog *catalog = &call->session->catalog;

	if (!(call->session->is_central || needs_output_schema(call)) ||
	    call->envelope->is_signed || catalog->rpc.session || find_tool(catalog, call->tool))
		return;
	mcp_envelope_drop(catalog->envelope);
	catalog->envelope = mcp_envelope_hold(call->envelope);
	mcp_catalog_load(call->session, &call->editor, call->message.params);
}

static void keep_schema(struct mcp_catalog *catalog, struct kept_schema *kept, struct str schema,
			bool is_wanted)
{
	if (str_equal(schema, text_of(catalog, *kept)))
		return;
	*kept = (struct kept_schema){catalog->schemas.len};
	if (is_wanted && buf_append_str(&catalog->schemas, schema) == 0)
		kept->len = schema.len;
}

/* Flags are merged, so one client's list cannot remove another client's protection. */
void mcp_catalog_learn(struct mcp_session *session, struct editor *editor, struct str result)
{
	struct span_cursor item = {.rest = SPAN_AT(result, "tools")};
	struct mcp_catalog *catalog = &session->catalog;

	mcp_named_check_tools(session, editor, result);
	while (!catalog->tools.is_spoiled && span_next(&item)) {
		struct str name = span_text(editor, SPAN_AT(item.value, "name"));
		uint64_t digest = (uint64_t)hash_to_int(name);
		uint16_t *bucket = &catalog->buckets[digest % MCP_CATALOG_BUCKETS];
		struct str input = SPAN_AT(item.value, "inputSchema");
		struct str output = SPAN_AT(item.value, "outputSchema");
		struct tool added = {.name = digest, .next = *bucket};
		struct tool *known = find_tool(catalog, name), *tool = known ? known : &added;

		tool->flags |= mcp_tool_flags(item.value);
		keep_schema(catalog, &tool->input, input,
			    str_contains(input, STR(MCP_HEADER_KEYWORD)));
		/* These are optional, so they leave room for the schemas that headers need. */
		keep_schema(catalog, &tool->output, output,
			    catalog->schemas.len + output.len < OUTPUT_BYTES_MAX);
		if (!known && buf_append(&catalog->tools, &added, sizeof(added)) == 0)
			*bucket = (uint16_t)(catalog->tools.len / sizeof(added));
	}
}

static void read_page(struct mcp_session *session, struct editor *editor, struct str result)
{
	struct str cursor = SPAN_AT(result, "nextCursor");
	struct mcp_catalog *catalog = &session->catalog;
	uint64_t ttl_ms;

	mcp_catalog_learn(session, editor, result);
	if (str_to_u64(SPAN_AT(result, "ttlMs"), INT32_MAX, &ttl_ms))
		catalog->expires_ms = session->loop->now_ms + (int64_t)ttl_ms;
	if (span_opens(cursor, '"') && !span_is(cursor, ""))
		request_page(session, editor, cursor);
	else
		finish(catalog, span_opens(result, '{') ? CATALOG_READY : CATALOG_STALE);
}

static void on_page(struct mcp_rpc *rpc, enum sending sending, const struct mcp_message *response)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	read_page(list_entry(rpc, struct mcp_session, catalog.rpc), &editor,
		  response ? response->result : STR(""));
}

void mcp_catalog_invalidate(struct mcp_session *session, struct editor *editor)
{
	struct mcp_catalog *catalog = &session->catalog;

	if (catalog->state == CATALOG_STALE)
		return;
	if (catalog->state == CATALOG_READY) {
		catalog->state = CATALOG_LOADING; /* a held call may be about to use the list */
		loop_timer_start(session->loop, &catalog->timeout, LIST_TIMEOUT_MS);
	}
	request_page(session, editor, STR(""));
}

/* Calls stop waiting, but a late list is still used. */
static void on_timeout(struct loop_timer *timer)
{
	struct mcp_session *session = list_entry(timer, struct mcp_session, catalog.timeout);

	session->catalog.state = CATALOG_OVERDUE;
	loop_soon(session->loop, &session->review);
}

void mcp_catalog_init(struct mcp_catalog *catalog)
{
	buf_init(&catalog->tools, TOOLS_MAX * sizeof(struct tool));
	catalog->rpc.done = on_page;
	buf_init(&catalog->schemas, MCP_MESSAGE_MAX);
	buf_init(&catalog->names, TOOL_LIST_SIZE);
	buf_init(&catalog->request, MCP_MESSAGE_MAX);
	loop_timer_init(&catalog->timeout, on_timeout);
}

void mcp_catalog_fini(struct mcp_catalog *catalog)
{
	mcp_rpc_drop(&catalog->rpc);
	mcp_envelope_drop(catalog->envelope);
	catalog->envelope = NULL;
	buf_fini(&catalog->schemas);
	memset(catalog->buckets, 0, sizeof(catalog->buckets));
	buf_fini(&catalog->tools);
	buf_fini(&catalog->names);
	buf_fini(&catalog->request);
	loop_timer_cancel(&catalog->timeout);
}

bool mcp_call_names_other_task(const struct mcp_call *call)
{
	[[gnu::cleanup(editor_fini)]] struct editor scratch = EDITOR_EMPTY;
	struct str task;

	if (!call->caller.task.len || !call->message.params.len)
		return false;
	task = span_text(&scratch, SPAN_AT(call->message.params, "_meta", "io.counterfoil/task"));
	return !caller_may_name(&call->caller, task);
}

const char *mcp_tools_check_caller(const struct mcp_call *call)
{
	return caller_holds(call->session->hub->worker->gate, &call->caller)
		       ? NULL
		       : "The credential has expired or was revoked.";
}
