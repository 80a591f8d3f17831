/*
 * Keeps a copy of each ended tool call whose server is intercepted (see ended_calls.h).
 *
 * A call is lost until it is delivered, and the store hears of it only after that. So after a crash
 * or a failed commit, an equal write is at worst replayed once. A copy outlives its session,
 * because the server may still be writing. One batch of reports is stored at a time, so that
 * neither a withdrawal nor the next call's claim can pass it.
 */
#include "mcp/session/ended_calls.h"

#include "store/logic/ledger.h"

#include <stdlib.h>

enum {
	ENDED_MAX = 256,    /* of each stage */
	ARGUMENTS_MAX = 32, /* lost calls that keep theirs */
};

#define CROSSING_US INT64_C(10000000)	/* a later cancellation is of a result that was read */
#define LOST_US	    INT64_C(3600000000) /* outlasts a write in flight */

struct ended_call {
	struct enclosing_call call;
	int64_t id;	/* a digest of its request's, once its client has the response */
	bool is_stored; /* as given */
	char run[RUN_ID_SIZE];
};

struct report {
	struct store_command command;
	struct arena mem;
};

static void store_reports(struct mcp_hub *hub);
static void forget_old(struct mcp_hub *hub, int64_t now_us);

static struct ended_call *ended_of(struct enclosing_call *call)
{
	return call->stage == CALL_AT_SERVER ? NULL : list_entry(call, struct ended_call, call);
}

static bool is_success(const struct mcp_message *response)
{
	return response && response->result.len &&
	       !str_equal(SPAN_AT(response->result, "isError"), STR("true"));
}

/* Its model is told to call again for one write, which must not repeat the call's other writes. */
static void keep_successes(struct enclosing_call *call)
{
	struct call_given *given = (struct call_given *)call->given.at;

	for (size_t i = 0; i < call->given.len / sizeof(*given); i++) {
		if (given[i].report == REPORTS_SUCCESS)
			given[i].report = REPORTS_NOTHING;
	}
}

void mcp_ended_call_add(struct mcp_rpc *rpc, const struct mcp_message *response)
{
	struct mcp_session *session = rpc->session;
	struct enclosing_call *call = &rpc->enclosing;
	int64_t now_us = env_monotonic_us(session->loop->env);
	struct ended_call *ended;

	if (!call->run.len || list_is_empty(&call->link))
		return;
	if (rpc->call && is_success(response))
		mcp_bypass_check(rpc);
	list_remove(&call->link);
	forget_old(session->hub, now_us);
	ended = calloc(1, sizeof(*ended));
	if (!ended) {
		enclosing_call_drop_arguments(call);
		buf_fini(&call->given);
		return;
	}
	if (response && call->problem && (call->open.tie == TIE_ONLY || !is_success(response)))
		keep_successes(call);
	ended->call = *call;
	call->arguments = call->starts = call->given = (struct buf){0};
	memcpy(ended->run, session->hello.own_run, RUN_ID_SIZE);
	ended->call.run = str_from(ended->run);
	ended->call.stage = CALL_LOST;
	ended->call.ends_us = now_us;
	if (response || rpc->is_write)
		enclosing_call_drop_arguments(&ended->call);
	else /* the server may still write for it */
		ended->call.ends_us += 1000 * mcp_wait_ms(session);
	list_append(&session->hub->attach->calls, &ended->call.link);
	if (response && rpc->call)
		rpc->call->ended_call = call->number;
	if (!call->needs_client && is_success(response)) {
		ended->call.stage = CALL_DELIVERED;
		store_reports(session->hub);
	}
}

void mcp_ended_call_deliver(const struct mcp_call *call)
{
	struct mcp_hub *hub = call->session->hub;

	if (!call->ended_call)
		return;
	list_for_each_entry (struct enclosing_call, it, &hub->attach->calls, link) {
		if (it->number == call->ended_call && it->stage == CALL_LOST) {
			it->stage = CALL_DELIVERED;
			ended_of(it)->id = hash_to_int(call->id_key);
		}
	}
	store_reports(hub);
}

