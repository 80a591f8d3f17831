/*
 * What a model's retry gets once `hold` has passed, while its write is still unknown.
 *
 * A model can judge evidence, but cannot sleep. So the retry waits for a late commit, watching the
 * action's list if it has a scan, and is then refused once with what the gateway saw. Only a list
 * without the write at `settle` lets it pass untold.
 *
 * Each wait ends at a time that the write fixes, so a client that keeps timing out gets through.
 */
#include "gate/flow/retry/retry.h"

#include "gate/flow/declared/enclosing_call.h"
#include "gate/flow/declared/wording.h"
#include "gate/flow/retry/scan.h"

#include <sys/param.h>

/* An API that timed out may still commit the write, for this many times as long as it took. */
enum { COMMIT_FACTOR = 10 };

static void begin_wait(struct request *request, const struct declared_hit *hit);
static enum scan_verdict verdict_of(const struct request *request);
static int64_t waited_ms(const struct request *request);

unsigned after_hold_conditions(struct request *request, const struct retry *retry)
{
	const struct declared_hit *hit = retry->match.hit;
	struct commit_wait *wait = &request->declared->wait;
	int64_t now_ms = request->loop->now_ms;
	/* A scan has the write's headers, and one that differs may be another user's credential. */
	bool has_scan = request->policy.action->probe.scan.is_declared &&
			retry->facts.request == REQUEST_IDENTICAL;
	bool is_held = hit->reservation.hold_end_ms > request->declared->claim.found_ms &&
		       reservation_is_active(hit->reservation) && has_scan &&
		       request_confirms(request);

	if (!is_held && hit->reservation.state != RESERVATION_UNWARNED)
		return 0;
	if (!operation_id_equal(&wait->write, &hit->record->id))
		begin_wait(request, hit);
	if (is_held) {
		wait->until_ms =
			now_ms + hit->reservation.hold_end_ms - request->declared->claim.found_ms;
		return IF_MAY_COMMIT;
	}
	if (has_scan && !request->scan &&
	    (now_ms >= wait->until_ms || !scan_may_miss_write(request->policy.action)))
		return IF_UNSCANNED;
	if (verdict_of(request) == SCAN_ABSENT && !record_is_unconfirmed(hit->record)) {
		commit_wait_leave_time(request);
		return IF_ABSENT;
	}
	if (verdict_of(request) == SCAN_EARLY) {
		wait->until_ms = now_ms + request->scan->settles_in_ms;
		request->wait_until_ms = 0; /* the scan has used it up */
		return IF_MAY_COMMIT;
	}
	return verdict_of(request) == SCAN_UNAVAILABLE && now_ms < wait->until_ms ? IF_MAY_COMMIT
										  : IF_UNWARNED;
}

static enum scan_verdict verdict_of(const struct request *request)
{
	return request->scan ? request->scan->verdict : SCAN_UNAVAILABLE;
}

static int64_t waited_ms(const struct request *request)
{
	return (env_monotonic_us(request->loop->env) - request->input.began_us) / 1000;
}

static bool is_call(const struct request *request)
{
	return request->input.is_tool_call || enclosing_call_decides(request);
}

/* Only mcp.wait limits a tool call here, because `mcp init` lowers max_wait for approvals. */
void commit_wait_begin(struct request *request)
{
	struct commit_wait *wait = &request->declared->wait;

	if (wait->send_ms)
		return;
	wait->send_ms = request->input.wait_ms / 5;
	if (is_call(request))
		request->wait_until_ms =
			request->loop->now_ms + request->input.wait_ms - waited_ms(request);
}

/* With no time left for the send, a tool's result would take a further call. */
void commit_wait_leave_time(struct request *request)
{
	request->input.wait_ms =
		MAX(request->input.wait_ms, waited_ms(request) + request->declared->wait.send_ms);
}

int64_t commit_wait_left_ms(const struct request *request, const struct store_operation *write,
			    int64_t now_ms)
{
	const struct settings *settings = request->policy.settings;

	if (write->reason_code == REASON_STOPPED)
		return 0; /* it has had its time since its stop */
	return MIN(COMMIT_FACTOR * (write->updated_ms - write->sent_ms),
		   is_call(request) ? settings->mcp.wait_ms : settings->tokens.max_wait_ms) -
	       MAX(now_ms - write->updated_ms, 0);
}

static void begin_wait(struct request *request, const struct declared_hit *hit)
{
	struct commit_wait *wait = &request->declared->wait;
	int64_t commit_ms =
		commit_wait_left_ms(request, hit->record, request->declared->claim.found_ms);
	int64_t left_ms;

	commit_wait_begin(request);
	left_ms = request->wait_until_ms - request->loop->now_ms;
	if (commit_ms <= left_ms + left_ms / 10)
		commit_ms = MIN(commit_ms, left_ms); /* the rest is not worth another call */
	wait->write = hit->record->id;
	wait->until_ms = request->loop->now_ms + commit_ms;
	request->scan = NULL;
}

enum step after_hold_scan(struct request *request)
{
	request->has_waited = true;
	if (scan_write(request, &request->decided.write, STEP_RECLAIM) == STEP_SCAN)
		return STEP_SCAN;
	return request_problem(request, PROBLEM_OVERLOADED, NULL);
}

enum step after_hold_wait(struct request *request)
{
	int64_t left_ms = request->declared->wait.until_ms - request->loop->now_ms;
	struct problem_facts *problem = &request->result.problem;

	if (step_wait_is_wished(request))
		return STEP_WAIT;
	request->result.outcome = OUTCOME_UNKNOWN;
	request_problem(request, PROBLEM_OUTCOME_UNKNOWN, NULL);
	problem->after_s = (int)MAX((left_ms + 999) / 1000, 1);
	problem->lead = wording_lead_of_wait(request, problem);
	return STEP_ANSWER;
}
