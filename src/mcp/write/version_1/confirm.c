/*
 * The one tool that the gateway adds to a wrapped server: it runs a call that was held.
 *
 * The store has no arguments, so the session remembers its last held calls. A confirmation becomes
 * such a call with the two retry arguments, and takes the usual way from there. If the call is not
 * remembered but has ended, the confirmation applies when the client sends it again.
 */
#include "mcp/tools/tools.h"

#include "mcp/protocol/headers.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/kind.h"

#include <stdio.h>

enum { HELD_BYTES_MAX = 16 * 1024, ADVICE_SIZE = 256 };

#define SEND_AGAIN                                                                                 \
	"The call's arguments are not stored. Send the held call again now. Your confirmation "    \
	"applies once, if this operation still holds it."
#define ON_ANY_GATEWAY                                                                             \
	" If it is held again, add the arguments " MCP_ARGUMENT_OPERATION                          \
	" with the same id, and " MCP_ARGUMENT_RETRY ": \"again\"."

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
	return call->session->kind != MCP_SERVER_OWN && !mcp_call_is_version_2(call) &&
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

const struct mcp_held *mcp_confirm_find(const struct mcp_call *call, const struct operation_id *id)
{
	const struct mcp_repeats *repeats = &call->session->repeats;

	for (unsigned back = 1; back <= MCP_HELD_MAX && back <= repeats->held_count; back++) {
		const struct mcp_held *held =
			&repeats->held[(repeats->held_count - back) % MCP_HELD_MAX];

		if (operation_id_equal(&held->id, id) && held->scope == mcp_call_scope(call))
			return held;
	}
	return NULL;
}

void mcp_confirm_remember(struct mcp_call *call)
{
	struct mcp_repeats *repeats = &call->session->repeats;
	const struct request_result *result = &call->request->result;
	bool is_replay = result->problem.problem != PROBLEM_POSSIBLE_REPEAT;
	bool is_guarded = call->request->input.repeat_kind == REPEAT_GUARDED;
	const struct store_task *task = call->request->input.repeat.task;
	struct str arguments = call->request->input.body, key = STR("null");
	struct mcp_held *held;

	if (is_replay && mcp_confirm_find(call, &result->id)) {
		/* The client now has its result, so its next identical call is no retry. */
		for (size_t i = 0; i < MCP_HELD_MAX; i++) {
			if (operation_id_equal(&repeats->held[i].id, &result->id))
				repeats->held[i].stays_held &= is_guarded;
		}
		return;
	}
	held = &repeats->held[repeats->held_count++ % MCP_HELD_MAX];
	held->id = result->id;
	held->scope = mcp_call_scope(call);
	held->stays_held =
		!is_replay && call->request->repeat.decision.reason != REASON_AFTER_ERROR;
	held->is_restart = call->request->input.tasks[TASK_OF_RUN].run &&
			   result->state == STATE_FAILED && !call->request->is_claimed &&
			   !call->request->repeat.facts.is_same_connection;
	buf_fini(&held->params);
	buf_init(&held->params, HELD_BYTES_MAX);
	if (call->own || arguments.len > HELD_BYTES_MAX ||
	    (call->envelope && call->envelope->is_signed))
		return;
	/* A key that has got a result names it for good, so its confirmation needs another. */
	if (result->outcome != OUTCOME_REPLAYED && !call->is_keyless && task && task->key &&
	    task->key != hash_to_int(call->request->token))
		key = span_quote(&call->editor, call->request->input.token);
	buf_printf(&held->params, "{\"name\":%.*s,\"arguments\":%.*s,\"key\":%.*s}",
		   STR_ARG(SPAN_AT(call->message.params, "name")), STR_ARG(arguments),
		   STR_ARG(key));
}

