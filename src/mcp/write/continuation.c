/*
 * Writes that take several rounds (input_required).
 *
 * The first call keeps its claim until the last round. A continuation goes through the flow as a
 * retry of that operation, so its account, permissions and arguments are checked as for any other.
 * While it waits there, its input is sent. The client's requestState is the operation id and round,
 * encrypted for the account; the server's own state never leaves the gateway. The
 * call's key finds the operation, so the state also has the idempotency key if that is the key.
 */
#include "base/base64.h"
#include "core/token.h"
#include "mcp/session/session.h"

#include <sodium.h>

enum { PLAIN_SIZE = 128 + TOKEN_MAX, SEALED_SIZE = PLAIN_SIZE + VAULT_OVERHEAD };

static struct vault_place place_of(const struct mcp_call *call)
{
	return (struct vault_place){.kind = "mcp-state", .name = call->caller.account};
}

static struct str issue_state(struct mcp_call *write)
{
	char plain[PLAIN_SIZE], text[2 * SEALED_SIZE] = "";
	bool has_key = !policy_has_business_key(&write->request->policy);
	struct str key = has_key ? write->request->token : STR("");
	[[gnu::cleanup(buf_fini)]] struct buf sealed = {.max = SEALED_SIZE};

	snprintf(plain, sizeof(plain), "%s %u%s%.*s", FORMAT_ID(&write->request->result.id),
		 write->round, has_key ? " " : "", STR_ARG(key));
	vault_seal(write->request->worker->gate->vault, place_of(write), str_from(plain), &sealed);
	if (sealed.is_spoiled)
		write->editor.has_failed = true;
	else
		sodium_bin2base64(text, sizeof(text), (const uint8_t *)sealed.at, sealed.len,
				  sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	return span_quote(&write->editor, str_from(text));
}

/* The state alone identifies the operation, so the client's key is removed. */
static void make_retry(struct mcp_call *call, struct str key)
{
	struct editor *editor = &call->editor;
	struct str params = call->message.params;

	call->has_header_key = false;
	call->header_key = STR("");
	params = span_put(editor, params, SPAN_PATH("requestState"), STR(""));
	params = span_put(editor, params, SPAN_PATH("idempotencyKey"), STR(""));
	params = span_put(editor, params, SPAN_PATH("_meta", "io.counterfoil/token"),
			  key.len ? span_quote(editor, key) : STR(""));
	mcp_message_split(span_put(editor, call->message.text, SPAN_PATH("params"), params),
			  &call->message);
}

static bool open_state(const struct mcp_call *call, struct editor *editor, struct str *out_plain)
{
	struct str state = SPAN_AT(call->message.params, "requestState");
	struct str sealed = base64_decode(span_text(editor, state), BASE64_URL, &editor->mem);

	return sealed.len && vault_unseal(call->session->hub->worker->gate->vault, place_of(call),
					  sealed, &editor->mem, out_plain) == 0;
}

bool mcp_continuation_is_own(const struct mcp_call *call)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	struct str unused;

	return open_state(call, &editor, &unused);
}

bool mcp_continuation_read(struct mcp_call *call)
{
	struct str plain, id, number;
	uint64_t round;

	if (!mcp_is_given(SPAN_AT(call->message.params, "requestState")))
		return true;
	if (!open_state(call, &call->editor, &plain) || !str_split(&plain, ' ', &id) ||
	    !operation_id_read(id, &call->continued) || !str_split(&plain, ' ', &number) ||
	    !str_to_u64(number, UINT32_MAX, &round))
		return false;
	call->answers_round = (uint32_t)round;
	make_retry(call, plain);
	return true;
}

static bool is_same_operation(const struct mcp_call *a, const struct mcp_call *b)
{
	const struct request_result *left = &a->request->result, *right = &b->request->result;

	return left->has_operation && operation_id_equal(&left->id, &right->id);
}

static void send_question(const struct mcp_call *write, struct mcp_call *client)
{
	client->editor.has_failed |= write->editor.has_failed;
	client->was_asked |= mcp_call_respond(client, "result", write->question);
	/* That client has not left: the call with its input takes over the wait for the result. */
	client->request->is_watched &= !client->was_asked;
	flow_gone(client->request);
}

static struct str add_operation(struct mcp_call *write, struct str result)
{
	struct str meta = STR("{\"outcome\":\"running\",\"state\":\"running\"}");
	struct editor *editor = &write->editor;

	meta = span_put(editor, meta, SPAN_PATH("id"),
			span_quote(editor, str_from(FORMAT_ID(&write->request->result.id))));
	meta = span_put(editor, meta, SPAN_PATH("token"),
			span_quote(editor, write->request->token));
	return span_put(editor, result, SPAN_PATH("_meta", "io.counterfoil/operation"), meta);
}

void mcp_continuation_ask(struct mcp_call *write, struct str result)
{
	struct editor *editor = &write->editor;

	write->round++;
	write->server_state = editor_copy(editor, SPAN_AT(result, "requestState"));
	write->question = add_operation(
		write, span_put(editor, result, SPAN_PATH("requestState"), issue_state(write)));
	send_question(write, write);
	list_for_each_entry (const struct mcp_call, other, &write->session->hub->writes,
			     write_link) {
		if (is_same_operation(other, write))
			loop_soon(other->session->loop, &other->session->review);
	}
}

/* A server that issued no state of its own accepts input without any. */
static bool has_answer(const struct mcp_call *write, const struct mcp_call *call)
{
	if (call->has_continued)
		return false;
	if (call->answers_round)
		return call->answers_round == write->round &&
		       operation_id_equal(&call->continued, &write->request->result.id);
	return write->round == 1 && !write->server_state.len &&
	       span_opens(SPAN_AT(call->message.params, "inputResponses"), '{') &&
	       !str_equal(SPAN_AT(call->message.params, "inputResponses"),
			  SPAN_AT(write->message.params, "inputResponses"));
}

static void send_answer(struct mcp_call *write, struct mcp_call *call)
{
	struct editor *editor = &call->editor;
	struct str line = span_put(editor, call->message.text, SPAN_PATH("params", "requestState"),
				   write->server_state);

	line = span_put(editor, line, SPAN_PATH("params", "arguments"),
			SPAN_AT(write->outgoing, "params", "arguments"));
	call->has_continued = true;
	/* With a business key, a failure is its result, and no reason to send it again. */
	if (request_has_business_key(call->request))
		call->request->role = AS_SUBMITTER;
	if (!editor->has_failed)
		mcp_transport_send(write, call, line);
}

static bool has_same_arguments(const struct request *retry, const struct request *write)
{
	return request_has_business_key(retry)
		       ? !retry->decided.differing.len
		       : hash_equal(&retry->fingerprint, &write->fingerprint);
}

void mcp_continuation_meet(struct mcp_call *call)
{
	if (call->is_closed || !mcp_is_modern(&call->message))
		return;
	list_for_each_entry (struct mcp_call, write, &call->session->hub->writes, write_link) {
		if (write->state != CALL_ASKING || !is_same_operation(call, write) ||
		    !has_same_arguments(call->request, write->request))
			continue;
		if (has_answer(write, call))
			send_answer(write, call);
		else
			send_question(write, call);
		return;
	}
}
