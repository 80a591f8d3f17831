/* A run's stored report describes the moment it ended. Its attempts show how things stand now. */
#include "admin/api/run_writes.h"

#include "gate/run_report.h"
#include "gate/view/operation_json.h"
#include "store/store.h"

#include <stdlib.h>

void run_writes_count(const struct store_requests *page, struct run_totals *totals)
{
	totals->writes += (int64_t)page->count;
	totals->duplicates += (int64_t)page->duplicate_count;
	totals->has_more_duplicates |= page->has_more_duplicates;
	totals->has_more = page->count == STORE_REQUESTS_MAX;
	for (size_t i = 0; i < page->count; i++) {
		const struct store_request_row *row = &page->rows[i];

		totals->replayed += outcome_is_replay(row->outcome) && !row->is_refused;
		totals->held += row->is_held;
		totals->is_trimmed |= row->number > STORE_HISTORY_MAX;
		if (!operation_id_equal(&row->id, i ? &row[-1].id : &page->after.id))
			totals->unknown += row->state == STATE_UNKNOWN;
	}
}

static bool has_kind(const struct json_value *item, enum report_kind kind)
{
	return str_equal(json_member_str(item, "kind"), str_from(report_kind_name(kind)));
}

/* The run's last attempt of an operation; NULL if that has been purged. */
static const struct store_request_row *last_attempt(const struct store_requests *writes,
						    const struct operation_id *id)
{
	for (size_t i = 0; i < writes->count; i++) {
		if (operation_id_equal(&writes->rows[i].id, id))
			return &writes->rows[i];
	}
	return NULL;
}

void run_writes_add_trimmed(const struct json_value *run, struct run_totals *totals)
{
	int64_t writes = json_member_integer(run, "write_count", 0);
	int64_t missing = json_member_integer(run, "replay_count", 0) - totals->replayed;

	if (missing > 0 && totals->writes + missing <= writes) {
		totals->writes += missing;
		totals->replayed += missing;
	}
	totals->is_trimmed &= totals->writes != writes;
	if (writes > totals->writes) {
		totals->unlisted = writes - totals->writes;
		totals->writes = writes;
	}
}

static bool is_settled(const struct store_requests *writes, const struct run_totals *totals,
		       bool is_open, const struct json_value *item)
{
	bool is_one = json_member_integer(item, "count", 0) ==
		      1; /* a line names only its newest operation */
	const struct store_request_row *row;
	struct operation_id id;

	if (!operation_id_read(json_member_str(item, "operation"), &id))
		return false;
	row = last_attempt(writes, &id);
	if (has_kind(item, REPORT_NOT_SENT))
		return is_one && row && operation_is_terminal(row->state);
	if (has_kind(item, REPORT_ABANDONED))
		return is_one && row && row->state == STATE_COMPLETED;
	if (is_open) /* its gateway follows up its unknown writes, whose client may still retry */
		return false;
	if (has_kind(item, REPORT_UNSEEN))
		return is_one && row && row->outcome == OUTCOME_UNKNOWN;
	if (!has_kind(item, REPORT_UNKNOWN) && !has_kind(item, REPORT_IN_FLIGHT))
		return false;
	if (row && (row->state == STATE_UNKNOWN || row->state == STATE_RUNNING))
		return false;
	return (row && is_one) || (!totals->has_more && !totals->has_jobs && !totals->unknown);
}

void run_writes_update_report(const struct store_requests *writes, const struct run_totals *totals,
			      bool is_open, struct json_value *attention)
{
	struct json_value *items = json_member(attention, STR("items"));
	size_t kept = 0;

	if (!items || items->type != JSON_ARRAY)
		return;
	for (size_t i = 0; i < items->array.count; i++) {
		if (!is_settled(writes, totals, is_open, items->array.items[i]))
			items->array.items[kept++] = items->array.items[i];
	}
	items->array.count = kept;
	if (!kept && !json_member_integer(attention, "omitted", 0))
		attention->type = JSON_NULL;
}

static int compare_times(const void *left, const void *right)
{
	const struct store_request_row *one = left, *other = right;
	int order = memcmp(&one->id, &other->id, sizeof(one->id));

	if (one->at_ms != other->at_ms)
		return one->at_ms < other->at_ms ? -1 : 1;
	return order ? order : (one->number > other->number) - (one->number < other->number);
}

void run_writes_json(struct json_writer *json, struct store_requests *writes)
{
	qsort(writes->rows, writes->count, sizeof(*writes->rows), compare_times);
	json_open_array(json);
	for (size_t i = 0; i < writes->count; i++) {
		const struct store_request_row *row = &writes->rows[i];

		json_open_object(json);
		json_put_time(json, "at", row->at_ms);
		operation_id_json(json, "operation", &row->id);
		json_pair(json, "outcome", str_from(outcome_name(row->outcome)));
		json_put_boolean(json, "held", row->is_held);
		json_close_object(json);
	}
	json_close_array(json);
}
