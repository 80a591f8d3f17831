/*
 * Look-up: is what the command asks for there already, by whoever's doing?
 *
 * The service is asked before anything is sent. What is found is the answer, and the operation is
 * complete without a sending; what is certainly not there is made. In doubt nothing is sent, and
 * the same token may try again: a second effect is worse than a late one.
 */
#include "gate/flow/request.h"

#include "core/rules/template.h"

#include <stdio.h>

enum {
	LOOKUP_FIXED_MEMORY = 64 * 1024,
	LOOKUP_MEMORY = LOOKUP_FIXED_MEMORY + 32 * ASK_ANSWER_MAX, /* the most json/ ever takes */
};

static void request_on_asked(struct ask *ask)
{
	flow_wake(ask->owner);
}

static enum step in_doubt(struct request *request, const char *why)
{
	snprintf(request->detail, sizeof(request->detail),
		 "The lookup could not determine whether the resource exists: %s", why);
	request->event = EVENT_NOT_SENT;
	return STEP_SETTLE;
}

enum step step_lookup_start(struct request *request)
{
	const struct buf *lines = request_lines(request);
	struct str target;

	arena_init(&request->ask_mem, LOOKUP_MEMORY);
	memory_track(&request->worker->gate->memory, &request->ask_mem, request->share);
	request->ask = arena_zalloc(&request->ask_mem, sizeof(*request->ask));
	if (!request->ask || lines->is_spoiled ||
	    template_finish(request->lookup, &request->result.id, &request->ask_mem, &target) != 0)
		return in_doubt(request, "out of memory.");
	*request->ask = (struct ask){
		.inquiry = &request->policy.action->lookup,
		.policy = &request->policy,
		.target = target,
		.request = {.target = request->input.target,
			    .headers = buf_str(lines),
			    .body = request->input.body,
			    .freed = request->command.claim.request.freed},
		.token = request->token,
		.mem = &request->ask_mem,
		.account = request->share,
		.owner = request,
		.done = request_on_asked,
	};
	ask_start(request->generation, request->ask);
	return FLOW_WAITS;
}

static enum step found(struct request *request)
{
	const struct ask *ask = request->ask;

	if (ask->has_other_amount) {
		request->event = EVENT_REFUSED;
		request->ending = ENDS_GIVEN_UP;
		request->given_up = str_from(ask->why);
		return STEP_SETTLE;
	}
	request->ending = ENDS_FOUND;
	request->event = EVENT_SUCCEEDED;
	request->result.status = ask->answer.status;
	return STEP_SETTLE;
}

enum step step_lookup_finish(struct request *request)
{
	switch (request->ask->verdict) {
	case INQUIRY_FOUND:
		return found(request);
	case INQUIRY_ABSENT:
		return STEP_SEND;
	default:
		return in_doubt(request, request->ask->why);
	}
}
