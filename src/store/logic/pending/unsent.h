/*
 * Version 2 writes that did not execute, and what they may keep until they are sent again.
 *
 * A write that awaits its client's retry holds no budget, cap, lock or place in a queue. A
 * background write gets there by being *suspended*: after a 401 for its client's credential, or
 * when it is absent after its lock was released or the gateway has stopped (see unfinished.h). Its
 * client's retry or an operator resumes it.
 *
 * The client of an acknowledged write may never retry. After a 401, such a write is suspended but
 * stays the dispatcher's, with its budget, until another write has taken its lock.
 *
 * All functions need a transaction, and return 0 or a failure unless they say otherwise.
 */
#ifndef STORE_LOGIC_UNSENT_H
#define STORE_LOGIC_UNSENT_H

#include "store/logic/ledger.h"

/* After ledger_follow(), for the settlement or move `command`. */
[[nodiscard]] int unsent_follow(struct ledger *ledger, struct store_command *command,
				struct store_operation *record, struct ledger_rule *rule);

/*
 * The dispatcher is about to send a suspended write that has a lock. 1: it may take *out_lock.
 * 0: another write has passed it, so it now awaits its client's retry.
 */
[[nodiscard]] int unsent_has_turn(struct ledger *ledger, struct store_command *take,
				  struct store_operation *record, struct ledger_rule *rule,
				  struct ledger_lock *out_lock);

/* Whether a returned budget can be had again. Otherwise its refusal, with command->view. */
[[nodiscard]] int unsent_judge_budget(struct ledger *ledger, struct store_command *command,
				      const struct store_operation *record,
				      const struct ledger_rule *rule);

/*
 * An attempt of a queued write has begun, by the claim `retry` or else by the dispatcher. Takes a
 * returned budget, and ends a suspension.
 */
[[nodiscard]] int unsent_begin_attempt(struct ledger *ledger, const struct store_command *retry,
				       struct store_operation *record, struct ledger_rule *rule);

/* Hands a suspended write to the dispatcher, at the back of its lock's queue. */
[[nodiscard]] int unsent_resume(struct ledger *ledger, struct store_command *command,
				struct store_operation *record, struct ledger_rule *rule);

/* A move with `resumes`. STORE_LOST: the write is not suspended. Or a budget or cap refuses. */
[[nodiscard]] int unsent_resume_by_operator(struct ledger *ledger, struct store_command *move,
					    struct store_operation *record,
					    struct ledger_rule *rule);

#endif
