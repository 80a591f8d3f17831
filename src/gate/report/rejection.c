/* Lists rejected writes, and those that got another write's result (see rejection.h). */
#include "gate/report/rejection.h"

#include "gate/flow/version_1/named.h"
#include "store/outage.h"

enum { HEADER_SHOWN_MAX = 64 };

void rejection_report(const struct problem_facts *problem, const struct report_place *place,
		      struct run_report *report)
{
	const struct problem_kind *kind = problem_kind(problem->problem);
	struct report_item item = {.kind = REPORT_REJECTED, .place = *place};
	char fault[HOST_TEXT_SIZE + sizeof(problem->faults->faults[0].detail)];
	const char *note = problem->detail ? problem->detail : kind->help;

	if (problem->faults && problem->faults->count) {
		snprintf(fault, sizeof(fault), "Correct the field %.*s. %s",
			 STR_ARG(problem->faults->faults[0].pointer),
			 problem->faults->faults[0].detail);
		note = fault;
	}
	snprintf(item.problem, sizeof(item.problem), "%s", kind->slug);
	report_place_set_note(&item.place, str_from(note));
	run_report_add(report, &item);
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
	case PROBLEM_UPGRADE_HOLD:
		return false;
	case PROBLEM_NOT_SENT:
		return request->is_paused;
	case PROBLEM_STORE_UNAVAILABLE:
		return !request->is_maker &&
		       store_find_outage(request->worker->gate->store) == STORE_OUTAGE_NONE;
	default:
		return !request->is_claimed &&
		       (!request->is_maker || request->result.state == STATE_CANCELLED);
	}
}

static void report_split_key(const struct request *request, const struct report_place *place,
			     struct run_report *report)
{
	struct report_item item = {
		.kind = REPORT_SPLIT_KEY, .id = request->result.id, .place = *place};
	struct str header = request->named->split->header;
	char note[HOST_TEXT_SIZE];

	if (request->result.state == STATE_FAILED || request->result.state == STATE_CANCELLED ||
	    !(request->is_maker || (request->is_claimed && request->result.state != STATE_QUEUED)))
		return;
	header = header.len ? str_cut(header, HEADER_SHOWN_MAX) : STR("the header");
	snprintf(note, sizeof(note),
		 "List %.*s in tokens.ignore_headers if this is one write, or in "
		 "accounts.tenant_headers if it selects a tenant",
		 STR_ARG(header));
	report_place_set_note(&item.place, str_from(note));
	run_report_add(report, &item);
}

void rejection_report_result(struct request *request, const struct report_place *place,
			     struct run_report *report)
{
	struct problem_facts problem = request->result.problem;
	unsigned differences = named_differences(request);

	if (differences) {
		struct report_item item = {.id = request->result.id, .place = *place};

		item.kind = REPORT_OTHER_FIELDS;
		if (differences & NAMED_DIFFERS_IN_FIELDS)
			run_report_add(report, &item);
		item.kind = REPORT_OTHER_CREDENTIAL;
		if (differences & NAMED_DIFFERS_IN_CREDENTIAL)
			run_report_add(report, &item);
	}
	if (request->named && request->named->split->is_found)
		report_split_key(request, place, report);
	/* The error's own text is too long for an item. */
	if (problem.problem == PROBLEM_BUSINESS_KEY_TAKEN && request->named &&
	    !settings_has_proxy(request->policy.settings) &&
	    request->command.claim.relation == NAMED_OTHER_CREDENTIAL)
		problem.detail = "An earlier run made it with another credential or header. For "
				 "one caller, set accounts: {from: project} in a --config file, or "
				 "start new work with --task. For two, give each its own --data";
	if (problem.problem == PROBLEM_RESPONSE_NOT_RETAINED && request->named &&
	    request->result.is_replay) {
		problem.detail =
			record_is_erased(&request->command.operation)
				? "An operator has erased its response"
				: "It took effect earlier, but no response is stored. Supply one "
				  "with op resolve OP --happened --response FILE --why TEXT";
		rejection_report(&problem, place, report);
	}
	if (rejection_is_result(request))
		rejection_report(&problem, place, report);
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
	if (item.kind == REPORT_DATA_DELETED && settings_is_version_2(request->policy.settings))
		report_place_set_note(&item.place, STR("Put it back, or restore a backup"));
	run_report_add(interception->report, &item);
}