static bool respond(struct mcp_call *call, const char *why)
{
	struct str text = arena_printf(&call->editor.mem, "Counterfoil: nothing was run. %s", why);

	mcp_result_respond(call,
			   mcp_result_add_text(&call->editor, STR("{\"isError\":true}"), text));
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

/* Searches all accounts, because an HTTP write belongs to that of the server's credential. */
static void look_up(struct mcp_call *call, const struct operation_id *id, store_done done)
{
	struct store_command *find = arena_alloc(&call->request_mem, sizeof(*find));

	if (!find) {
		mcp_tools_refuse(call, PROBLEM_OVERLOADED, NULL);
		return;
	}
	*find = (struct store_command){.kind = STORE_FIND, .find.by_id = true, .operation.id = *id};
	find->caller.task = call->caller.task;
	find->mem = &call->request_mem;
	find->done = done;
	find->owner = call;
	call->state = CALL_IN_FLOW;
	gate_ask(&call->session->hub->worker->station, find);
}

/* NULL if it can be confirmed. Another account's operation is treated like a missing one. */
static const char *why_unconfirmable(struct mcp_call *call, const struct store_command *find)
{
	struct str server = tool_call_path(str_from(call->session->hello.name), STR(""), find->mem);

	if (find->result != 0 && find->result != STORE_ABSENT)
		return "The store is unavailable. Confirm again later.";
	if (find->result != 0 || !str_equal(find->operation.account, call->caller.account) ||
	    !str_equal(find->operation.method, STR(TOOL_CALL_METHOD)) ||
	    !str_starts_with(find->operation.path, server))
		return "That operation cannot be confirmed: it is not a tool call to this server. "
		       "Use the tool and the id that the held call's response asks for.";
	if (find->operation.state == STATE_UNKNOWN)
		return "That call cannot be confirmed: its outcome is unknown. Ask a person to "
		       "check whether it happened, and to record that with op resolve.";
	if (operation_is_open(find->operation.state))
		return "That call cannot be confirmed: it has not ended. Get its result first.";
	return NULL;
}

static void on_call_of_write_found(struct store_command *find)
{
	const char *why = why_unconfirmable(find->owner, find);
	char id[OPERATION_ID_TEXT + 1], advice[ADVICE_SIZE];

	operation_id_write(&find->operation.id, id);
	snprintf(advice, sizeof(advice),
		 "An HTTP write cannot be confirmed, but its tool call can. Only if you intend "
		 "to run that a second time, call this tool with operation: \"%s\".",
		 id);
	respond(find->owner, why ? why : advice);
}

static void on_found(struct store_command *find)
{
	struct mcp_call *call = find->owner;
	const char *why =
		mcp_confirm_find(call, &find->operation.id) ? NULL : why_unconfirmable(call, find);
	size_t count = find->result == 0 ? find->find.attempt_count : 0;
	struct operation_id id;

	/* Each attempt of an HTTP write has its tool call as its step. */
	while (count && !operation_id_read(find->find.attempts[count - 1].step, &id))
		count--;
	if (why && count) {
		look_up(call, &id, on_call_of_write_found);
	} else if (why) {
		respond(call, why);
	} else {
		call->session->repeats.confirmed = find->operation.id;
		call->session->repeats.confirmed_scope = mcp_call_scope(call);
		respond(call, call->session->is_central ? SEND_AGAIN ON_ANY_GATEWAY : SEND_AGAIN);
	}
}

bool mcp_confirm_read(struct mcp_call *call)
{
	const struct mcp_held *held;
	struct operation_id id;
	struct str named;

	if (!str_equal(call->tool, str_from(mcp_confirm_name(call->session))))
		return true;
	named = SPAN_AT(call->message.params, "arguments", "operation");
	if (!operation_id_read(span_text(&call->editor, named), &id))
		return respond(call, "Set `operation` to the id in the held call's response.");
	held = mcp_confirm_find(call, &id);
	if (held && held->params.len && !held->params.is_spoiled) {
		become(call, buf_str(&held->params), named);
		return true;
	}
	arena_init(&call->request_mem, 2 * (size_t)MCP_MESSAGE_MAX);
	look_up(call, &id, on_found);
	return false;
}

void mcp_confirm_fini(struct mcp_session *session)
{
	for (size_t i = 0; i < MCP_HELD_MAX; i++)
		buf_fini(&session->repeats.held[i].params);
}
