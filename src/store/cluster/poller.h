/* A thread that runs one blocking function periodically, and whenever jobs arrive. */
#ifndef STORE_CLUSTER_POLLER_H
#define STORE_CLUSTER_POLLER_H

#include "store/store.h"

#include <pthread.h>

/* A request from an event loop. Its response is `command`, delivered like one from the store. */
struct poller_job {
	struct list link;
	struct store_command *command;
};

struct poller {
	/* Set by the owner. Returns the milliseconds until its next call. */
	int (*poll)(struct poller *poller);
	const char *name;

	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	struct list jobs;
	bool is_started, is_stopping;
};

[[nodiscard]] int poller_start(struct poller *poller); /* 0, FAIL_MEMORY */
/* Safe if it never started. Unfinished jobs are dropped. */
void poller_stop(struct poller *poller);

void poller_submit(struct poller *poller, struct poller_job *job);
/* From poll(), which must take every job: the oldest one, or NULL. */
struct poller_job *poller_take(struct poller *poller);
void poller_finish(struct poller_job *job);

#endif
