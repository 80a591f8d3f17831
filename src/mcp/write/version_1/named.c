/* Applies the rules for named writes to a tool call (see gate/flow/version_1/named.h). */
#include "mcp/session/named.h"

#include "mcp/session/intercepted.h"
#include "mcp/tools/tools.h"
#include "mcp/write/stored_v1/identity.h"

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
		mcp_identify_as_version_1(call);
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
