/*
 * A worker: one loop with its listener, its generations and its requests.
 */
#include "gate/caller/credential_check.h"
#include "gate/gate.h"
#include "gate/message/problem.h"
#include "gate/policy/policy.h"
#include "gate/server/routing.h"

#include "base/err.h"
#include "store/replay_cache.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	EXCHANGE_FIXED_MEMORY = 256 * 1024,
	CLOSE_AFTER_MS = 1000, /* from giving the calls up to closing their clients' connections */
};

static void refuse(struct service *service, const struct http_refusal *refusal, struct buf *headers,
		   struct buf *body)
{
	struct worker *worker = list_entry(service, struct worker, service);
	const struct problem_facts facts = problem_of_refusal(refusal);

	metrics_add(&worker->metrics.problems[facts.problem], 1);
	problem_headers(headers, &facts);
	problem_write(body, &facts);
}

static struct server_limits limits_of(const struct settings *settings, unsigned workers)
{
	/* What a check lets through is read a second time. */
	size_t readings = credential_check_is_in_force(settings) ? 2 : 1;
	struct server_limits limits = {
		.head = http_limits_default,
		.connections = gate_share(settings->limits.max_connections, workers),
		.exchange_memory = settings->limits.request_memory +
				   readings * policy_largest_response(settings) +
				   EXCHANGE_FIXED_MEMORY,
		.head_timeout_ms = settings->limits.head_timeout_ms,
		.idle_timeout_ms = settings->limits.idle_timeout_ms,
		.body_timeout_ms = settings->limits.body_timeout_ms,
		.has_accounts = settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL,
	};

	limits.head.head_bytes = settings->limits.max_head;
	return limits;
}

void worker_apply_limits(struct worker *worker)
{
	unsigned workers = worker->gate->worker_count;
	struct server_limits limits = limits_of(worker->generation->settings, workers);

	list_for_each_entry (const struct generation, generation, &worker->generations.list, link) {
		const struct server_limits own = limits_of(generation->settings, workers);

		if (generation->is_retired)
			continue;
		limits.head.head_bytes = MAX(limits.head.head_bytes, own.head.head_bytes);
		limits.connections = MAX(limits.connections, own.connections);
		limits.exchange_memory = MAX(limits.exchange_memory, own.exchange_memory);
		limits.head_timeout_ms = MAX(limits.head_timeout_ms, own.head_timeout_ms);
		limits.idle_timeout_ms = MAX(limits.idle_timeout_ms, own.idle_timeout_ms);
		limits.body_timeout_ms = MAX(limits.body_timeout_ms, own.body_timeout_ms);
	}
	worker->server.limits = limits;
}

static void report_if_drained(struct worker *worker)
{
	if (worker->is_draining && !worker->is_drained && worker->generations.requests == 0 &&
	    !worker->mcp_sessions && !worker->gate->proxy_arrivals &&
	    server_is_idle(&worker->server)) {
		worker->is_drained = true;
		atomic_fetch_add(&worker->gate->drained_workers, 1);
	}
}

static void copy_counters(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct worker *worker = list_entry(sweeper, struct worker, sweeper);
	const struct server_counters *counters = &worker->server.counters;
	struct metrics *metrics = &worker->metrics;

	metrics_set(&metrics->connections_open, counters->open);
	metrics_set(&metrics->connections_accepted, counters->accepted);
	metrics_set(&metrics->connections_refused, counters->refused_full);
	metrics_set(&metrics->messages_refused, counters->refused_messages);
	metrics_set(&metrics->timeouts, counters->timed_out);
	metrics_set(&metrics->requests_open, worker->generations.requests);
	report_if_drained(worker);
}

static void close_connections(struct loop_timer *timer)
{
	server_close(&list_entry(timer, struct worker, close)->server);
}

int worker_start(struct worker *worker, struct gate *gate, unsigned index,
		 struct sockaddr_storage *address, const char **why)
{
	struct settings_hold *hold = gate->hold;
	struct server_limits limits = limits_of(hold->settings, gate->worker_count);
	int r;

	worker->gate = gate;
	worker->checks = calloc(1, sizeof(*worker->checks)); /* without, each is asked about */
	worker->service = (struct service){.begin = routing_begin, .refuse = refuse};
	*why = "out of memory";
	r = station_init(&worker->station, gate);
	if (r != 0)
		return r;
	generations_init(&worker->generations, &worker->station.loop, gate->worker_count);
	loop_timer_init(&worker->close, close_connections);
	atomic_fetch_add(&hold->holders, 1);
	worker->generation = generation_new(&worker->generations, hold);
	if (!worker->generation)
		return fail(FAIL_MEMORY);
	if (gate->overrides.is_background)
		server_open(&worker->server, &worker->station.loop, &worker->service, &limits);
	else
		r = server_listen(&worker->server, &worker->station.loop, &worker->service, &limits,
				  hold->tls, address, index > 0, why);
	if (r != 0)
		return r;
	worker->sweeper.sweep = copy_counters;
	loop_add_sweeper(&worker->station.loop, &worker->sweeper);
	return loop_start(&worker->station.loop);
}

static void run_reload(struct loop_post *post)
{
	struct worker *worker = list_entry(post, struct worker, reload);
	struct generation *old = worker->generation;
	struct generation *next = generation_new(&worker->generations, worker->next_hold);
	atomic_bool *is_reloading = &worker->is_reloading;

	if (next) {
		worker->generation = next;
		worker->server.tls = next->hold->tls;
		generation_retire(old);
		worker_apply_limits(worker);
	}
	atomic_store(is_reloading, false);
}

void worker_reload(struct worker *worker, struct settings_hold *hold)
{
	require(!atomic_exchange(&worker->is_reloading, true));
	atomic_fetch_add(&hold->holders, 1);
	worker->next_hold = hold;
	station_post(&worker->station, &worker->reload, run_reload);
}

static void run_drain(struct loop_post *post)
{
	struct worker *worker = list_entry(post, struct worker, drain);

	worker->is_draining = true;
	server_drain(&worker->server);
	report_if_drained(worker);
}

void worker_drain(struct worker *worker)
{
	station_post(&worker->station, &worker->drain, run_drain);
}

static void run_give_up(struct loop_post *post)
{
	struct worker *worker = list_entry(post, struct worker, give_up);

	generations_give_up(&worker->generations);
	loop_timer_start(&worker->station.loop, &worker->close, CLOSE_AFTER_MS);
}

void worker_give_up(struct worker *worker)
{
	station_post(&worker->station, &worker->give_up, run_give_up);
}

void worker_free(struct worker *worker)
{
	free(worker->checks);
	replay_cache_free(worker->replays);
	worker->replays = NULL;
	worker->is_drained = true; /* the store is closed, so nothing more may be submitted */
	if (worker->server.loop)
		server_close(&worker->server);
	if (worker->generation && worker->generations.requests == 0)
		generations_free(&worker->generations);
	if (worker->generations.requests == 0)
		loop_fini(&worker->station.loop);
}
