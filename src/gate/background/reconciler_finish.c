/*
 * `finish`: a trial that has proved its write absent sends it, or ends the finishing.
 *
 * Nothing is queued, so no write is sent on the strength of an earlier trial's probe. The end is
 * stored with the trial's own result, so a write that the last probe finds is still finished.
 */
#include "gate/background/reconciler_internal.h"

#include "gate/approval/question.h"
#include "gate/background/probe_resolution.h"
#include "gate/peers_status.h"
#include "gate/project/project.h"

/* A reload during the probe counts. */
static const struct action *loaded_action(const struct trial *trial)
{
	return operation_action(trial->lane->generation->settings, &trial->found.operation);
}

void trial_finish(struct trial *trial)
{
	const struct store_operation *write = &trial->found.operation;
	struct background *background = trial->background;

	trial->finish_by_ms = finish_deadline_ms(loaded_action(trial), write) -
			      steps_lost_since(&background->steps, write->sent_ms);
	if (trial->resolution) { /* it stores only a verdict, so leave the send to another trial */
		trial->why = "the probe found nothing, and the gateway is finishing this write";
		if (!trial->resolution->is_dry_run)
			(void)background_wish(background->gate, &trial->id, WISH_PROBE);
	}
	if (trial->resolution || background->is_draining || trial->throttled_ms ||
	    !peers_cache_is_valid(background->gate))
		trial_postpone(trial, trial_hand_over_ms(trial));
	else
		trial_resend(trial);
}

/* As for the dispatcher, an approval lapses with its rule or its approver's API key. */
static const char *check_approval(const struct trial *trial)
{
	const struct store_command *found = &trial->found;
	struct store_approval unused;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = BACKGROUND_MEMORY};
	int judged;

	if (!found->approval.needed)
		return NULL;
	judged = question_judge(trial->lane->generation->settings, trial->background->gate->callers,
				&found->operation, &found->find.request, &found->approval, &mem,
				&unused);
	return judged == QUESTION_STANDS ? NULL : "its approval is no longer valid";
}

static const char *find_obstacle(struct trial *trial)
{
	const struct store_operation *write = &trial->found.operation;
	int64_t now_ms = background_wall_ms(trial->background) +
			 steps_lost_since(&trial->background->steps, write->sent_ms);
	const char *why = finish_obstacle(loaded_action(trial), write, now_ms);
	struct str unused;

	if (!why && trial->policy.action)
		why = plan_question(&trial->policy, write, &unused);
	if (!why && trial->ask.status == 401)
		why = "the upstream rejected the probe's credential (401)";
	if (!why && trial->ask.has_untested_value)
		why = arena_printf(&trial->ask_mem, "`%.*s` is untested", STR_ARG(trial->ask.field))
			      .at;
	return why ? why : check_approval(trial);
}

const char *trial_find_stop(struct trial *trial)
{
	if (!trial->stop && record_is_finishing(&trial->found.operation))
		trial->stop = find_obstacle(trial);
	return trial->stop;
}

bool trial_begin_finishing(struct trial *trial)
{
	if (!record_is_finishing(&trial->found.operation) || !trial_find_stop(trial) ||
	    !peers_status(trial->background->gate).is_outdated)
		return true;
	trial->stop = NULL; /* the gateway with the newer file decides */
	trial->is_yielding = true;
	trial_postpone(trial, trial_hand_over_ms(trial));
	return false;
}

void trial_add_stop(struct trial *trial, struct store_command *command)
{
	const struct action *action = loaded_action(trial);
	struct store_attempt *attempt = &command->attempt;
	struct str note;

	if (trial->is_yielding)
		return;
	command->finish.for_ms = action ? action->finish_ms : 0;
	command->finish.stop = trial_find_stop(trial);
	if (!command->finish.stop)
		return;
	attempt->note.len -= str_ends_with(attempt->note, STR("."));
	note = arena_printf(command->mem, "%.*s%sthe gateway will not send it, because %s",
			    STR_ARG(attempt->note), attempt->note.len ? "; " : "",
			    command->finish.stop);
	if (note.at)
		attempt->note = note;
	if (!attempt->outcome)
		attempt->outcome = OUTCOME_UNKNOWN;
}
