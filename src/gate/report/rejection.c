/* Lists rejected writes (see rejection.h). */
#include "gate/report/rejection.h"

#include "gate/flow/request.h"
#include "store/outage.h"

struct report_item rejection_line(const struct problem_facts *problem,
				  const struct report_place *place)
{
	const struct problem_kind *kind = problem_kind(problem->problem);
	struct report_item item = {.kind = REPORT_REJECTED, .place = *place};
	char fault[REPORT_NOTE_SIZE + sizeof(problem->faults->faults[0].detail)];
	const char *note = problem->detail ? problem->detail : kind->help;

	if (problem->faults && problem->faults->count) {
		snprintf(fault, sizeof(fault), "Correct the field %.*s. %s",
			 STR_ARG(problem->faults->faults[0].pointer),
			 problem->faults->faults[0].detail);
		note = fault;
	}
	snprintf(item.problem, sizeof(item.problem), "%s", kind->slug);
	report_set_note(&item, str_from(note));
	return item;
}

/* The others have lines of their own, or will still be sent. */
bool rejection_is_result(const struct request *request)
{
	switch (request->result.problem.problem) {
	case PROBLEM_NONE:
	case PROBLEM_POSSIBLE_REPEAT:
	case PROBLEM_KEY_REUSED:
	case PROBLEM_CREDENTIAL_CHANGED:
	case PROBLEM_OPERATION_RUNNING:
	case PROBLEM_OPERATION_QUEUED:
	case PROBLEM_APPROVAL_PENDING:
	case PROBLEM_OUTCOME_UNKNOWN:
	case PROBLEM_OUTCOME_UNKNOWN_NOW:
	case PROBLEM_RESPONSE_NOT_RETAINED:
	case PROBLEM_RESTORE_HOLD:
		return false;
	case PROBLEM_NOT_SENT:
		return request->is_paused;
	case PROBLEM_STORE_UNAVAILABLE:
		return request->role != AS_SUBMITTER &&
		       store_find_outage(request->worker->gate->store) == STORE_OUTAGE_NONE;
	default:
		return request->role != AS_SENDER &&
		       (request->role != AS_SUBMITTER || request->result.state == STATE_CANCELLED);
	}
}

static enum report_kind outage_kind(const struct request *request)
{
	enum store_outage fault;

	if (request->result.problem.problem == PROBLEM_RESTORE_HOLD)
		return REPORT_RESTORE_HOLD;
	if (request->result.problem.problem != PROBLEM_STORE_UNAVAILABLE)
		return REPORT_NONE;
	fault = store_find_outage(request->worker->gate->store);
	if (fault == STORE_OUTAGE_NONE)
		return REPORT_NONE;
	return fault == STORE_OUTAGE_DELETED ? REPORT_DATA_DELETED : REPORT_DISK_FULL;
}

void rejection_report_outage(const struct request *request, const struct interception *interception)
{
	struct report_item item = {.kind = outage_kind(request)};

	if (!item.kind)
		return;
	interception_write_host(interception, &item.place);
	if (item.kind == REPORT_DATA_DELETED)
		report_set_note(&item, STR("Put it back, or restore a backup"));
	run_report_add(interception->report, &item);
}
