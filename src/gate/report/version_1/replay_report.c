/*
 * Compares a run's writes with those of its task's earlier runs (see replay_report.h).
 *
 * The run's process may print the report at any moment. So a replay is listed as undone at once,
 * and taken back when the run has repeated every write that followed it.
 */
#include "gate/report/version_1/replay_report.h"

#include "gate/caller/random_key.h"
#include "gate/flow/version_1/task.h"
#include "gate/report/declared_report.h"
#include "store/call_writes.h"
#include "store/logic/version_1/task.h"

#include <stdlib.h>
#include <sys/param.h>

enum { HISTORY_MAX = 20000 };

struct earlier_write {
	struct operation_id id;
	int64_t run, account, route, content; /* digests */
	struct report_item *warning;	      /* counts its replay as undone; or NULL */
	uint16_t newer[HISTORY_INDEXES];      /* the next in each of its hash chains */
	bool is_remembered, is_completed, may_undo, is_repeated;
};

static enum header_role role_of(const void *context, struct header_name name)
{
	(void)context;
	return str_equal_nocase(name.text, STR("X-Amz-Target")) ? HEADER_OPERATION : HEADER_IGNORED;
}

/* An item that is created again is deleted under its new ID. */
static struct earlier_write describe(const struct store_operation *operation, struct str headers)
{
	struct earlier_write write = {operation->id, .account = hash_to_int(operation->account)};
	struct str path = operation->path, segment;
	struct hasher hasher = hasher_of(operation->method);

	header_digests_hash(&(struct header_check){.digests = headers, .role_of = role_of}, 0,
			    &hasher);
	while (str_split(&path, '/', &segment)) {
		if (!str_equal(operation->method, STR("DELETE")) || !report_may_be_id(segment))
			hasher_add_part(&hasher, segment);
	}
	write.route = hasher_end_number(&hasher);
	memcpy(&write.content, operation->fingerprint.bytes, sizeof(write.content));
	write.content ^= write.route;
	return write;
}

#define CHAIN(history, by, digest) ((history)->chains[by][(uint64_t)(digest) % HISTORY_CHAINS])

/* history->count if it is not there. */
static size_t position_of(const struct task_history *history, const struct operation_id *id)
{
	size_t i = CHAIN(history, BY_ID, id_op(id));

	while (i && !operation_id_equal(&history->writes[i - 1].id, id))
		i = history->writes[i - 1].newer[BY_ID];
	return i ? i - 1 : history->count;
}

bool task_history_add(struct task_history *history, const struct store_list *page)
{
	struct earlier_write *writes = realloc(
		history->writes, (history->count + page->found_count + 1) * sizeof(*writes));

	if (!writes)
		return false;
	history->writes = writes;
	for (size_t i = 0; i < page->found_count; i++) {
		const struct store_operation *found = &page->found[i];
		struct earlier_write write = describe(found, found->header_digests);
		const int64_t digests[] = {id_op(&write.id), write.route, write.content};
		struct operation_id parts[CALL_WRITES_MAX];
		/* Any other POST that a task forgets is a read, a sign-in or a failure. */
		bool is_edit = !str_equal(found->method, STR("POST")) ||
			       blocking_of(found).kind == BLOCKING_IDEMPOTENT;

		write.run = hash_to_int(found->run);
		write.is_completed = found->state == STATE_COMPLETED;
		write.is_remembered = task_remembers(TASK_OF_RUN, found) &&
				      found->origin.flags & ORIGIN_TASK &&
				      !str_equal(found->method, STR("DELETE"));
		write.may_undo = (write.is_remembered || is_edit) && !record_awaits_retry(found) &&
				 (write.is_completed || operation_is_open(found->state));
		for (size_t n = call_writes_read(found, parts); n > 0; n--) /* it stands for them */
			writes[position_of(history, &parts[n - 1])].may_undo = false;
		for (enum history_index by = 0; by < HISTORY_INDEXES; by++) {
			write.newer[by] = CHAIN(history, by, digests[by]);
			CHAIN(history, by, digests[by]) = (uint16_t)(history->count + 1);
		}
		writes[history->count++] = write;
	}
	return history->count < HISTORY_MAX;
}

bool task_history_has_route(const struct task_history *history, const struct store_operation *write)
{
	const struct task_history *it = history->outer ? history->outer : history;
	int64_t route = it->count ? describe(write, write->header_digests).route : 0;
	size_t i = CHAIN(it, BY_ROUTE, route);

	while (i && !(it->writes[i - 1].route == route && it->writes[i - 1].is_remembered))
		i = it->writes[i - 1].newer[BY_ROUTE];
	return i != 0;
}

