/* Applies the repeat rule to another account's operation that keys/origin.c has found. */
#include "store/logic/version_1/task_list.h"

/* An unknown write stays lost if a probe or an operator completes it. A job's client has a 202. */
static bool is_lost(const struct store_one_user *user, const struct store_operation *other)
{
	for (size_t i = 0; i < user->lost_count; i++) {
		if (operation_id_equal(&user->lost[i], &other->id))
			return true;
	}
	if (other->job.accepted_ms || record_awaits_retry(other))
		return false;
	/* Or the dispatcher could send it after its retry, once the old token works again. */
	if (other->state == STATE_QUEUED && other->answer.status == 401)
		return true;
	return operation_is_open(other->state) ? other->was_uncertain : other->decided_by.len > 0;
}

static int apply_rule(struct ledger *ledger, struct store_command *claim,
		      const struct store_operation *other)
{
	struct store_one_user *user = &claim->claim.one_user;
	int is_shared = ledger_share_key(ledger, claim, other);
	const struct repeat_facts it = {
		.is_unsent = record_awaits_retry(other),
		.request.is_observed = user->observes,
		.key.matches =
			claim_may_duplicate(claim, other, lapse_now(&ledger->lapse, ledger->env)),
		.key.is_shared = is_shared > 0,
		.key.is_same_caller = claim_changes_credential(claim, other),
		.key.is_same_user = user->decision != NULL,
		.key.is_lost = is_lost(user, other),
	};
	const struct repeat_decision decision = repeat_decide(&it);

	if (is_shared < 0 || !it.key.matches)
		return failure_of(is_shared);
	if (user->decision && decision.reason == REASON_SAME_USER && !user->decision->withheld) {
		*user->decision = decision;
		user->other = other->id;
	}
	return decision.verdict == REPEAT_RUN ? 0 : STORE_CREDENTIAL_CHANGED;
}

int version_1_judge_origin(struct ledger *ledger, struct store_command *claim,
			   struct store_operation *other, int64_t op)
{
	const struct store_task *task = claim->claim.repeat.task;
	int r = apply_rule(ledger, claim, other);

	if (r == STORE_CREDENTIAL_CHANGED &&
	    (task_passes_key(ledger, claim, other) > 0 ||
	     (task && task_names_other_user(ledger, task->user, op) > 0)))
		r = 0;
	return r;
}
