/*
 * The one tool that the gateway adds to a wrapped server: it runs a call that was held.
 *
 * The store has no arguments, so the session remembers its last held calls. A confirmation becomes
 * such a call with the two retry arguments, and takes the usual way from there. If the call is not
 * remembered, the confirmation applies when the client sends it again.
 */
#include "mcp/tools/tools.h"

#include "mcp/protocol/headers.h"
#include "mcp/session/kind.h"

#include <stdio.h>

enum { HELD_BYTES_MAX = 16 * 1024 };

/* Valid in OpenAI's strict mode and in Gemini's subset of JSON Schema. */
static const char definition[] =
	"{\"description\":\"Runs a call that Counterfoil held as a possible repeat. Use it only "
	"when you intend that call to take effect a second time.\",\"inputSchema\":{\"type\":"
	"\"object\",\"properties\":{\"operation\":{\"type\":\"string\",\"description\":\"The "
	"operation id in the held call's response.\"}},\"required\":[\"operation\"],"
	"\"additionalProperties\":false}}";

/* Hosts may put the tools of all servers in one namespace, so each server has its own name. */
const char *mcp_confirm_name(struct mcp_session *session)
{
	if (!session->repeats.confirm_name[0])
		confirm_name_derive(session->repeats.confirm_name, str_from(session->hello.name));
	return session->repeats.confirm_name;
}

/* The new name is a digest of the page, which therefore cannot contain it. */
void mcp_confirm_avoid(struct mcp_session *session, struct str tools)
{
	struct span_cursor tool = {.rest = tools};

	while (span_next(&tool)) {
		if (span_is(SPAN_AT(tool.value, "name"), mcp_confirm_name(session)))
			confirm_name_derive(session->repeats.confirm_name, tools);
	}
}

bool mcp_confirm_is_by_tool(const struct mcp_call *call)
{
	return call->session->kind != MCP_SERVER_OWN &&
	       mcp_settings(call->session)->mcp.confirm_with == SETTINGS_CONFIRM_WITH_TOOL;
}

struct str mcp_confirm_offer(struct mcp_call *call, struct str result)
{
	struct str tools = SPAN_AT(result, "tools"), cursor = SPAN_AT(result, "nextCursor"), tool;
	struct mcp_session *session = call->session;
	struct editor *editor = &call->editor;

	mcp_confirm_avoid(session, tools);
	if (!mcp_confirm_is_by_tool(call) || !session->repeats.has_write_tool ||
	    !span_opens(tools, '[') || (span_opens(cursor, '"') && !span_is(cursor, "")))
		return result;
	tool = span_put(editor, str_from(definition), SPAN_PATH("name"),
			span_quote(editor, str_from(mcp_confirm_name(session))));
	return span_put(editor, result, SPAN_PATH("tools"), span_push(editor, tools, tool));
}

const struct mcp_held *mcp_confirm_find(const struct mcp_session *session,
					const struct operation_id *id)
{
	const struct mcp_repeats *repeats = &session->repeats;

	for (unsigned back = 1; back <= MCP_HELD_MAX && back <= repeats->held_count; back++) {
		const struct mcp_held *held =
			&repeats->held[(repeats->held_count - back) % MCP_HELD_MAX];

		if (operation_id_equal(&held->id, id))
			return held;
	}
	return NULL;
}

/* The client now has the result that it was missing, so its next identical call is no retry. */
static void lift_holds(struct mcp_repeats *repeats, const struct operation_id *id)
{
	for (size_t i = 0; i < MCP_HELD_MAX; i++)
		repeats->held[i].stays_held &= !operation_id_equal(&repeats->held[i].id, id);
}

