/*
 * What the dispatcher and the reconciler share: the loop, and one lane for each upstream.
 *
 * A lane has room for outbox.concurrency sendings and BACKGROUND_ASKS_MAX tries to find out, and
 * for no more of both than it has connections: half of them are for tries, where that is less. It
 * looks into the store when somebody pokes, when one of its own has ended, when something is
 * due, and now and then. All of it is the background's own thread's.
 */
#ifndef GATE_BACKGROUND_INTERNAL_H
#define GATE_BACKGROUND_INTERNAL_H

#include "gate/background/background.h"
#include "gate/background/plan.h"
#include "gate/background/steps.h"
#include "gate/notify/triage.h"
#include "gate/probe/ask.h"

#define BACKGROUND_MEMORY                                                                          \
	((size_t)1 << 30) /* of one answer of the store: what it holds was bounded                 \
			     when it was let in, maybe by other settings */

enum {
	BACKGROUND_LOOK_MS = 10 * 1000, /* at the latest: the wall clock may have stepped */
	BACKGROUND_SOON_MS = 250,     /* at the earliest, for what is due and could not be taken */
	BACKGROUND_FAILED_MS = 1000,  /* after the store could not say what is due */
	BACKGROUND_WARNINGS_MAX = 16, /* of one generation, about what waits for a declaration */
	BACKGROUND_FINDS_MAX = 16,    /* wishes whose upstream is not known yet, at once */
	BACKGROUND_THROTTLES = 61,
	BACKGROUND_ASK_MEMORY = 64 * 1024 * 1024, /* to read one answer of ASK_ANSWER_MAX */
};

struct lane {
	struct list link; /* among the background's */
	struct background *background;
	struct str name; /* of the upstream, as operations store it */
	bool is_declared;
	struct generation *generation; /* the newest that declares it, or else the gateway's */
	size_t index;		       /* in that generation's settings */
	struct loop_timer timer;       /* the next look */
	int64_t yielded_ms;	/* when a call is due whose MCP client may be on another gateway */
	int64_t quiet_until_ms; /* monotonic: the store failed */

	/* the dispatcher's */
	unsigned sending;	/* errands */
	unsigned doubts;	/* of them, those of a take of which nobody knows */
	struct list dispatches; /* those `sending` */
	int64_t cursor;		/* see store_sharing */
	bool is_taking, takes_again;
	int64_t take_ms; /* Unix time: when the next one is due; 0: none is known */

	/* the reconciler's */
	unsigned trying;
	bool is_looking, looks_again;
	struct store_command due; /* while it is looking */
	struct arena due_mem;
	int64_t ask_ms;
	int64_t handed_over_ms; /* monotonic: until then, other gateways take what is due */
	struct list wishes;	/* that wait for room */
	unsigned backlog;	/* of those, how many have an account */
	struct throttle {
		uint64_t who; /* the account and action whose probe got a 429 */
		int64_t until_ms;
	} throttles[BACKGROUND_THROTTLES];
};

/* Ends questions to people whose time is over: lapser.c. */
struct lapser {
	struct background *background;
	struct loop_timer timer; /* the next look */
	bool is_asking, asks_again;
	struct store_command command;
	struct arena mem;
};

enum { NOTIFIER_MAX = 8 }; /* notices on their way at once */

/* Delivers notifications: notifier.c. */
struct notifier {
	struct background *background;
	struct loop_timer timer; /* the next look */
	bool is_looking, looks_again;
	bool has_failed; /* the store, or memory: not again at once */
	struct store_command command;
	struct arena mem;
	bool is_backlogged;   /* a chat message may be due, so list all that it could report */
	bool has_stored_hold; /* the notification of the current restore hold */
	const void *settings; /* of the last look; only compared */
	struct notify_pace pace;
	struct list envelopes;
	unsigned under_way;
};

/* Somebody wants to know about an operation. */
struct wish {
	struct list link;
	struct operation_id id;
	enum wish_kind kind;
	uint64_t account; /* while it waits in a lane */
};

struct adopter {
	struct store_command command;
	struct arena mem;
	char after[PATH_MAX]; /* the last name of the previous page; or empty */
	int64_t round_ms;     /* monotonic: when the first page was read */
	bool is_asking, has_seen_all;
};

struct background {
	struct gate *gate;
	struct station station;
	struct generation *generation; /* the newest of the gateway's own settings */
	struct generations generations;
	struct metrics metrics;
	struct list lanes;
	struct list tries;     /* of the reconciler: at most one an operation */
	struct list questions; /* that are under way: their ask.link */
	unsigned finds;	       /* of them, those that have no lane yet */
	unsigned commands;     /* looks into the store, under way */
	unsigned warnings;     /* that were written since the last reload */
	struct steps steps;    /* of the wall clock */
	int64_t started_ms;    /* Unix time at which that was first seen */
	struct adopter adopter;
	struct lapser lapser;
	struct notifier notifier;
	struct loop_timer health_timer; /* see health.c */
	struct list health_checks;
	bool is_listing; /* those that nobody would see to: stranded.c */
	struct store_command listing;
	struct arena listing_mem;
	bool has_loop, is_running;

