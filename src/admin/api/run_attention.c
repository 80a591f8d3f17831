/* A stored report describes one moment. This reviews a line of it as the run's gateway would. */
#include "admin/api/api.h"

#include "core/rules/response.h"
#include "core/text.h"
#include "gate/project.h"
#include "gate/report/open_writes.h"

#include <stdlib.h>

/* Its advice was followed, or its write has ended. An open run's client may still retry. */
static bool is_settled(const struct report_item *item, const struct store_command *find,
		       bool has_ended)
{
	const struct store_operation *write = &find->operation;
	bool is_decided = has_ended && write->decider == DECIDER_OPERATOR;

	if (item->kind == REPORT_REFUSED)
		return report_is_wait(item) || find->view.unique_freed_ms ||
		       (strcmp(item->problem, "response-not-retained") == 0 &&
			write->answer.is_kept);
	if (item->kind == REPORT_UNSEEN)
		return is_decided || (has_ended && write->was_uncertain);
	if (item->kind != REPORT_NOT_SENT && item->kind != REPORT_IN_FLIGHT &&
	    item->kind != REPORT_FAILED && !report_is_open(item->kind))
		return false;
	return !write->is_unfinished &&
	       (operation_is_terminal(write->state) ||
		(is_decided && record_awaits_retry(write) && item->kind != REPORT_NOT_SENT));
}

/* Replaces `line` if its write is now of another kind. */
static void reword(struct api_call *call, struct json_value *line, struct report_item item,
		   struct str run)
{
	const struct store_command *find = &call->command;
	struct run_report *report = calloc(1, sizeof(*report));
	const struct settings *settings = gate_settings_of(call->admin->gate, &find->operation);
	const struct json_value *reviewed;
	[[gnu::cleanup(buf_fini)]] struct buf unused = {.max = STORE_DOCUMENT_VALUE_MAX};
	struct buf json;

	if (!report)
		return;
	open_write_place(settings, &find->operation, &item.place);
	run_report_add(report, &item);
	run_report_resume(report);
	open_write_review(settings, find, env_wall_ms(call->admin->gate->env), report);
	buf_init(&json, STORE_DOCUMENT_VALUE_MAX);
	if (report->items[0].kind != item.kind)
		run_report_json(report, run, true, &json, &unused);
	reviewed = json_at(response_json(STR(""), text_take(&json, &call->exchange->mem),
					 &call->exchange->mem, NULL),
			   STR("/items/0"));
	if (reviewed)
		*line = *reviewed;
	free(report);
}

bool api_review_line(struct api_call *call, struct json_value *line, struct str run, bool has_ended)
{
	const struct store_operation *write = &call->command.operation;
	struct report_item item = {.kind = report_kind_of(line), .id = write->id};

	snprintf(item.problem, sizeof(item.problem), "%.*s",
		 STR_ARG(json_member_str(line, "reason")));
	if (is_settled(&item, &call->command, has_ended))
		return false;
	if (json_member_integer(line, "count", 0) == 1 && write->state != STATE_RUNNING &&
	    (report_is_open(item.kind) || item.kind == REPORT_IN_FLIGHT))
		reword(call, line, item, run);
	return true;
}
