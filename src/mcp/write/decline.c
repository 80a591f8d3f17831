/*
 * Recognises a write that the user declined, so that the same call may run again.
 *
 * A tool may also write first and ask afterwards, and nothing in the protocol tells the two apart.
 * So a write counts as declined only if the user refused every question, the question can be
 * attributed to it, and it reported no progress. repeat.c adds that the client got its result.
 */
#include "mcp/session/intercepted.h"

static bool is_elicitation(struct str method)
{
	return span_is(method, "elicitation/create");
}

static bool is_refusal(struct str response)
{
	struct str action = SPAN_AT(response, "action");

	return span_is(action, "decline") || span_is(action, "cancel");
}

/* On pipes, any pending tool call may have asked. */
static size_t count_possible_askers(struct mcp_session *session)
{
	size_t count = 0;

	list_for_each_entry (const struct mcp_rpc, rpc, &session->rpcs, link) {
		count += rpc->is_write || (rpc->call && rpc->call->tool.len);
	}
	return count;
}

void mcp_decline_note_request(struct mcp_session *session, struct editor *editor,
			      const struct mcp_message *request, const struct mcp_rpc *origin)
{
	if (!is_elicitation(request->method))
		return;
	list_for_each_entry (struct mcp_rpc, rpc, &session->rpcs, link) {
		if (origin && rpc != origin)
			continue;
		rpc->consent.asked++;
		if (origin || count_possible_askers(session) == 1)
			rpc->consent.open_question = hash_to_int(mcp_id_key(editor, request->id));
	}
}

void mcp_decline_note_response(struct mcp_session *session, struct editor *editor,
			       struct str session_id, const struct mcp_message *response)
{
	struct str key = mcp_id_key(editor, response->id);

	list_for_each_entry (struct mcp_rpc, rpc, &session->rpcs, link) {
		struct mcp_consent *consent = &rpc->consent;

		if (rpc->envelope && !str_equal(rpc->envelope->session_id, session_id))
			continue;
		if (str_equal(rpc->question_key, key))
			rpc->question_key = STR("");
		if (consent->open_question != hash_to_int(key))
			continue;
		consent->open_question = 0;
		consent->refused += is_refusal(response->result);
	}
}

void mcp_decline_note_round(struct mcp_call *write, struct mcp_call *client)
{
	struct span_cursor request = {.rest = SPAN_AT(write->question, "inputRequests")};
	struct str responses = SPAN_AT(client->message.params, "inputResponses");
	struct mcp_consent *consent = &write->rpc.consent;

	while (consent->asked == consent->refused && span_next(&request)) {
		if (!is_elicitation(SPAN_AT(request.value, "method")))
			continue;
		consent->asked++;
		consent->refused +=
			is_refusal(SPAN_AT(responses, span_text(&client->editor, request.name).at));
	}
}

void mcp_decline_note_result(const struct mcp_rpc *rpc)
{
	const struct mcp_consent *consent = &rpc->consent;
	struct mcp_repeats *repeats;

	if (!rpc->call || !consent->asked || consent->refused != consent->asked ||
	    consent->has_progressed)
		return;
	repeats = &rpc->call->session->repeats;
	repeats->declined[repeats->declined_count++ % MCP_DECLINED_MAX] = rpc->operation;
}
