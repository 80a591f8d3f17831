/*
 * An operator's trial: control thread -> background thread -> control thread.
 *
 * It follows the reconciler's rules, but stores only a verdict, and in a dry run nothing. It may
 * run beside another trial of the operation, because the store accepts one verdict per attempt.
 */
#include "gate/background/probe_resolution.h"

#include "base/err.h"
#include "gate/background/reconciler_internal.h"

#include <stdio.h>
#include <stdlib.h>

static void deliver(struct loop_post *post)
{
	struct probe_resolution *resolution = list_entry(post, struct probe_resolution, post);

	resolution->done(resolution);
}

static void finish(struct probe_resolution *resolution, const char *why)
{
	snprintf(resolution->reason, sizeof(resolution->reason), "%s", why);
	station_post(&resolution->gate->control, &resolution->post, deliver);
}

static void begin(struct loop_post *post)
{
	struct probe_resolution *resolution = list_entry(post, struct probe_resolution, post);
	struct background *background = resolution->gate->background;
	struct trial *trial = calloc(1, sizeof(*trial));

	if (!trial) {
		finish(resolution, "the gateway is out of memory");
		return;
	}
	trial->background = background;
	trial->id = resolution->id;
	trial->is_wished = true;
	trial->resolution = resolution;
	trial_start(trial);
}

bool probe_resolution_start(struct gate *gate, struct probe_resolution *resolution)
{
	if (!gate->background || atomic_load(&gate->is_draining))
		return false;
	resolution->gate = gate;
	resolution->state = STATE_UNKNOWN;
	station_post(&gate->background->station, &resolution->post, begin);
	return true;
}

void trial_submit_resolution(struct trial *trial)
{
	if (trial->move.kind != STORE_MOVE) {
		trial_moved(&trial->move);
		return;
	}
	trial->move.move.is_dry_run = trial->resolution->is_dry_run;
	gate_ask(&trial->background->station, &trial->move);
}

static const char *reason_of(const struct trial *trial)
{
	if (trial->found.result != 0 || trial->move.result != 0 ||
	    trial->found.operation.state != STATE_UNKNOWN || trial->background->is_draining)
		return "the operation has changed or the gateway is unavailable; check it with op "
		       "show";
	if (trial->why)
		return ask_with_error_line(&trial->ask, trial->why);
	if (!trial->policy.settings)
		return "its upstream or action is not declared; for a write of run or mcp, start "
		       "that command again with the same options";
	if (record_is_superseded(&trial->found.operation))
		return "an equal write succeeded after it, so check the upstream for a duplicate";
	if (trial->found.operation.has_hold && trial->policy.action &&
	    !trial->policy.action->probe.get.len)
		return "its action has no probe, and its client's retry is sent after `hold`";
	return trial->policy.action && trial->policy.action->probe.get.len
		       ? "the request was sent before the probe was declared, or lacks a value for "
			 "it"
		       : "its action has no probe; add one, and reload the configuration";
}

void trial_end_resolution(struct trial *trial)
{
	const struct store_command *move = &trial->move;

	if (move->kind == STORE_MOVE && move->result == 0)
		require(operation_move(STATE_UNKNOWN, move->move.event,
				       &trial->resolution->state) == 0);
	if (trial->resolution->is_dry_run)
		trial->outcome = 0; /* nothing is logged */
	finish(trial->resolution, reason_of(trial));
}
