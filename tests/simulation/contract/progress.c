/*
 * Progress after the last client has gone. The operator decides approvals, and otherwise ends only
 * what `--needs-operator` lists. Every write must then end or await its retry, and hold nothing.
 */
#include "contract.h"

#include <sys/param.h>

/* The rounds outlast a pause's 30 seconds, and the lease on a write that a crash has left. */
enum { FIRST_ROUND_MS = 20, ROUND_MAX_MS = 5000, ROUNDS_MAX = 30 };
/* After a fault of the store, a job's third failed poll can come just after the last round. */
enum { LATE_ROUNDS = 4 };

static const char held[] =
	"33. Every write ends, and then holds no lock, budget, cap or place in a queue";
static const char unlisted[] = "48. A stored write is made, or listed for an operator";

struct listing {
	const char *path, *member;
	void (*visit)(struct str entry);
	const struct listing *next;
};

static struct {
	int round;
	struct str obstacle; /* to the end, in this round; or empty */
} audit;

static void begin_round(void *unused);
static void list(const struct listing *listing);

static void note_obstacle(struct str entry)
{
	if (!audit.obstacle.len)
		audit.obstacle = text_of("%.*s", STR_ARG(entry));
}

/* After `op cancel`, an absent write awaits its retry without being listed. */
static bool is_acknowledged(struct str id)
{
	for_each_submission (each) {
		bool may_be_stopped =
			each->after.stopping || (each->after.stopped.is_sent && !is_undisturbed());

		if (each->action->is_native && each->status == 202 &&
		    (!may_be_stopped || each->after.is_resolved) && str_equal(each->operation, id))
			return true;
	}
	return false;
}

static void visit_operation(struct str operation)
{
	struct str state = SPAN_AT(operation, "state"), id = unquoted(SPAN_AT(operation, "id"));
	struct str unblocked_by = SPAN_AT(operation, "unblocked_by");
	bool is_left = span_is(unblocked_by, "tool_error") || span_is(unblocked_by, "confirm");

	if ((span_is(unblocked_by, "later_success") && hold_may_have_superseded(id)) ||
	    (is_left && hold_may_leave_to_client(id))) {
		count(is_left ? "hold: a model's error needs no operator"
			      : "hold: a success ends an earlier write's entry");
		if (world.script->lines->option[CAPS]) /* it keeps its share until it is resolved */
			command_start_for(id, RESOLVE, WITH_RESPONSE);
		return;
	}
	if (span_is(state, "awaiting_approval"))
		command_start_for(id, APPROVE, 1);
	if (span_is(state, "awaiting_approval") || span_is(state, "running") ||
	    span_is(state, "unknown") || (span_is(state, "queued") && is_acknowledged(id)))
		note_obstacle(operation);
}

static int account_named(struct str name)
{
	return span_is(name, "local") ? NOBODY : number_after(name, "account-");
}

static bool may_have_opened(int account, int amount)
{
	for_each_submission (each) {
		if (each->action->opens_budget && (each->executed || each->has_hit) &&
		    each->account == account && each->content[IN_AMOUNT] == amount)
			return true;
	}
	return false;
}

static void visit_budget(struct str budget)
{
	int account = account_named(SPAN_AT(budget, "opener", "account"));

	if (number_after(budget, "\"used\":") != rules_spent(account) ||
	    str_starts_with(SPAN_AT(budget, "used"), STR("-")) ||
	    !may_have_opened(account, number_after(budget, "\"opened\":")))
		note_obstacle(budget);
}

static void visit_cap(struct str cap)
{
	if (!caps_agree_with(cap, account_named(SPAN_AT(cap, "account"))))
		note_obstacle(cap);
}

/* The gateway's own probes and retries get their time first. */
static void attend(struct str operation)
{
	struct str state = SPAN_AT(operation, "state"), id = unquoted(SPAN_AT(operation, "id"));
	bool is_queued = span_is(state, "queued");
	bool has_probe = contract.requests[contract.request_count - 1].action->route.has_probe;

	if ((is_queued || has_probe) && now() < contract.faults_until + PROBE_SETTLE_MS * MS)
		return;
	if (span_is(state, "failed") || span_is(state, "cancelled"))
		command_start_for(id, DISMISS, 1);
	else if (is_queued)
		command_start_for(id, contract.stalled_writes++ % 2 ? CANCEL : SEND, 1);
	else
		command_start_for(id, RESOLVE, WITH_RESPONSE);
}

static const struct listing caps = {"/caps", "caps", visit_cap};
static const struct listing budgets = {"/budgets", "budgets", visit_budget};
static const struct listing locks = {"/locks", "locks", note_obstacle, &budgets};
static const struct listing entries = {"/operations?needs_operator=true", "operations",
				       note_obstacle, &locks};
static const struct listing operations = {"/operations", "operations", visit_operation, &entries};
static const struct listing stalled = {"/operations?needs_operator=true", "operations", attend};

static const struct submission *lost_write(void)
{
	for_each_submission (each) {
		if (finish_is_lost(each) || background_is_lost(each))
			return each;
	}
	return NULL;
}

static void end_round(void)
{
	const struct submission *lost = audit.obstacle.len ? NULL : lost_write();

	if (!audit.obstacle.len && !lost) {
		count("progress: nothing is held at the end");
		world.pending--;
	} else if (++audit.round > ROUNDS_MAX + (is_undisturbed() ? 0 : LATE_ROUNDS)) {
		violate(lost ? unlisted : held,
			lost ? text_of("#%d is lost", lost->number) : audit.obstacle);
	} else {
		progress_call_operator();
		event_after(MIN((int64_t)FIRST_ROUND_MS << audit.round, ROUND_MAX_MS) * MS,
			    begin_round, NULL);
	}
}

static void on_response(void *argument)
{
	struct socket *socket = argument;
	const struct listing *listing = socket->owner;
	struct str response = http_take(socket);
	struct span_cursor cursor = {.rest = STR("")};

	if (!response.len && !socket->has_eof)
		return;
	socket_close(socket);
	if (http_status(response) == 200)
		cursor.rest = SPAN_AT(http_body(response), listing->member);
	while (cursor.rest.len && span_next(&cursor))
		listing->visit(cursor.value);
	if (listing == &stalled)
		return;
	if (http_status(response) != 200 || world.is_gateway_down)
		note_obstacle(STR("the gateway does not answer"));
	if (listing->next && !audit.obstacle.len)
		list(listing->next);
	else if (listing == &budgets && world.script->lines->option[CAPS] && !world.is_gateway_down)
		list(&caps);
	else
		end_round();
}

static void list(const struct listing *listing)
{
	admin_request(gateway_admin_token(), str_from(listing->path), STR(""), on_response,
		      (void *)(uintptr_t)listing);
}

static void begin_round(void *unused)
{
	audit.obstacle = STR("");
	if (world.is_gateway_down)
		event_after(FIRST_ROUND_MS * MS, begin_round, NULL);
	else
		list(&operations);
}

void progress_call_operator(void)
{
	if (contract.file & LONGER && finish_may_stay_in_doubt())
		file_edit(LONGER);
	if (!world.is_gateway_down)
		list(&stalled);
}

void progress_check_end(void)
{
	audit.round = 0;
	world.pending++;
	begin_round(NULL);
}
