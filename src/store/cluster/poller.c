/* A periodic thread with a job queue (see poller.h). */
#include "store/cluster/poller.h"

#include "base/env.h"
#include "base/err.h"

#include <stdatomic.h>
#include <time.h>

/* False: stop. */
static bool pause_for(struct poller *poller, int ms)
{
	const struct timespec until = time_in_us(CLOCK_MONOTONIC, INT64_C(1000) * ms);
	bool is_stopping;

	pthread_mutex_lock(&poller->lock);
	while (!poller->is_stopping && list_is_empty(&poller->jobs))
		if (pthread_cond_timedwait(&poller->wake, &poller->lock, &until) != 0)
			break;
	is_stopping = poller->is_stopping;
	pthread_mutex_unlock(&poller->lock);
	return !is_stopping;
}

static void *run(void *argument)
{
	struct poller *poller = argument;

	pthread_setname_np(pthread_self(), poller->name);
	for (int ms = 0; pause_for(poller, ms);)
		ms = poller->poll(poller);
	return NULL;
}

int poller_start(struct poller *poller)
{
	list_init(&poller->jobs);
	pthread_mutex_init(&poller->lock, NULL);
	cond_init_monotonic(&poller->wake);
	poller->is_started = pthread_create(&poller->thread, NULL, run, poller) == 0;
	return poller->is_started ? 0 : fail(FAIL_MEMORY);
}

void poller_stop(struct poller *poller)
{
	if (!poller->is_started)
		return;
	pthread_mutex_lock(&poller->lock);
	poller->is_stopping = true;
	pthread_cond_signal(&poller->wake);
	pthread_mutex_unlock(&poller->lock);
	pthread_join(poller->thread, NULL);
	pthread_cond_destroy(&poller->wake);
	pthread_mutex_destroy(&poller->lock);
	poller->is_started = false;
}

void poller_submit(struct poller *poller, struct poller_job *job)
{
	list_init(&job->link);
	pthread_mutex_lock(&poller->lock);
	list_append(&poller->jobs, &job->link);
	pthread_cond_signal(&poller->wake);
	pthread_mutex_unlock(&poller->lock);
}

struct poller_job *poller_take(struct poller *poller)
{
	struct poller_job *job = NULL;

	pthread_mutex_lock(&poller->lock);
	if (!list_is_empty(&poller->jobs)) {
		job = list_entry(poller->jobs.next, struct poller_job, link);
		list_remove(&job->link);
	}
	pthread_mutex_unlock(&poller->lock);
	return job;
}

void poller_finish(struct poller_job *job)
{
	struct store_command *command = job->command;
	struct store_inbox *home = command->home;
	struct store_command *newest = atomic_load(&home->answered);

	do
		command->next = newest;
	while (!atomic_compare_exchange_weak(&home->answered, &newest, command));
	home->wake(home);
}