	/* wishes, filled by any thread */
	pthread_mutex_t lock;
	struct list wishes;
	unsigned wish_count;
	struct loop_post wished;
	bool is_wished; /* posted, and not yet run */

	/* pokes, by any thread */
	struct loop_post poke;
	atomic_bool is_poked, is_dormant;

	/* what the control thread asks for */
	struct loop_post begin, reload, drain, give_up;
	struct settings_hold *next_hold;
	atomic_bool is_reloading;
	bool is_draining;
	struct loop_sweeper sweeper; /* says when it is drained */
};

/* The lane of an upstream; NULL: nothing is known of one called so. */
struct lane *lane_find(struct background *background, struct str name);

/* Gives the adopted names their lanes. False: none has changed. */
bool background_add_adopted(struct background *background);

/* adopter.c. Look: reviews the store, if that was requested. Consider: may adopt a write's name. */
void adopter_look(struct background *background);
void adopter_consider(struct background *background, const struct store_operation *write,
		      bool is_for_operator);

/* The newest generation of the project that made an operation; NULL while there is none. */
struct generation *background_generation_of(struct background *background, struct str upstream);

/*
 * Runs that share a file may have credentials for different accounts. So a probe's command gets the
 * environment of a waiting retry, or else that of the write. Returns a generation with it, `newest`
 * if the environment does not matter, and NULL if it is gone.
 */
struct generation *background_probing_generation(struct background *background,
						 struct generation *newest,
						 const struct store_operation *operation);

/* Look again when the next one is due. */
void lane_wait(struct lane *lane);

/* The store could not: leave it alone for a moment. */
void lane_rest(struct lane *lane);

static inline bool lane_rests(const struct lane *lane)
{
	return lane->background->station.loop.now_ms < lane->quiet_until_ms;
}

/* Something may have become due, in whatever lane. */
void background_look(struct background *background);

/* The wish for it in this list; or NULL. */
struct wish *wish_find(struct list *wishes, const struct operation_id *id);

/* Removes a wish from its lane, and frees it. */
void wish_free(struct lane *lane, struct wish *wish);

/* Take the next wish that has no lane; false: there is none. */
bool background_next_wish(struct background *background, struct wish *out);

static inline int64_t background_wall_ms(const struct background *background)
{
	return env_wall_ms(background->gate->env);
}

/* See whether the wall clock has stepped. */
void background_see_clock(struct background *background);

static inline uint32_t background_random(const struct background *background)
{
	uint32_t random;

	env_random(background->gate->env, &random, sizeof(random));
	return random;
}

/* Ask; to be ended by background_asked() first of all. A question changes nothing: a gate that is
 * about to stop breaks it off. */
void background_ask(struct background *background, struct generation *generation, struct ask *ask);
void background_asked(struct background *background, struct ask *ask);

/* Who waits for the operation at this gateway. A later kind counts before an earlier. */
enum waiter_kind { NO_WAITER, WAITER_FOR_RESULT, WAITER_FOR_RESEND };
enum waiter_kind background_waiter(struct background *background, const struct operation_id *id);

/* It waits for something that the configuration does not have (any more): say so, within bounds. */
void background_warn(struct background *background, const struct store_operation *operation,
		     const char *what);

/* Begin a line about an operation; the caller ends it. */
void background_line(struct log_line *line, const struct background *background, const char *event,
		     const struct store_operation *operation);

/* Say which operations no lane will ever see to, since their upstream is not declared. */
void stranded_look(struct background *background);

/* lapser.c: look for questions whose time is over. */
void lapser_init(struct lapser *lapser, struct background *background);
void lapser_look(struct lapser *lapser);

/* notifier.c: look for what is to be told; break off what is being told. */
void notifier_init(struct notifier *notifier, struct background *background);
void notifier_look(struct notifier *notifier);
void notifier_stop(struct notifier *notifier);
/* Sends one that is not stored. Its due_ms becomes 0, or the time at which to call again. */
void notifier_send(struct notifier *notifier, struct store_notice *notice);

/* health.c: tests paused upstreams, and announces their pauses. */
void health_init(struct background *background);
void health_look(struct background *background);
void health_stop(struct background *background);

/* How many connections a declared lane has; how many tries to find out at once it may have. Each at
 * least one. */
size_t lane_connections(const struct lane *lane);
size_t lane_asks_max(const struct lane *lane);

/* False while its MCP server is not attached: work that is due then stays in the store. */
bool lane_is_ready(const struct lane *lane);

/* dispatcher.c, reconciler_wishes.c */
void dispatcher_look(struct lane *lane);
void reconciler_look(struct lane *lane);
void reconciler_take_wishes(struct background *background);

#endif
