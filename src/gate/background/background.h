/*
 * What the gate does by itself: the dispatcher and the reconciler, on a loop of their own.
 *
 *   dispatcher   sends what is queued and its own to send: outbox actions, operations whose turn
 *                for a lock has come, what could not be sent the last time
 *   reconciler   finds out about what is unknown: by its probe, or by sending again where the
 *                service knows the operation by its downstream key
 *
 * Both take what is due from the store, which alone remembers what there is to do: nothing here
 * outlives the process, and nothing is lost with it. Bounded: outbox.concurrency sendings and
 * BACKGROUND_ASKS_MAX questions an upstream at once, one for each operation.
 */
#ifndef GATE_BACKGROUND_H
#define GATE_BACKGROUND_H

#include "gate/gate.h"

enum {
	BACKGROUND_ASKS_MAX = 8,      /* questions to one upstream at once */
	BACKGROUND_WISHES_MAX = 1024, /* operations that somebody wants to know about now */
};

/* Something may have become due (store_command.makes_due). Any thread. */
void background_poke(struct gate *gate);

/*
 * A background gateway starts dormant, because a command that only reads may have started it. It
 * then probes and polls, but leaves alone each write that it could send. Waking also pokes, and is
 * for good. Any thread.
 */
bool background_is_dormant(const struct gate *gate);
void background_wake(struct gate *gate);

/* Strongest first. */
enum wish_kind {
	WISH_SLOW,  /* its sender outwaits the default timeout, so a resend gets a longer one */
	WISH_RETRY, /* of a client that waits */
	WISH_PROBE, /* one probe, after which nothing is resent */
	WISH_DUE,   /* the reconciler's own */
};

/*
 * Find out about this unknown operation now: somebody waits in the waiting room, and is called
 * once this try has ended, whatever came of it. Any thread. False: there are too many; nobody
 * will be called for it.
 */
bool background_wish(struct gate *gate, const struct operation_id *id, enum wish_kind kind);

/*
 * Its life, all from the control thread and as a worker's (gate.h). Open: 0, or a failure, after
 * which it is to be closed all the same; from then on it may be poked. Start: the thread. Reload:
 * not while the last one is under way. Drain: take nothing new, finish what runs, then set
 * gate->is_background_drained. Close: after the store has been closed.
 */
int background_open(struct gate *gate);
int background_start(struct gate *gate);
void background_reload(struct gate *gate, struct settings_hold *hold);
bool background_is_reloading(struct gate *gate);
void background_drain(struct gate *gate);
bool background_has_requests(const struct gate *gate); /* any thread */
void background_give_up(struct gate *gate);
void background_stop(struct gate *gate);
void background_close(struct gate *gate);

/* Control thread: adds, replaces or, with NULL, removes a project's settings. False: no memory. */
bool background_set_project(struct gate *gate, uint64_t project, struct settings_hold *hold);

/* What it counts; NULL: there is none. Any thread. */
const struct metrics *background_metrics(const struct gate *gate);

#endif
