/* Makes the calls of guarded tools creations of their run's task (see core/task.h). */
#include "mcp/tools/tools.h"

#include "attach/hub.h"
#include "base/err.h"
#include "gate/caller/random_key.h"
#include "gate/flow/version_1/task.h"
#include "gate/flow/version_1/task_scan.h"
#include "gate/report/declared_report.h"
#include "gate/report/rejection.h"
#include "gate/report/version_1/replay_report.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/named.h"

/* A retry by name, or a further round of a call, belongs to an operation already. */
static bool is_new_call(const struct mcp_call *call)
{
	return call->request->input.repeat.match != MATCH_NAMED && !call->has_continued;
}

/* The server's digest has no credentials. Another directory or destination only holds a call. */
static void digest_content(const struct request *request, const struct hash *fingerprint,
			   struct hash *out)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, fingerprint, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)request->input.repeat.server);
	hasher_end(&hasher, out);
}

/* The stored name of a wrapper's task lacks its API key's account, so that counts as its user. */
static int64_t user_of(const struct mcp_call *call)
{
	struct str account = call->session->caller.account;

	if (call->envelope)
		return call->envelope->named.user;
	return str_equal(account, STR("local")) ? 0 : hash_to_int(account);
}

int mcp_task_before_claim(struct request *request)
{
	struct mcp_call *call = request->owner;
	struct str key = request->input.repeat.match == MATCH_KEY ? request->token : STR("");
	struct store_task *task;
	struct hash unkeyed;

	/* It resumes an unsent call, but a parallel run may have sent its own meanwhile. */
	if (request->input.repeat.task && request->input.tasks[TASK_OF_RUN].is_exact &&
	    request->result.state == STATE_QUEUED && !request->input.observes_repeats &&
	    request->repeat.decision.verdict == REPEAT_JOIN &&
	    request->repeat.decision.reason == REASON_NO_EFFECT)
		request->command.claim.repeat.task_use = TASK_MATCHES;
	if (!request->input.tasks[TASK_OF_RUN].run || request->input.repeat.task ||
	    (call->own && !request->policy.is_named) ||
	    (request->input.repeat_kind != REPEAT_GUARDED && !call->kind.may_create) ||
	    !is_new_call(call) || policy_is_natural(&request->policy))
		return 0;
	task = request_task_new(request);
	if (!task || mcp_unkeyed_fingerprint(call, &unkeyed) != 0)
		return FAIL_MEMORY;
	task->may_create = task->is_declared = true;
	hash_bytes(request->input.target.at, request->input.target.len, &task->route);
	digest_content(request, &unkeyed, &task->content);
	if (!hash_equal(&unkeyed, &request->fingerprint)) {
		digest_content(request, &request->fingerprint, &task->keyed_content);
		key = key.len ? key : mcp_argument_key(request);
	}
	task->key = key.len ? hash_to_int(key) : 0;
	task->is_guarded = !task->key && request->input.repeat_kind == REPEAT_GUARDED;
	task->is_key_random = key_is_uuid(key);
	task->is_key_hex = key_is_hex(key);
	if (task->is_key_random)
		task->key_place = str_equal(key, request->token) ? KEY_IN_HEADER : KEY_IN_FIELD;
	task->is_named = request->policy.is_named || mcp_has_guard(call);
	task->user = user_of(call);
	task->credential = mcp_call_scope(call) & INT64_MAX;
	return 0;
}

void mcp_task_write_hold(struct buf *out, struct mcp_call *call, const char *id)
{
	const struct request *request = call->request;

	buf_printf(out, "This call was not run. ");
	request_task_explain(request, "call", mcp_shown_data(call->session), out);
	request_task_quote(request, out);
	if (operation_is_terminal(request->result.state))
		mcp_repeat_write_advice(out, call, id);
	else
		buf_printf(out, " That call has no result yet, so this one is held until it has.");
}

void mcp_task_report(const struct mcp_call *call)
{
	const struct hub_report *run = mcp_task_find_run(call->session);
	struct report_place place;

	if (!run)
		return;
	place = mcp_report_place(call->session, call->tool);
	rejection_report_result(call->request, &place, run->report);
	resend_report(call->request, &place, run->report);
	replay_report(call->request, &place, false, run->history);
	if (request_has_other_runs_result(call->request))
		task_report(call->request, &place, run->report);
	else if (call->request->input.repeat.task)
		mcp_report_duplicate(call, &place, run->report);
	if (!call->trace || !call->trace->count) /* or its HTTP writes stand for it */
		task_scan_end(call->request, run->scans, &place);
}
