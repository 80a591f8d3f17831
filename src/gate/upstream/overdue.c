/*
 * Tells a hung upstream from a slow one, long before a write's timeout.
 *
 * A write is hung if the upstream answers neither it nor a health check, or if it is very old and
 * its client has left. It then counts towards a pause, but stays in flight, because a late response
 * is better than an unknown outcome. It is given up only if it is hung and its client has left.
 */
#include "gate/upstream/overdue.h"

#include "gate/upstream/pauses.h"
#include "gate/upstream/transport.h"

enum { CHECKS_FOR_MS = 3000, HUNG_MS = 2 * 60 * 1000 };

/* Do other requests need its connection or its memory? */
static bool is_in_the_way(const struct forward *forward)
{
	struct memory_stats memory = memory_read(&forward->ticket->gate->memory);

	return client_has_queue(forward->call.client) || memory.used > memory.limit / 2;
}

static bool has_left(const struct forward *forward)
{
	return forward->has_left && forward->has_left(forward);
}

static void review_sent(struct forward *forward, int64_t now_ms)
{
	struct overdue *it = &forward->overdue;
	bool is_silent = pause_is_silent(forward->ticket->pause, now_ms);
	bool is_hung, is_needed = is_in_the_way(forward);

	if (is_silent)
		it->silent_ms = now_ms;
	is_hung = it->silent_ms || (now_ms - it->sent_ms >= HUNG_MS && has_left(forward));
	if (is_needed || is_silent || pause_may_begin(forward->ticket))
		pause_request_check(forward->ticket, now_ms + CHECKS_FOR_MS);
	/* A trial keeps all other writes waiting. */
	if (!it->is_counted && (is_hung || forward->ticket->write.trial)) {
		it->is_counted = true;
		pause_record_hung(forward);
	}
	/* An upstream that has been back for so long has lost the request. */
	it->is_given_up = is_hung && (!forward->has_left || has_left(forward)) &&
			  (is_needed || (it->silent_ms && now_ms - it->silent_ms >= HUNG_MS));
	if (it->is_given_up)
		forward_abandon(forward);
}

/* A write that waits for a connection is not sent into a hang, or long after its client has left.
 */
static void review(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct forward *forward = list_entry(sweeper, struct forward, overdue.sweeper);
	struct pause_ticket *ticket = forward->ticket;
	struct overdue *it = &forward->overdue;

	if (!forward->call.sends) {
		it->sent_ms = now_ms;
		if ((pause_attach(ticket, false) && pause_is_silent(ticket->pause, now_ms)) ||
		    (now_ms - it->began_ms >= PAUSE_OVERDUE_MS && has_left(forward)))
			call_leave_queue(&forward->call);
	} else if (now_ms - it->sent_ms >= PAUSE_OVERDUE_MS && !it->is_given_up &&
		   pause_attach(ticket, true)) {
		ticket->pause->overdue_count += !it->is_listed;
		it->is_listed = true;
		review_sent(forward, now_ms);
	}
}

void overdue_start(struct forward *forward, struct loop *loop)
{
	forward->overdue = (struct overdue){.loop = loop,
					    .sweeper.sweep = review,
					    .began_ms = loop->now_ms,
					    .sent_ms = loop->now_ms};
	list_init(&forward->overdue.sweeper.link);
	if (forward->ticket && forward->transport == &transport_http)
		loop_add_sweeper(loop, &forward->overdue.sweeper);
}

void overdue_stop(struct forward *forward)
{
	list_remove(&forward->overdue.sweeper.link);
	if (forward->overdue.is_listed)
		forward->ticket->pause->overdue_count--;
	forward->overdue.is_listed = false;
}