/* A fingerprint covers the account, so under a new token or signature only the route is left. */
static bool repeats(const struct request *request, const struct earlier_write *own,
		    const struct earlier_write *earlier)
{
	if (own->route != earlier->route || own->content == earlier->content)
		return own->route == earlier->route;
	if (earlier->is_remembered)
		return request->repeat.again >= AGAIN_CONFIRMED;
	return str_equal(request->input.method, STR("DELETE")) ||
	       (own->account != earlier->account && !request->input.repeat.task);
}

/* A new write may be refused because a replayed one, such as an unlock, is no longer in effect. */
static bool may_undo(const struct request *request, bool is_new)
{
	const struct store_task *task = request->input.repeat.task;
	enum operation_state state = request->result.state;

	if (state != STATE_COMPLETED && state != STATE_UNKNOWN &&
	    !(is_new && state == STATE_FAILED))
		return false;
	return task ? !task->may_sign_in && !task->is_read
		    : request->input.repeat_kind == REPEAT_IDEMPOTENT ||
			       request->input.is_tool_call;
}

/* It repeats one success of each earlier run, or any number of polls. False: it is new. */
static bool note_sent(const struct request *request, struct task_history *history)
{
	const struct store_operation subject = request_subject(request);
	const struct earlier_write own = describe(&subject, request->headers.digests);
	bool may_poll = !request->input.repeat.task && str_equal(subject.method, STR("POST"));
	bool may_differ = !request->input.repeat.task || request->input.repeat.task->is_delete ||
			  request->repeat.again >= AGAIN_CONFIRMED; /* see repeats() */
	enum history_index by = may_differ ? BY_ROUTE : BY_CONTENT;
	size_t after = 0, i = CHAIN(history, by, may_differ ? own.route : own.content);
	int64_t matched_run = 0;

	for (; i > 0; i = history->writes[i - 1].newer[by]) {
		struct earlier_write *write = &history->writes[i - 1];

		if ((!may_poll && (write->is_repeated || write->run == matched_run)) ||
		    !repeats(request, &own, write))
			continue;
		write->is_repeated = true;
		matched_run = write->is_completed ? write->run : matched_run;
		after = MAX(after, i);
	}
	if (may_undo(request, !after))
		history->sent_position = MIN(history->sent_position, after);
	return after != 0;
}

/* Older identical writes were either replayed already, or replaced by this one. */
static void note_met(struct task_history *history, size_t position)
{
	const struct earlier_write *met = &history->writes[position];

	for (uint16_t *at = &CHAIN(history, BY_CONTENT, met->content); *at > position;) {
		struct earlier_write *write = &history->writes[*at - 1];

		write->is_repeated |=
			write == met || (write->content == met->content && write->run != met->run);
		if (write->is_repeated) /* keeps the chain of many identical writes short */
			*at = write->newer[BY_CONTENT];
		else
			at = &write->newer[BY_CONTENT];
	}
}

static void withdraw_warnings(struct task_history *history)
{
	for (; history->repeated_count < history->count; history->repeated_count++) {
		const struct earlier_write *write = &history->writes[history->repeated_count];

		if (write->may_undo && !write->is_repeated)
			return;
		if (write->warning && --write->warning->count == 0)
			write->warning->kind = REPORT_NONE;
	}
}

static struct report_item *warn(struct run_report *report, enum report_kind kind,
				struct report_item item)
{
	item.kind = kind;
	return run_report_add(report, &item);
}

/* The store takes a key for the write's own once it has given it the result. */
static bool has_other_key(const struct request *request)
{
	struct str key = request->repeat.own.token;

	return request_is_decided_by_task(request) && !key_is_automatic(key) &&
	       (request->repeat.task.has_other_key ||
		(request->input.repeat.task->key && key_is_uuid(key) &&
		 !str_ends_with(request->token, key)));
}

/* By its idempotency or business key, as after a DELETE that made its task forget it. */
static bool is_replayed_by_key(const struct request *request)
{
	return !request->repeat.own.token.len;
}

/* Only the retry of a lost response is certainly no new write. */
static bool is_withheld_by_once(const struct request *request, bool was_replayed)
{
	const struct repeat_facts *it = &request->repeat.facts;
	const struct store_claim *claim = &request->command.claim;

	if (is_replayed_by_key(request) && !request->is_reuse)
		return request->command.kind == STORE_CLAIM &&
		       (claim->earlier.is_followed ||
			(request->rules.has_once && claim->earlier.is_delivered));
	if (!request->rules.has_once || it->task.matches)
		return request->rules.has_once && was_replayed;
	return request->is_reuse ||
	       (request->repeat.decision.reason == REASON_ONCE &&
		(it->is_delivered || it->may_be_unread || it->is_awaited || it->is_followed));
}

