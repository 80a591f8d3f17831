/* Describes the server and the caller of a named tool call (see gate/flow/version_1/named.h). */
#include "mcp/session/named.h"

#include "gate/caller/tenant.h"
#include "gate/known_keys.h"
#include "mcp/session/intercepted.h"
#include "mcp/tools/tools.h"

static struct str digest_text(struct mcp_call *call, int64_t digest)
{
	struct str text = arena_printf(&call->editor.mem, "mcp#%llx", (unsigned long long)digest);

	call->editor.has_failed |= !text.at;
	return text;
}

/*
 * A wrapped server is its --name, or else its command without secrets. Its directory and variables
 * change for many reasons, so they free no key. But another destination never gets the result.
 */
static void identify_wrapped(struct mcp_call *call, struct request_input *input)
{
	const struct attach_hello *hello = &call->session->hello;

	if (hello->is_nameless)
		input->named.target.server = digest_text(call, hello->command);
	else
		input->named.former_server = digest_text(call, hello->command);
	input->named.credential = hello->scope;
	input->named.user = hello->destination;
}

static void identify(struct mcp_call *call, struct request_input *input)
{
	const struct mcp_session *session = call->session;

	input->named.is_attached = session->run || !session->is_pooled;
	input->named.target.account = call->caller.account;
	if (call->own) {
		const struct tenant_digests tenant =
			tenant_digests_of(mcp_settings(session), &call->own->head);

		input->named.guessed_tenant = tenant.guessed;
		input->named.ignored_tenant = tenant.ignored;
		input->named.target.tenant =
			input->named.is_attached ? tenant.plain : input->caller.evidence.tenant;
		return;
	}
	input->named.target.tool = call->tool;
	if (call->envelope) {
		input->named.target.server = digest_text(call, session->url);
		if (call->envelope->named.first_url != session->url)
			input->named.former_server =
				digest_text(call, call->envelope->named.first_url);
		input->named.target.tenant = call->envelope->named.tenant;
		input->named.guessed_tenant = call->envelope->named.guessed_tenant;
		input->named.ignored_tenant = call->envelope->named.ignored_tenant;
		input->named.credential = call->envelope->named.credential;
		input->named.user = call->envelope->named.user;
	} else if (input->named.is_attached) {
		identify_wrapped(call, input);
	}
}

void mcp_named_identify_former(struct mcp_call *call)
{
	if (known_keys_have_version_1(call->request->policy.settings))
		identify(call, &call->request->input);
}

bool mcp_has_guard(const struct mcp_call *call)
{
	const struct mcp_session *session = call->session;

	return session->is_route_guarded || mcp_guard_matches(&session->hello, call->tool) ||
	       mcp_once_matches(session, call->tool);
}

void mcp_named_read(struct mcp_call *call)
{
	struct request_input *input = &call->request->input;
	struct task_run *task = &input->tasks[TASK_OF_RUN];

	if (policy_has_named_key(&call->request->policy)) {
		identify(call, input);
		input->repeat_kind = REPEAT_GUARDED;
		task->is_exact = task->run != 0;
	} else if (call->request->policy.is_named && task->run && !mcp_has_guard(call)) {
		task->is_exact = true;
		input->repeat.within =
			hash_to_int(str_of((const char *)task->task.bytes, HASH_SIZE));
	} else if (input->job.run && !mcp_has_guard(call)) {
		input->repeat.within =
			hash_to_int(str_of((const char *)input->job.task.bytes, HASH_SIZE));
	}
}

void mcp_named_before_claim(struct mcp_call *call)
{
	struct request *request = call->request;

	if (request->named && request->named->is_attached && !call->own && !request->has_looked &&
	    policy_first_look_ms(&request->policy))
		request->command.caller.credentials =
			arena_printf(request->mem, MCP_SCOPE_HEADER "%lld\r\n",
				     (long long)mcp_sender_scope(call));
}
