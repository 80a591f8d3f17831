/*
 * A client with a queue of jobs, each of which writes its own item. It puts a failed job back and
 * takes the next, so an outage meets many writes. It waits as long as it is told to.
 */
#include "contract.h"

#include <sys/param.h>

enum { BACKOFF_MS = 400, DOUBLINGS_MAX = 5, CALM_TRIES_MAX = 6 };
enum { HUNG_WRITE_S = 125 }; /* for which the gateway awaits a late response after a hang */

static const char unattended[] = "26. After an outage, a job with a means of recovery finishes";

static struct queue {
	struct queued_job {
		int64_t due;
		int tries, calm_tries; /* in all, and since the outage */
		bool is_done;
	} jobs[QUEUE_MAX], *current;
	int length, pauses;
	int64_t resumes;
} queues[CLIENTS_MAX];

static void take(struct queue *queue, struct queued_job *job, struct submission *next)
{
	queue->current = job;
	next->content[IN_ITEM] = 1 + next->client->index * QUEUE_MAX + (int)(job - queue->jobs);
	next->key = next->key ? next->content[IN_ITEM] : 0;
}

void queue_open(struct submission *next)
{
	struct queue *queue = &queues[next->client->index];

	*queue = (struct queue){.length = MIN(next->client->line->option[QUEUE], QUEUE_MAX)};
	take(queue, queue->jobs, next);
}

static int64_t next_try(const struct submission *refused, int tries)
{
	return now() + MAX((int64_t)refused->retry_after_s * SECOND,
			   (BACKOFF_MS * MS) << MIN(tries, DOUBLINGS_MAX));
}

/* An operator helps only if the action could not recover by itself when the outage began. */
static void call_operator(const struct submission *refused)
{
	const struct endpoint *route = &refused->action->route;

	if (route->deduplicates)
		return;
	if (!route->has_probe)
		command_start(refused, RESOLVE, WITH_RESPONSE);
	else if (contract.file & NO_PROBE)
		file_edit(NO_PROBE);
	else if (world.script->lines->option[FILE_FLAGS] & NO_PROBE)
		command_start(refused, RESOLVE, BY_PROBE);
}

static void put_back(struct queue *queue, const struct submission *refused)
{
	struct queued_job *job = queue->current;

	if (is_paused(refused))
		queue->resumes = next_try(refused, queue->pauses++);
	else
		job->due = next_try(refused, job->tries++);
	if (now() < contract.outage_until +
			    (contract.file & DEFAULT_TIMEOUT ? (int64_t)HUNG_WRITE_S * SECOND : 0))
		return;
	if (++job->calm_tries > CALM_TRIES_MAX)
		violate(unattended, text_of("#%d is still refused", refused->number));
	if (has_problem(refused, "outcome-unknown"))
		call_operator(refused);
}

int64_t queue_advance(const struct submission *latest, struct submission *next)
{
	struct queue *queue = &queues[next->client->index];
	struct queued_job *earliest = NULL;

	if (latest->result || has_problem(latest, "business-key-missing"))
		queue->current->is_done = true;
	else
		put_back(queue, latest);
	if (is_paused(latest) && queue->pauses == 1 && queue->jobs->is_done) {
		count("pause: meets a job that is delivered twice");
		take(queue, queue->jobs, next);
		return 0;
	}
	for (struct queued_job *job = queue->jobs; job < queue->jobs + queue->length; job++) {
		if (!job->is_done && (!earliest || job->due < earliest->due))
			earliest = job;
	}
	if (!earliest)
		return -1;
	take(queue, earliest, next);
	return MAX(MAX(earliest->due, queue->resumes) - now(), 0);
}
