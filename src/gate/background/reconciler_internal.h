/*
 * What the files of the reconciler share: one trial, from the look at an operation to its end.
 *
 *   reconciler_wishes.c   which operations are tried, and when there is room for it
 *   reconciler.c          a trial: look, ask, decide
 *   reconciler_finish.c   `finish`: sending what is absent, or ending that
 *   reconciler_job.c      polling an asynchronous job
 *   reconciler_keyed.c    a hit for a write without an action
 *   reconciler_resend.c   sending again
 */
#ifndef GATE_RECONCILER_INTERNAL_H
#define GATE_RECONCILER_INTERNAL_H

#include "gate/background/background_internal.h"
#include "gate/background/errand.h"

struct trial {
	struct list link; /* among the background's */
	struct background *background;
	struct operation_id id;
	bool is_wished;		 /* by a caller; else it was due */
	bool is_awaited;	 /* by a caller who came after it had begun */
	bool only_probes;	 /* see WISH_PROBE */
	bool is_slow;		 /* see WISH_SLOW */
	bool has_waiting_client; /* when its last step was chosen */
	int64_t throttled_ms;	 /* Unix time at which the Retry-After of a probe ends; or 0 */
	struct lane *lane;	 /* whose room it has; NULL: it has none yet */
	struct generation *generation;
	struct store_command found; /* the find; what it brought is read until the end */
	struct arena mem;	    /* of the find */
	struct policy policy;
	struct probe_resolution *resolution; /* of the operator who asked for it; or NULL */
	int64_t key_term;		     /* see late_probe_apply() */
	struct rule_inquiry poll;	     /* how a job poll is read */
	bool has_other_environment;	     /* see background_probing_generation() */
	bool is_hit_new;       /* the operation is to take a result that only the probe has named */
	bool is_hit_ambiguous; /* what the probe found may belong to another operation */
	struct ask ask;
	struct arena ask_mem;
	int64_t asked_ms;	   /* Unix time: when the question began */
	struct store_command move; /* or postpone, or the look after a doubt */
	struct arena move_mem;
	struct errand errand;
	const char *stop;     /* why the gateway stops sending it by itself; or NULL */
	int64_t finish_by_ms; /* of its resend under `finish`; or 0 */
	bool is_yielding;     /* it leaves that decision to another gateway */
	int lease_tries;
	struct loop_timer pause;
	int64_t pause_ms;

	/* for the history and the log */
	enum outcome outcome; /* 0: none was reached */
	const char *why;
};

/* Begin one whose first fields are filled, `generation` not among them: how does it stand? */
void trial_start(struct trial *trial);

/* It is over: it goes, whoever waits for it is called, and there is room for another. */
void trial_end(struct trial *trial);

/* Nothing was learned, as `why` says: later again. The trial ends when that is recorded. */
void trial_postpone_in_vain(struct trial *trial, const char *why);

/* Send it again, if the store says that it may be: the trial ends with that sending. */
void trial_resend(struct trial *trial);
/* The upstream can forget its key while the store records the resend. */
bool trial_may_still_resend(const struct trial *trial);

/* Each of these ends the trial once its result is recorded. */
void trial_probe(struct trial *trial);
void trial_finish(struct trial *trial);
void trial_postpone(struct trial *trial, int64_t next_ms);
void trial_judge_hit(struct trial *trial);
void trial_check_keyed_hit(struct trial *trial); /* before that, if it had no action */
void trial_follow_job(struct trial *trial);
void trial_found_job(struct trial *trial); /* act on the job's state in trial->ask */
void trial_await_job(struct trial *trial, const char *why); /* `why` the poll failed; or NULL */

/* These do nothing unless the write is being finished. */

/* Before the probe. False: the trial is left to another gateway, and ends by itself. */
bool trial_begin_finishing(struct trial *trial);
/* Sets and returns trial->stop. Once found, the reason stays, whatever is loaded next. */
const char *trial_find_stop(struct trial *trial);

/* Adds trial->stop, if there is a reason for it, to a postponement or a proof of absence. */
void trial_add_stop(struct trial *trial, struct store_command *command);

/* A due time at which the other gateways get the first turn. */
int64_t trial_hand_over_ms(struct trial *trial);
/* Postpones a scheduled operation of version 2 if another gateway has a newer file. */
bool trial_yield_to_newer_file(struct trial *trial);

/* The usual `done` of trial_command(). */
void trial_moved(struct store_command *command);

/* trial->move, about the operation as it was found; what is asked of it is the caller's to add. */
struct store_command *trial_command(struct trial *trial, enum store_kind kind, store_done done);
void trial_submit(struct trial *trial);

/* The parts of trial_submit() and trial_end() for trial->resolution. */
void trial_submit_resolution(struct trial *trial);
void trial_end_resolution(struct trial *trial);

/* A wish whose lane has no room waits there, by its id alone. */
void wish_wait_in(struct lane *lane, const struct store_operation *operation, struct wish wanted);

/* The account has had its turn, so its wishes go behind those of the others. */
void wishes_end_turn(struct lane *lane, struct str account);

static inline void call_waiters(struct background *background, const struct operation_id *id)
{
	waiting_call(&background->gate->waiting, id);
}

#endif
