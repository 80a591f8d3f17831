/*
 * The write has been sent, so its response cannot be refused. A pause does not count against the
 * call's timeout. It is also bounded: an upstream that gave up would leave the outcome unknown,
 * which is worse than exceeding the budget.
 *
 * A transport cannot suspend its total timeout, so the first pause takes it over. Each pause then
 * moves the deadline by its own length.
 */
#include "gate/upstream/backpressure.h"

#include "base/memory.h"
#include "gate/upstream/transport.h"

enum { RETRY_MS = 20, PAUSE_MAX_MS = 10 * 1000, ALLOCATION_WAIT_MAX_MS = 60 * 1000 };

static int64_t paused_ms(const struct backpressure *backpressure)
{
	return backpressure->since_ms ? backpressure->loop->now_ms - backpressure->since_ms : 0;
}

static void retry(struct loop_timer *timer)
{
	struct forward *forward = list_entry(timer, struct forward, backpressure.retry);
	int64_t left_ms;

	if (paused_ms(&forward->backpressure) > ALLOCATION_WAIT_MAX_MS) {
		forward_abandon(forward);
		return;
	}
	left_ms = forward->transport->be_patient(forward);
	if (left_ms)
		forward->backpressure.deadline_ms = forward->backpressure.since_ms + left_ms;
	forward_resume(forward);
}

static void time_out(struct loop_timer *timer)
{
	if (!loop_timer_extend(list_entry(timer, struct backpressure, deadline)->loop, timer))
		forward_time_out(list_entry(timer, struct forward, backpressure.deadline));
}

static void end_pause(struct backpressure *backpressure)
{
	if (backpressure->since_ms && backpressure->deadline_ms) {
		int64_t left_ms = backpressure->deadline_ms - backpressure->since_ms;

		backpressure->deadline_ms += paused_ms(backpressure);
		loop_timer_start(backpressure->loop, &backpressure->deadline,
				 left_ms > 0 ? left_ms : 0);
	}
	backpressure->since_ms = 0;
}

void backpressure_drop_deadline(struct backpressure *backpressure)
{
	loop_timer_cancel(&backpressure->deadline);
	backpressure->deadline_ms = 0;
}

void backpressure_init(struct backpressure *backpressure, struct loop *loop)
{
	*backpressure = (struct backpressure){.loop = loop};
	loop_timer_init(&backpressure->retry, retry);
	loop_timer_init(&backpressure->deadline, time_out);
}

static bool grow(struct forward *forward, size_t len)
{
	struct buf *body = &forward->answer_body;
	size_t bytes = MEMORY_RESPONSE_COPIES * buf_growth(body, len), whole = body->max;

	if (forward->declared_length >= (int64_t)(body->len + len) &&
	    (uint64_t)forward->declared_length < whole)
		whole = (size_t)forward->declared_length;
	if (!forward->transport->resume || paused_ms(&forward->backpressure) >= PAUSE_MAX_MS)
		memory_add(forward->mem, bytes);
	else if (!memory_reserve_response(forward->mem, bytes,
					  MEMORY_RESPONSE_COPIES *
						  buf_growth(body, whole - body->len)))
		return false;
	if (buf_reserve(body, len))
		return true;
	body->is_spoiled = false; /* malloc failed, and may succeed later */
	memory_return(forward->mem, bytes);
	return false;
}

bool backpressure_make_room(struct forward *forward, size_t len)
{
	struct backpressure *backpressure = &forward->backpressure;

	if (!buf_growth(&forward->answer_body, len) || grow(forward, len)) {
		end_pause(backpressure);
		return true;
	}
	loop_timer_cancel(&backpressure->deadline);
	if (forward->transport->resume)
		loop_timer_start(backpressure->loop, &backpressure->retry,
				 backpressure->since_ms ? RETRY_MS : 0);
	if (!backpressure->since_ms)
		backpressure->since_ms = backpressure->loop->now_ms;
	return false;
}
