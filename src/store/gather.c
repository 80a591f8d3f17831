/*
 * Keeps a group of busy writers in one transaction.
 *
 * The writers that a commit releases soon return, with an outcome or their next claim. If the next
 * batch committed at once, they would miss it, and two groups would take turns at twice the number
 * of commits. So it waits for them, but no longer than the last transaction took.
 */
#include "store/committer_internal.h"

#include <sys/param.h>

enum {
	GATHER_MIN = 16,  /* with fewer writers, a batch commits at once */
	GATHER_MAX = 128, /* a larger batch saves little more */
	GATHER_PART = 16, /* writers that are worth waking the thread for */
	GATHER_WAIT_MAX_US = 4000,
};

static bool is_writer(const struct store_command *command)
{
	return command->kind == STORE_CLAIM || command->kind == STORE_SETTLE;
}

void gather_plan(struct store *store, const struct chain *changes, int64_t started_us)
{
	int64_t now_us = env_monotonic_us(store->env);
	size_t writers = 0;

	for (const struct store_command *command = changes->first; command; command = command->next)
		writers += is_writer(command);
	pthread_mutex_lock(&store->lock);
	writers += store->queue.count;
	pthread_mutex_unlock(&store->lock);
	store->gather_count = writers < GATHER_MIN ? 0 : MIN(writers, GATHER_MAX);
	store->gather_until_us = now_us + MIN(now_us - started_us, GATHER_WAIT_MAX_US);
}

void gather_wait(struct store *store, size_t missing)
{
	store->wake_count = store->engine->kind->flush ? MIN(missing, GATHER_PART) : missing;
	if (store->queue.count < store->wake_count) {
		int64_t left_us = store->gather_until_us - env_monotonic_us(store->env);

		if (left_us > 0)
			committer_wait(store, left_us);
	}
	store->wake_count = 0;
}

void gather_latecomers(struct store *store, size_t missing, struct chain *out_part)
{
	pthread_mutex_lock(&store->lock);
	if (!store->queue.count || is_writer(store->queue.first))
		gather_wait(store, missing);
	while (store->queue.count && is_writer(store->queue.first) &&
	       out_part->count < STORE_BATCH_MAX - GATHER_MAX)
		chain_append(out_part, chain_take(&store->queue));
	pthread_mutex_unlock(&store->lock);
}