void mcp_ended_call_cancel(struct mcp_session *session, struct str id_key)
{
	int64_t id = hash_to_int(id_key), now_us = env_monotonic_us(session->loop->env);

	list_for_each_entry (struct enclosing_call, it, &session->hub->attach->calls, link) {
		if (it->stage == CALL_DELIVERED && ended_of(it)->id == id &&
		    now_us - it->ends_us < CROSSING_US &&
		    str_equal(it->run, str_from(session->hello.own_run)))
			it->stage = CALL_LOST;
	}
	store_reports(session->hub);
}

bool mcp_ended_calls_are_pending(const struct mcp_session *session)
{
	return session->hello.own_run[0] && session->hub->report_count;
}

static void on_stored(struct store_command *command)
{
	struct report *report = list_entry(command, struct report, command);
	struct mcp_hub *hub = command->owner;

	arena_fini(&report->mem);
	free(report);
	if (--hub->report_count)
		return;
	store_reports(hub);
	list_for_each_entry (struct mcp_session, session, &hub->sessions, link) {
		if (session->hello.own_run[0])
			loop_soon(session->loop, &session->review);
	}
}

static void store_report(struct mcp_hub *hub, const struct call_given *given, bool withdraws)
{
	const struct env *env = hub->worker->gate->env;
	int64_t given_ms = env_wall_ms(env) - (env_monotonic_us(env) - given->at_us + 999) / 1000;
	struct report *report = malloc(sizeof(*report));

	if (!report)
		return;
	arena_init(&report->mem, INT32_MAX); /* the response was bounded when it was stored */
	report->command = gate_find_command(given->write, &report->mem, on_stored, hub);
	report->command.find.report = given->report;
	report->command.find.withdraws_report = withdraws;
	if (given->report == REPORTS_REFUSAL) {
		report->command.kind = STORE_CONFIRM_NOTE;
		report->command.confirm_note = (struct store_confirm_note){
			.refusal = id_op(&given->write), .left_ms = withdraws ? 0 : given_ms};
	}
	hub->report_count++;
	gate_ask(&hub->worker->station, &report->command);
}

/* A write that may be any of several calls' is given with the last of them. */
static bool awaits_call(struct mcp_hub *hub, const struct operation_id *write)
{
	list_for_each_entry (struct enclosing_call, call, &hub->attach->calls, link) {
		if (call->stage != CALL_DELIVERED && enclosing_call_given(call, write))
			return true;
	}
	return false;
}

static bool is_unstored(struct enclosing_call *call)
{
	return ended_of(call) && ended_of(call)->is_stored != (call->stage == CALL_DELIVERED);
}

static void store_reports(struct mcp_hub *hub)
{
	if (hub->report_count)
		return;
	list_for_each_entry (struct enclosing_call, call, &hub->attach->calls, link) {
		const struct call_given *given = (const struct call_given *)call->given.at;
		bool withdraws = call->stage == CALL_LOST;

		if (!is_unstored(call))
			continue;
		ended_of(call)->is_stored = !withdraws;
		for (size_t i = 0; i < call->given.len / sizeof(*given); i++) {
			if (given[i].report && (withdraws || !awaits_call(hub, &given[i].write)))
				store_report(hub, &given[i], withdraws);
		}
	}
}

static void forget(struct enclosing_call *call)
{
	list_remove(&call->link);
	enclosing_call_drop_arguments(call);
	buf_fini(&call->given);
	free(ended_of(call));
}

static void forget_old(struct mcp_hub *hub, int64_t now_us)
{
	struct list *calls = &hub->attach->calls;
	size_t counts[CALL_DELIVERED + 1] = {0};

	for (struct list *link = calls->previous, *before; link != calls; link = before) {
		struct enclosing_call *call = list_entry(link, struct enclosing_call, link);
		bool is_lost = call->stage == CALL_LOST;

		before = link->previous;
		if (!ended_of(call) || is_unstored(call))
			continue;
		if (++counts[call->stage] > ARGUMENTS_MAX)
			enclosing_call_drop_arguments(call);
		if (counts[call->stage] > ENDED_MAX ||
		    now_us - call->ends_us > (is_lost ? LOST_US : CROSSING_US))
			forget(call);
	}
}
