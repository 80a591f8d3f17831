/*
 * `unique.hold`: when a retry is sent although its write is unknown.
 *
 * That is the only second effect which the contract allows for a retry. So these checks need the
 * earliest time at which the gateway can have stopped waiting for the write.
 */
#include "contract.h"

static const char overlong[] = "49. After `hold`, a retry is sent";
static const char resent[] = "50. A write that `hold` has let another follow is never resent";

/* From now(); INT64_MAX if it has certainly not been unknown. */
static int64_t unknown_from(const struct submission *write)
{
	int64_t sent = write->sent - 1 - contract.gained; /* which is from moment() */
	int64_t from = write->succeeded ? INT64_MAX : sent + SEND_TIMEOUT_MS * MS;

	if (world.crashed > write->began || traps_active_until() > write->began)
		return sent;
	/* `succeeded_when` cannot be checked on a response that is too large to store. */
	if (write->faults->option[LARGE_RESPONSE] && !contract.has_tools && write->revealed)
		from = MIN(from, write->revealed);
	for_each_submission (each) { /* calls of a local server share its pipe */
		int64_t dropped = each->after.dropped;

		if (contract.is_wrapped && dropped && dropped >= write->after.began &&
		    (!write->revealed || dropped <= write->revealed))
			from = MIN(from, dropped);
	}
	return write->after.lost ? MIN(from, write->after.lost) : from;
}

/* Was its success known before any retry came? */
static bool was_resolved_first(const struct submission *write)
{
	for_each_submission (each) {
		if (each != write && has_same_key(each, write, POSSIBLY) && each->result != write &&
		    !is_before(write->recorded, each) && !is_before(each->answered, write))
			return false;
	}
	return write->recorded;
}

bool hold_may_have_passed(const struct submission *write, const struct submission *request)
{
	int64_t from = unknown_from(write), shortest = INT64_MAX;

	if (!write->action->has_hold || write == request || from == INT64_MAX ||
	    !had_setting(write, POSSIBLY))
		return false;
	if (was_resolved_first(write))
		return false;
	for (int i = 0; i < contract.load_count; i++) {
		int hold_ms = file_duration_ms(write->action, contract.loads[i].flags);

		if (hold_ms >= 0 && (i + 1 == contract.load_count ||
				     noticed(contract.loads[i + 1].at) >= write->began))
			shortest = MIN(shortest, (int64_t)(hold_ms - ROUNDING_MS) * MS);
	}
	return moment() - from >= shortest;
}

static bool has_other_operation(const struct submission *a, const struct submission *b)
{
	return a->operation.len && b->operation.len && !str_equal(a->operation, b->operation);
}

void hold_check_arrival(const struct submission *request)
{
	for_each_submission (each) {
		if (each == request || !has_same_key(each, request, CERTAINLY))
			continue;
		if (each->was_unclear && !each->is_revealed && !each->after.stopped.is_sent)
			count(each->key && each->key == request->key
				      ? "hold: a retry is sent with its idempotency key"
				      : "hold: a retry is sent");
		if (request->was_unclear && each->arrived > request->arrived &&
		    has_other_operation(each, request) &&
		    (!request->after.stopped.is_sent ||
		     request->after.stopped.sent + contract.gained >= each->arrived))
			violate(resent,
				text_of("#%d has followed #%d", each->number, request->number));
	}
}

void hold_check_response(const struct submission *request)
{
	if (!has_problem(request, "outcome-unknown") || request->arrivals || !is_undisturbed())
		return;
	for_each_submission (each) {
		int min_ms, max_ms;

		if (each == request || each->arrivals != 1 || each->after.stopped.is_sent ||
		    !each->after.lost || !str_equal(each->operation, request->operation) ||
		    !had_setting(each, CERTAINLY) || has_other_fingerprint(each, request, POSSIBLY))
			continue;
		file_durations_since(each->action, request->began, now(), &min_ms, &max_ms);
		if (min_ms < 0)
			continue;
		count("hold: a retry is held");
		if (request->began - noticed(each->after.lost) - contract.lost > max_ms * MS)
			violate(overlong,
				text_of("#%d still holds #%d", each->number, request->number));
		else if (!names(request, "second"))
			violate(overlong, STR("the error does not warn of a second write"));
	}
}

/* If no client has learnt the ID, it may be that of any write under `hold`. */
bool hold_may_have_superseded(struct str operation)
{
	bool is_named = false;

	for_each_submission (each)
		is_named |= str_equal(each->operation, operation);
	for_each_submission (write) {
		if (!write->action->has_hold ||
		    (is_named && !str_equal(write->operation, operation)))
			continue;
		for_each_submission (each) {
			if (each != write && each->executed &&
			    !str_equal(each->operation, operation) &&
			    has_same_key(each, write, POSSIBLY))
				return true;
		}
	}
	return false;
}

/* A JSON-RPC error names no operation, so another request for the write may have learnt its ID. */
bool hold_may_leave_to_client(struct str operation)
{
	const struct submission *named = NULL;

	for_each_submission (each)
		named = str_equal(each->operation, operation) ? each : named;
	for_each_submission (write) {
		if (contract.has_tools && write->action->has_hold && !write->action->has_approval &&
		    write->was_unclear && (!named || has_same_key(named, write, POSSIBLY)) &&
		    file_duration_ms(write->action, contract.file) >= 0)
			return true;
	}
	return false;
}
