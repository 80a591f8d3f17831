/* The HTTP face of version 1: the common one, with generated keys, tasks and named writes. */
#include "gate/http/version_1/entry.h"

#include "gate/flow/version_1/task.h"
#include "gate/http/face.h"
#include "gate/http/version_1/intercepted_claim.h"
#include "gate/http/version_1/named_write.h"
#include "gate/profile_key.h"
#include "gate/report/version_1/keyless_report.h"
#include "gate/task_headers.h"
#include "gate/upstream/version_1/edits.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_write.h"

static void before_step(struct request *request)
{
	keyless_before_step(request);
	http_face.before_step(request);
	task_write_before_step(request);
}

static int before_claim(struct request *request)
{
	int r = http_face.before_claim(request);

	named_write_before_claim(request);
	if (r == 0)
		r = intercepted_before_claim(request);
	if (r == 0)
		r = task_write_before_claim(request);
	return r == 0 ? keyless_before_claim(request) : r;
}

static void write_lines(const struct request *request, struct buf *out)
{
	http_face.write_lines(request, out);
	keyless_write_lines(request, out);
}

/* Many clients repeat an idempotent write after a closed connection, but not after a 504. */
static bool relays_close(const struct request *request)
{
	const struct exchange *exchange = request->owner;
	bool is_idempotent = request->input.repeat.match
				     ? request->input.repeat_kind == REPEAT_IDEMPOTENT
				     : request_kind_is_keyed_edit(request);

	return exchange->adoption && is_idempotent &&
	       request->result.problem.problem == PROBLEM_OUTCOME_UNKNOWN_NOW &&
	       request->forward.call.is_dropped;
}

static void answer(struct request *request)
{
	if (relays_close(request))
		exchange_abort(request->owner);
	else
		http_face.answer(request);
}

/* A request stays on its worker's thread. */
static const struct face *guessing_face(void)
{
	static _Thread_local struct face face;

	if (!face.answer) {
		face = http_face;
		face.before_step = before_step;
		face.before_claim = before_claim;
		face.repeat_facts = keyless_repeat_facts;
		face.write_lines = write_lines;
		face.answer = answer;
	}
	return &face;
}

void version_1_begin(struct request *request)
{
	struct exchange *exchange = request->owner;
	bool is_listed = request_kind_matches_idempotent(exchange); /* sets exchange->pattern */

	request->face = guessing_face();
	request->policy =
		policy_of_exchange(request->policy.settings, exchange, request->policy.action);
	policy_detect_edit(&request->policy, exchange, is_listed);
	profile_key_limit(&request->policy, exchange->request.method);
}

void version_1_identify(struct request *request)
{
	const struct settings *settings = request->policy.settings;
	const struct exchange *exchange = request->owner;

	intercepted_identify(request);
	request_task_enter(request, exchange->job, interception_of(exchange),
			   task_headers_remember(settings, exchange, request->policy.action) ||
				   str_equal(request->input.method, STR("DELETE")));
	if (policy_has_named_key(&request->policy))
		named_write_identify(request);
	keyless_begin(request, keyless_report_receipt);
}
