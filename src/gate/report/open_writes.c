/* Keeps the report's line of a write in step with its state (see open_writes.h). */
#include "gate/report/open_writes.h"

#include "core/rules/inquiry.h"

bool open_write_is_awaited(const struct request *request)
{
	return request->result.has_operation &&
	       (request->step == STEP_WAIT || request->step == STEP_FIND_OUT ||
		request->step == STEP_RECOVER);
}

static void add_counts(const struct request *request, int change, struct run_counters *counters)
{
	counters->answered += (uint64_t)(request->counted >= COUNTED_ANSWERED ? change : 0);
	counters->failed += (uint64_t)(request->counted >= COUNTED_FAILED ? change : 0);
	counters->stopped += (uint64_t)(request->counted >= COUNTED_HELD ? change : 0);
}

bool open_write_count(struct request *request, bool has_result, struct run_counters *counters)
{
	bool is_own = request->is_claimed || request->is_maker;
	bool waits = !has_result && open_write_is_awaited(request);

	if (!waits && !(request->counted && (has_result || request->is_claimed)))
		return false;
	if (has_result && request->counted == COUNTED_HELD && !is_own &&
	    (request->is_gone || request->left_while_waiting))
		return true;
	add_counts(request, -1, counters);
	if (waits && request->result.state == STATE_AWAITING_APPROVAL)
		request->counted = COUNTED_ANSWERED;
	else if (waits && !is_own)
		request->counted = COUNTED_HELD;
	else if (waits && request->result.state == STATE_UNKNOWN)
		request->counted = COUNTED_FAILED;
	else
		request->counted = COUNTED_IN_FLIGHT;
	add_counts(request, 1, counters);
	return false;
}

static void describe_failure(const struct store_operation *write, struct report_item *item)
{
	char note[HOST_TEXT_SIZE] = "";

	item->kind = REPORT_FAILED;
	item->action = hash_to_int(str_of((const char *)&write->id, sizeof(write->id))) | 1;
	if (write->answer.status >= 300 && item->place.path[0] == '/')
		snprintf(note, sizeof(note), "The upstream answered %d", write->answer.status);
	report_place_set_note(&item->place, str_from(note));
}

void open_write_report(const struct request *request, const struct report_place *place,
		       struct run_report *report)
{
	const struct store_operation *write = &request->command.operation;
	const struct request_result *result = &request->result;
	struct report_item item = {.id = result->id, .place = *place};

	if (!result->has_operation)
		return;
	if (result->state == STATE_AWAITING_APPROVAL)
		item.kind = REPORT_UNAPPROVED;
	else if (result->state == STATE_UNKNOWN)
		item.kind = open_write_is_awaited(request) ? REPORT_UNKNOWN : REPORT_NONE;
	else if (result->state == STATE_FAILED && write->is_dispatched && !request->is_claimed)
		describe_failure(write, &item);
	else if (write->is_asked && operation_is_open(result->state) && !write->job.accepted_ms)
		item.kind = REPORT_DECIDED;
	if (item.kind)
		run_report_add(report, &item);
}

/* A long reason is cut. The operation has all of it. */
static void note_last_probe(const struct store_command *find, struct report_place *place)
{
	int room = HOST_TEXT_SIZE - (int)strnlen(place->host, HOST_TEXT_SIZE) -
		   (int)sizeof("Last check: .... ");

	for (size_t i = find->find.attempt_count; room > 0 && i-- > 0;) {
		const struct store_attempt *attempt = &find->find.attempts[i];
		struct str why = inquiry_public_reason(attempt->note);

		if (attempt->by == ACTOR_RECONCILER && why.len) {
			why.len -= str_ends_with(why, STR("."));
			report_place_set_note(
				place,
				arena_printf(find->mem,
					     "Last check: %.*s%s. If it stays "
					     "unknown, check the upstream and use op resolve",
					     STR_ARG(str_cut(why, (size_t)room)),
					     why.len > (size_t)room ? ".." : ""));
			return;
		}
		if (attempt->sends)
			return;
	}
}

void open_write_review(const struct store_command *find, struct run_report *report)
{
	const struct store_operation *write = &find->operation;
	const struct report_item *listed = run_report_find(report, &write->id);
	struct report_item item;

	if (!listed || !report_is_open(listed->kind) || write->state == STATE_AWAITING_APPROVAL)
		return;
	item = *listed;
	if (write->state != STATE_UNKNOWN && write->state != STATE_RUNNING)
		report_place_clear_note(&item.place);
	if (write->state == STATE_UNKNOWN) {
		item.kind = REPORT_UNKNOWN;
		note_last_probe(find, &item.place);
	} else if (write->state == STATE_FAILED && write->is_dispatched) {
		describe_failure(write, &item);
	} else if (item.kind != REPORT_UNKNOWN) {
		item.kind = REPORT_DECIDED;
	} else if (write->state == STATE_COMPLETED) {
		item.kind = REPORT_UNSEEN;
	} else if (operation_is_terminal(write->state) || record_awaits_retry(write)) {
		run_report_settle(report, &write->id);
		return;
	}
	run_report_add(report, &item);
}
