/*
 * Sending again what is unknown, where the service makes one effect of both, or under `finish`
 * directly after its probe has proved it absent (see reconciler.c).
 *
 * The operation is moved to running first, under an epoch that is ours alone; whether it still has
 * its lock the store says in the same move. Then it is an errand like the dispatcher's.
 */
#include "gate/background/reconciler_internal.h"

#include "base/err.h"

static void resent(struct errand *errand)
{
	struct trial *trial = errand->owner;
	struct str reason = errand->reason.len ? errand->reason : STR("the upstream responded");
	struct store_attempt note = {
		.at_ms = background_wall_ms(trial->background),
		.outcome = errand->outcome,
		.delivered = -1,
		.by = ACTOR_RECONCILER,
		.note = arena_printf(&trial->ask_mem, "%s: %.*s",
				     errand->outcome == OUTCOME_NOT_SENT ? "not executed"
									 : "sent again",
				     STR_ARG(reason)),
	};

	trial->outcome = errand->is_settled ? errand->outcome : 0;
	trial->why = errand->outcome == OUTCOME_NOT_SENT ? "its resend did not execute"
							 : "it was sent again";
	if (errand->is_settled)
		store_note(trial->background->gate->store, &trial->id, &note);
	trial_end(trial);
}

static void prepare_errand(struct trial *trial, uint32_t epoch, uint64_t fence)
{
	trial->errand = (struct errand){
		.lane = trial->lane,
		.generation = trial->generation,
		.policy = trial->policy,
		.operation = &trial->found.operation,
		.request = &trial->found.find.request,
		.epoch = epoch,
		.attempt_number = 0,
		.fence = fence ? fence : trial->found.view.fence,
		.is_resend = true,
		.is_wished = trial->is_wished,
		.finish_by_ms = trial->finish_by_ms,
		.owner = trial,
		.ended = resent,
	};
}

/*
 * The store has lost sight of the move to running. Where it was made it is ours alone, under an
 * epoch that nobody who picks it up later can have (see claim_epoch()). It is not sent; it becomes
 * unknown again.
 */
static void look_after_doubt(struct trial *trial);

static void looked(struct store_command *command)
{
	struct trial *trial = command->owner;
	uint32_t ours = trial->errand.epoch;
	bool is_ours = command->result == 0 && command->operation.state == STATE_RUNNING &&
		       command->operation.epoch == ours;

	arena_fini(&trial->move_mem);
	if (command->result < 0) {
		look_after_doubt(trial);
	} else if (is_ours) {
		errand_lose(&trial->errand, background_wall_ms(trial->background) + PLAN_RESEND_MS,
			    "the store could not confirm the retry, so it was not sent");
	} else {
		trial->outcome = 0;
		trial_end(trial);
	}
}

static void look_now(struct loop_timer *timer)
{
	struct trial *trial = list_entry(timer, struct trial, pause);

	arena_init(&trial->move_mem, BACKGROUND_MEMORY);
	trial->move = gate_find_command(trial->id, &trial->move_mem, looked, trial);
	trial_submit(trial);
}

static void look_after_doubt(struct trial *trial)
{
	trial->pause_ms = gate_next_pause_ms(trial->pause_ms);
	loop_timer_init(&trial->pause, look_now);
	loop_timer_start(&trial->background->station.loop, &trial->pause, trial->pause_ms);
}

/* A line of the history: what was done, and where it was asked in vain before, what that told. */
static const char *after_asking(struct trial *trial, const char *deed)
{
	struct str text = STR("");

	if (trial->ask.why)
		text = arena_printf(&trial->ask_mem, "%s after an inconclusive probe: %s", deed,
				    trial->ask.why);
	return text.len ? text.at : deed;
}

static void may_resend(struct store_command *command)
{
	struct trial *trial = command->owner;
	uint32_t before = trial->found.operation.epoch, epoch = command->operation.epoch;

	arena_fini(&trial->move_mem);
	switch (command->result) {
	case 0:
		trial->found.operation.permit = command->operation.permit;
		prepare_errand(trial, epoch, trial->move.fence);
		if (trial->finish_by_ms) /* so that it counts as forwarded only if it was */
			trial->errand.attempt_number = command->operation.attempts;
		if (!trial->finish_by_ms && !trial_may_still_resend(trial)) {
			errand_lose(&trial->errand,
				    background_wall_ms(trial->background) + PLAN_RESEND_MS,
				    "the upstream may have forgotten the key, so it was not sent");
			return;
		}
		metrics_add(&trial->background->metrics.resent, 1);
		errand_start(&trial->errand);
		return;
	case FAIL_UNCERTAIN:
		prepare_errand(trial, epoch > before ? epoch : before + 1, 0);
		look_after_doubt(trial);
		return;
	case STORE_HELD:
		trial->outcome = 0;
		trial_postpone(trial, background_wall_ms(trial->background) + BACKGROUND_LOOK_MS);
		return;
	case STORE_LOCKED: /* its lock was taken from it, and is another's now */
		trial_postpone_in_vain(
			trial, after_asking(trial, "not sent again (it has lost its lock)"));
		return;
	case STORE_LOST:
		if (!trial->finish_by_ms) /* somebody else decided */
			break;
		/* After `op cancel` it is still unknown, and needs its next probe. */
		trial_postpone_in_vain(trial,
				       "not sent again (its finishing ended during the probe)");
		return;
	default: /* nothing was changed */
		if (command->result < 0)
			lane_rest(trial->lane);
		break;
	}
	trial->outcome = 0;
	trial_end(trial);
}

void trial_resend(struct trial *trial)
{
	struct store_command *command;

	trial->outcome = OUTCOME_RUNNING;
	if (trial->finish_by_ms)
		trial->why = "the probe found nothing, so the gateway sends it again (finish)";
	else
		trial->why = after_asking(
			trial, policy_has_downstream_key(&trial->policy)
				       ? "sent again under its downstream key"
				       : "sent again (the action is naturally idempotent)");
	command = trial_command(trial, STORE_MOVE, may_resend);
	command->move.event = EVENT_RESENT;
	command->attempt.sends = true;
	command->finish.resends = trial->finish_by_ms != 0;
	trial_submit(trial);
}