static bool is_from_earlier_run(const struct request *request, bool is_in_history)
{
	if (!request_is_decided_by_task(request))
		return is_in_history && is_replayed_by_key(request);
	/* A parallel run may have sent a write that this run claimed first. */
	return request->input.tasks[TASK_OF_RUN].run &&
	       (!str_equal(request->repeat.task.run, request->input.run) ||
		(request->repeat.task.kind == TASK_OF_RUN &&
		 request->repeat.task.has_other_credential));
}

/* A parallel run's token can replace the stored one of this run's own write. */
static bool was_resent_with_other_credential(const struct request *request)
{
	return request->input.tasks[TASK_OF_RUN].run && request->command.kind == STORE_CLAIM &&
	       request->command.claim.earlier.task.has_other_credential;
}

static void report_task_replay(const struct request *request, struct report_item item,
			       struct task_history *history, size_t position)
{
	if (has_other_key(request))
		warn(history->report, REPORT_TASK_OTHER_KEY, item);
	/* Recorded writes do not come here, so they would all seem to be missing. */
	if (item.detail == DETAIL_NO_REMEDY || position == history->count ||
	    request->policy.settings->undeclared == SETTINGS_UNDECLARED_RECORD)
		return;
	if (history->sent_position <= position)
		warn(history->report, REPORT_TASK_OVERTAKEN, item);
	else if (position > history->repeated_count)
		history->writes[position].warning = warn(history->report, REPORT_TASK_UNDONE, item);
}

void replay_report(const struct request *request, const struct report_place *place, bool may_exempt,
		   struct task_history *history)
{
	const struct request_result *result = &request->result;
	struct report_item item = {.kind = REPORT_TASK_SENT, .id = result->id, .place = *place};
	struct run_report *report = history->report;
	bool is_replay =
		result->is_replay && (!result->problem.problem || result->state == STATE_COMPLETED);
	const struct store_operation subject = request_subject(request);
	bool was_replayed;
	size_t position;

	if (!result->has_operation || (request_has_other_runs_result(request) &&
				       request->repeat.facts.task.obstacle == TASK_DIFFERS))
		return;
	later_writes_withdraw(report, &subject);
	history = history->outer ? history->outer : history;
	position = position_of(history, &result->id);
	was_replayed = position < history->count && history->writes[position].is_repeated;
	if (is_replay && !request->is_reuse && !request->rules.has_unique &&
	    (is_replayed_by_key(request) ||
	     str_ends_with(request->token, request->repeat.own.token)))
		item.detail = DETAIL_SAME_KEY;
	if (request->is_claimed || request->is_maker) {
		if (!history->count)
			return;
		run_report_widen_replays(report, place);
		/* A possible duplicate has a line of its own. */
		if (result->outcome != OUTCOME_NOT_SENT && note_sent(request, history) &&
		    (!request->repeat.again || request->input.repeat_kind == REPEAT_IDEMPOTENT))
			run_report_add(report, &item);
	} else if (is_replay && is_withheld_by_once(request, was_replayed)) {
		warn(report, REPORT_WITHHELD, item);
	} else if (is_replay && is_from_earlier_run(request, position < history->count)) {
		if (request->repeat.task.was_misdirected)
			warn(report, REPORT_TASK_MISDIRECTED, item);
		else if (request->repeat.task.may_be_deleted)
			warn(report, REPORT_TASK_MAYBE_DELETED, item);
		if (request->policy.is_named || request->policy.action)
			item.detail = DETAIL_NO_REMEDY;
		else if (!item.detail)
			item.detail = may_exempt ? DETAIL_NEEDS_PATTERN : DETAIL_NEEDS_PERMIT;
		/* Even if the run has had this result: two users may have waited for it. */
		if (request->repeat.task.kind == TASK_OF_RUN &&
		    request->repeat.task.has_other_credential &&
		    !request->repeat.task.was_misdirected)
			warn(history->report, REPORT_TASK_OTHER_CREDENTIAL, item);
		if (!was_replayed &&
		    (request->repeat.task.kind == TASK_OF_RUN || is_replayed_by_key(request)))
			report_task_replay(request, item, history, position);
		item.kind = REPORT_TASK_REPLAYED;
		declared_describe_replay(request, &item);
		task_report_name_run(request, request->repeat.task.run, &item);
		report->replays[REPORT_REPLAYS_MAX - 1].count += !run_report_add(report, &item);
	} else if (is_replay && was_resent_with_other_credential(request)) {
		warn(history->report, REPORT_TASK_OTHER_CREDENTIAL, item);
	}
	if (is_replay && request->rules.has_unique && item.kind != REPORT_TASK_REPLAYED &&
	    !request->is_claimed && result->state != STATE_FAILED)
		declared_report_replay(request, item, report);
	if (position < history->count)
		note_met(history, position);
	withdraw_warnings(history);
}