void mcp_confirm_remember(struct mcp_call *call)
{
	struct mcp_repeats *repeats = &call->session->repeats;
	const struct request_result *result = &call->request->result;
	bool is_replay = result->problem.problem != PROBLEM_POSSIBLE_REPEAT;
	const struct store_task *task = call->request->input.repeat.task;
	struct str arguments = call->request->input.body, key = STR("null");
	struct mcp_held *held;

	if (is_replay && mcp_confirm_find(call->session, &result->id)) {
		if (call->request->input.repeat_kind != REPEAT_GUARDED)
			lift_holds(repeats, &result->id);
		return;
	}
	held = &repeats->held[repeats->held_count++ % MCP_HELD_MAX];
	held->id = result->id;
	held->stays_held =
		!is_replay && call->request->repeat.decision.reason != REASON_AFTER_ERROR;
	held->is_restart = call->request->input.tasks[TASK_OF_RUN].run &&
			   result->state == STATE_FAILED && !call->request->is_claimed &&
			   !call->request->repeat.facts.is_same_connection;
	buf_fini(&held->params);
	buf_init(&held->params, HELD_BYTES_MAX);
	if (call->own || arguments.len > HELD_BYTES_MAX)
		return;
	if (task && task->key && task->key != hash_to_int(call->request->token))
		key = span_quote(&call->editor, call->request->input.token);
	buf_printf(&held->params, "{\"name\":%.*s,\"arguments\":%.*s,\"key\":%.*s}",
		   STR_ARG(SPAN_AT(call->message.params, "name")), STR_ARG(arguments),
		   STR_ARG(key));
}

static bool respond(struct mcp_call *call, struct str result, const char *text)
{
	mcp_result_respond(call, mcp_result_add_text(&call->editor, result, str_from(text)));
	mcp_call_free(call);
	return false;
}

static void become(struct mcp_call *call, struct str held, struct str id)
{
	struct editor *editor = &call->editor;
	struct str arguments = SPAN_AT(held, "arguments"), line = call->message.text;
	struct buf headers;

	arguments = span_put(editor, arguments, SPAN_PATH(MCP_ARGUMENT_OPERATION), id);
	arguments = span_put(editor, arguments, SPAN_PATH(MCP_ARGUMENT_RETRY), STR("\"again\""));
	line = span_put(editor, line, SPAN_PATH("params", "name"), SPAN_AT(held, "name"));
	line = span_put(editor, line, SPAN_PATH("params", "arguments"), arguments);
	if (mcp_is_given(SPAN_AT(held, "key"))) /* a retry of the held call must find this one */
		line = span_put(editor, line, SPAN_PATH("params", "_meta", "io.counterfoil/token"),
				SPAN_AT(held, "key"));
	mcp_message_split(line, &call->message);
	call->tool = span_text(editor, SPAN_AT(held, "name"));
	call->is_confirmed_by_tool = true;
	buf_init(&headers, MCP_MESSAGE_MAX);
	if (call->session->is_shared) /* as the client would have sent them with the held call */
		mcp_params_write(editor, mcp_catalog_schema(call->session, call->tool), arguments,
				 &headers);
	call->param_headers = editor_take(editor, &headers);
}

bool mcp_confirm_read(struct mcp_call *call)
{
	struct mcp_session *session = call->session;
	const struct mcp_held *held;
	struct operation_id id;
	struct str named;

	if (!str_equal(call->tool, str_from(mcp_confirm_name(session))))
		return true;
	named = SPAN_AT(call->message.params, "arguments", "operation");
	if (!operation_id_read(span_text(&call->editor, named), &id))
		return respond(call, STR("{\"isError\":true}"),
			       "Counterfoil: nothing was run. Set `operation` to the operation id "
			       "in the held call's response.");
	held = mcp_confirm_find(session, &id);
	if (held && held->params.len && !held->params.is_spoiled) {
		become(call, buf_str(&held->params), named);
		return true;
	}
	session->repeats.confirmed = id;
	return respond(call, STR("{\"isError\":true}"),
		       "Counterfoil: the call has not run yet, because its arguments are not "
		       "stored. Your confirmation is noted. Send the held call again now, and it "
		       "will run once.");
}

void mcp_confirm_fini(struct mcp_session *session)
{
	for (size_t i = 0; i < MCP_HELD_MAX; i++)
		buf_fini(&session->repeats.held[i].params);
}
