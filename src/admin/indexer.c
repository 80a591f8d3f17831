/*
 * Keeps the audit index (audit/search/index.h) up to date. A low-priority thread runs whenever the
 * log has a new segment. The log of an older version is indexed as well.
 */
#include "admin/admin.h"

#include "audit/search/index.h"
#include "audit/search/page.h"
#include "gate/peers/peers.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { CHECK_MS = 500, RETRY_MS = 60000, NICENESS = 10 };

struct indexer {
	struct gate *gate;
	char data[PATH_MAX];
	struct loop_timer timer;
	pthread_t thread;
	bool has_thread;
	atomic_bool is_done, must_stop;

	/* The thread's, while it runs. */
	uint64_t oldest, next; /* these segments have files */
	bool has_failed;
};

static void update(struct indexer *indexer, struct audit_index *index, uint64_t segments)
{
	struct index_drafts *drafts = store_index_drafts(indexer->gate->store);

	for (; indexer->next < segments && !indexer->must_stop; indexer->next++) {
		indexer->has_failed = audit_index_update(index, indexer->next, drafts) < 0;
		if (indexer->has_failed)
			break;
	}
	while (indexer->oldest < indexer->next && !indexer->must_stop &&
	       audit_index_update(index, indexer->oldest, NULL) == LOG_ABSENT)
		indexer->oldest++;
}

static void *run(void *argument)
{
	struct indexer *indexer = argument;
	struct audit_index *index = audit_index_open(indexer->data, indexer->gate->vault);
	struct audit_head head;

	pthread_setname_np(pthread_self(), "indexer");
	(void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICENESS);
	if (index && audit_head_read(indexer->data, NULL, 0, &head) == 0)
		update(indexer, index, head.size / INDEX_ENTRIES);
	audit_index_close(index);
	indexer->is_done = true;
	return NULL;
}

/* Returns the time until the next check. */
static int64_t start_if_due(struct indexer *indexer)
{
	struct store_stats stats;

	if (indexer->has_failed) {
		log_note(
			indexer->gate->log, LOG_WARNING, "audit_not_indexed", "why",
			"audit-index in the data directory cannot be written; searches are slower");
		indexer->has_failed = false;
		return RETRY_MS;
	}
	gate_store_stats(indexer->gate, &stats);
	indexer->is_done = false;
	if (stats.log_entries / INDEX_ENTRIES > indexer->next)
		indexer->has_thread = pthread_create(&indexer->thread, NULL, run, indexer) == 0;
	return CHECK_MS;
}

static void check(struct loop_timer *timer)
{
	struct indexer *indexer = list_entry(timer, struct indexer, timer);

	if (indexer->has_thread && indexer->is_done) {
		pthread_join(indexer->thread, NULL);
		indexer->has_thread = false;
	}
	if (!atomic_load(&indexer->gate->is_draining))
		loop_timer_start(&indexer->gate->control.loop, timer,
				 indexer->has_thread ? CHECK_MS : start_if_due(indexer));
}

struct indexer *indexer_new(struct gate *gate)
{
	struct indexer *indexer = calloc(1, sizeof(*indexer));

	if (!indexer)
		return NULL;
	indexer->gate = gate;
	snprintf(indexer->data, sizeof(indexer->data), "%s", gate_settings(gate)->data.at);
	loop_timer_init(&indexer->timer, check);
	loop_timer_start(&gate->control.loop, &indexer->timer, CHECK_MS);
	return indexer;
}

void indexer_free(struct indexer *indexer)
{
	if (!indexer)
		return;
	loop_timer_cancel(&indexer->timer);
	indexer->must_stop = true;
	if (indexer->has_thread)
		pthread_join(indexer->thread, NULL);
	free(indexer);
}
