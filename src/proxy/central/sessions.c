/* Gives each connection its interception, and ends it with its key (see sessions.h). */
#include "proxy/central/sessions.h"

#include "attach/hub.h"
#include "gate/report/coverage.h"
#include "gate/report/run_history.h"
#include "net/connection.h"
#include "proxy/central/central.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
	BUCKETS = 1021,
	IDLE_MS = 10 * 60 * 1000, /* a model may think for long between two connections */
	REPORTED_MS = 3000,	  /* a run asks for its report again for up to two seconds */
	SESSIONS_KEPT = 4096,	  /* with more in the gateway, idle ones end early */
};

struct central_worker {
	struct worker *worker;
	struct attach_hub records;
	struct loop_post start;
	struct loop_sweeper sweeper;
	struct list sessions; /* those that each sweep reviews */
	struct list idle;     /* the others, which have no connection; oldest first */
	size_t count;
	struct list buckets[BUCKETS];
};

/* Only the pages that are used take memory. */
struct central_session {
	struct list link, bucket_link;
	struct central_worker *home;
	struct hash identity;
	struct central_agent agent;
	struct list connections;
	unsigned holders; /* its worker until it ends, and each connection */
	int64_t used_ms;
	uint64_t served; /* connections so far */
	bool has_ended, has_jobs;
	bool is_reported; /* its run has asked for the final report, and not connected since */
	struct run_counters counters;
	struct run_report report;
	struct run_history history;
	struct run_coverage coverage;
};

struct central_connection {
	struct interception interception;
	struct central_session *session;
	struct central_slot *slot;
	struct list link;
};

/* On its way to a worker. */
struct transfer {
	struct loop_post post;
	struct central_worker *home;
	struct central_handover handover;
	struct hash identity;
	struct tls_context *tls; /* or NULL */
	bool has_mcp;
	int fd;
};

static uint64_t number_of(const struct hash *identity)
{
	uint64_t number;

	memcpy(&number, identity->bytes, sizeof(number));
	return number;
}

static struct hash identity_of(const struct central_agent *agent)
{
	struct hasher hasher = hasher_of(str_from(agent->key_id));

	hasher_add_part(&hasher, str_from(agent->given.task));
	hasher_add_part(&hasher, str_from(agent->given.attempt));
	hasher_add_part(&hasher, str_from(agent->given.named_attempt));
	return hasher_result(&hasher);
}

static struct central_worker *home_of(struct central *central, const struct hash *identity)
{
	return &central->workers[number_of(identity) % central->gate->worker_count];
}

static struct central_session *session_find(struct central_worker *home,
					    const struct hash *identity)
{
	struct list *bucket = &home->buckets[number_of(identity) % BUCKETS];

	list_for_each_entry (struct central_session, known, bucket, bucket_link) {
		if (hash_equal(&known->identity, identity))
			return known;
	}
	return NULL;
}

static struct run_record record_of(struct central_worker *home, const struct central_agent *agent)
{
	return (struct run_record){
		.hub = &home->records,
		.id = str_from(agent->given.attempt),
		.client = str_from(agent->given.client),
		.server = STR("proxy"),
		.task = str_from(agent->given.task),
		.account = str_from(agent->account),
		.agent = str_from(agent->name),
		.started_ms = env_wall_ms(home->worker->gate->env),
	};
}

static void session_drop(struct central_session *session)
{
	if (--session->holders == 0)
		munmap(session, sizeof(*session));
}

static void session_end(struct central_session *session)
{
	session->has_ended = true;
	list_remove(&session->link);
	list_remove(&session->bucket_link);
	session->home->count--;
	session_drop(session);
}

static void session_touch(struct central_session *session, struct list *list)
{
	session->used_ms = session->home->worker->station.loop.now_ms;
	list_remove(&session->link);
	list_append(list, &session->link);
}

/* NULL without memory. */
static struct central_session *session_of(const struct transfer *transfer)
{
	struct list *bucket = &transfer->home->buckets[number_of(&transfer->identity) % BUCKETS];
	struct central_session *session = session_find(transfer->home, &transfer->identity);

	if (session)
		return session;
	session = mmap(NULL, sizeof(*session), PROT_READ | PROT_WRITE,
		       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (session == MAP_FAILED)
		return NULL;
	madvise(session, sizeof(*session), MADV_NOHUGEPAGE);
	session->home = transfer->home;
	session->identity = transfer->identity;
	session->agent = transfer->handover.agent;
	session->holders = 1;
	list_init(&session->link);
	list_init(&session->connections);
	list_append(bucket, &session->bucket_link);
	session->home->count++;
	run_record_save_remote(record_of(session->home, &session->agent));
	return session;
}

static void connection_free(struct adoption *adoption)
{
	struct central_connection *connection =
		list_entry(adoption, struct central_connection, interception.adoption);
	struct central_session *session = connection->session;

	if (adoption->tls_ending == TLS_ENDING_ALERT) {
		struct report_item item = {.kind = REPORT_CA_REJECTED};

		interception_write_host(&connection->interception, &item.place);
		run_report_add(&session->report, &item);
	}
	list_remove(&connection->link);
	session_drop(session);
	central_slot_free(connection->slot);
	free(connection);
}

static void connection_init(struct central_connection *connection, struct central_session *session,
			    const struct transfer *transfer)
{
	const struct destination *destination = &transfer->handover.destination;
	const struct proxy_credentials *given = &session->agent.given;
	struct central_slot *slot = transfer->handover.slot;

	connection->slot = slot;
	connection->session = session;
	connection->interception = (struct interception){
		.adoption = {.holders = 1, .release = connection_free, .is_remote = true},
		.destination = *destination,
		.addresses = "",
		.worker = session->home->worker,
		.skips_mcp = !transfer->has_mcp,
		.is_tunnel = transfer->handover.is_tunnel,
		.run = str_from(given->attempt),
		.client = str_from(given->client),
		.task = STR(""),
		.attempt = str_from(given->named_attempt),
		.job.task = str_from(given->task),
		.key = str_from(slot->expires_ms ? slot->key_id : slot->password),
		.jwt = str_from(slot->expires_ms ? slot->password : ""),
		.account = str_from(session->agent.account),
		.has_ended = &session->has_ended,
		.counters = &session->counters,
		.has_jobs = &session->has_jobs,
		.report = &session->report,
		.history = &session->history,
		.coverage = &session->coverage,
		.has_request = true, /* nothing counts the connections without one */
	};
	session->holders++;
	session->served++;
	session->is_reported = false;
	list_append(&session->connections, &connection->link);
	session_touch(session, &session->home->sessions);
}

static void transfer_free(struct transfer *transfer)
{
	tls_context_free(transfer->tls);
	sodium_memzero(transfer, sizeof(*transfer));
	free(transfer);
}

static void adopt(struct loop_post *post)
{
	struct transfer *transfer = list_entry(post, struct transfer, post);
	struct worker *worker = transfer->home->worker;
	struct central_connection *connection =
		worker->is_drained ? NULL : calloc(1, sizeof(*connection));
	struct central_session *session = connection ? session_of(transfer) : NULL;

	if (session) {
		connection_init(connection, session, transfer);
		server_adopt(&worker->server, transfer->fd, transfer->tls,
			     &connection->interception.adoption);
		adoption_drop(&connection->interception.adoption);
	} else {
		free(connection);
		central_slot_free(transfer->handover.slot);
		close(transfer->fd);
	}
	worker->gate->proxy_arrivals--;
	transfer_free(transfer);
}

/* The first worker has all MCP sessions. */
void central_sessions_serve(struct central *central, const struct central_handover *handover,
			    int fd)
{
	const struct destination *destination = &handover->destination;
	bool needs_tls = handover->is_tunnel && destination->is_https;
	struct tls_context *tls =
		needs_tls ? authority_context(&central->authority, &destination->host) : NULL;
	struct transfer *transfer = needs_tls && !tls ? NULL : malloc(sizeof(*transfer));

	if (!transfer) {
		tls_context_free(tls);
		central_slot_free(handover->slot);
		close(fd);
		return;
	}
	*transfer = (struct transfer){
		.post.run = adopt,
		.home = central->workers,
		.handover = *handover,
		.identity = identity_of(&handover->agent),
		.tls = tls,
		.has_mcp = destination_has_mcp(gate_settings(central->gate), destination),
		.fd = fd,
	};
	if (!transfer->has_mcp)
		transfer->home = home_of(central, &transfer->identity);
	central->gate->proxy_arrivals++;
	loop_post(&transfer->home->worker->station.loop, &transfer->post);
}

struct worker *central_sessions_tally(struct central *central, const struct worker *worker,
				      const struct central_agent *agent, struct central_tally *sum)
{
	const struct hash identity = identity_of(agent);
	struct central_session *session =
		session_find(&central->workers[worker - central->gate->workers], &identity);

	if (session) {
		session->is_reported = true;
		session_touch(session, &session->home->sessions);
		sum->connections += session->served;
		sum->has_jobs |= session->has_jobs;
		sum->counters.requests += session->counters.requests;
		sum->counters.writes += session->counters.writes;
		sum->counters.answered += session->counters.answered;
		sum->counters.replayed += session->counters.replayed;
		sum->counters.failed += session->counters.failed;
		sum->counters.unapproved += session->counters.unapproved;
		sum->counters.stopped += session->counters.stopped;
		sum->counters.refused += session->counters.refused;
		sum->counters.declined += session->counters.declined;
		sum->counters.made += session->counters.made;
		sum->report.last = report_later(sum->report.last, session->report.last);
		sum->report.dropped += session->report.dropped + session->report.dropped_finishing;
	}
	for (size_t i = 0; session && i < session->report.used; i++) {
		if (sum->report.used < REPORT_ITEMS_MAX)
			sum->report.items[sum->report.used++] = session->report.items[i];
		else if (session->report.items[i].kind)
			sum->report.dropped++;
	}
	return home_of(central, &identity)->worker;
}

void central_sessions_record_end(struct central *central, const struct central_agent *agent,
				 int64_t elapsed_ms, const struct central_tally *tally,
				 struct str attention)
{
	const struct hash identity = identity_of(agent);
	struct run_record run = record_of(home_of(central, &identity), agent);

	run.ended_ms = run.started_ms;
	run.started_ms -= elapsed_ms;
	run.has_jobs = tally->has_jobs;
	run.write_count = (uint32_t)tally->counters.writes;
	run.replay_count = (uint32_t)tally->counters.replayed;
	run.refusal_count = (uint32_t)tally->counters.refused;
	run.made_count = (uint32_t)tally->counters.made;
	run.failure_count = (uint32_t)tally->counters.declined;
	buf_init(&run.report, STORE_DOCUMENT_VALUE_MAX);
	buf_append_str(&run.report, attention);
	run_record_save_remote(run);
	buf_fini(&run.report);
}

static bool has_expired(const struct central_session *session, int64_t now_ms)
{
	const struct central_worker *home = session->home;
	int64_t unused_ms = now_ms - session->used_ms;

	if (home->count > gate_share(SESSIONS_KEPT, home->worker->gate->worker_count))
		return unused_ms > 0;
	if (session->is_reported && list_is_empty(&session->connections))
		return unused_ms > REPORTED_MS;
	return unused_ms > IDLE_MS;
}

/* A write that has begun is finished and stored without its client. */
static void review(struct central_session *session, int64_t now_ms, int64_t wall_ms)
{
	const struct worker *worker = session->home->worker;
	const struct gate *gate = worker->gate;
	bool has_key = session->agent.expires_ms || /* a session outlives its first JWT */
		       callers_holds(gate->callers, str_from(session->agent.key_id), wall_ms);

	list_for_each_entry (struct central_connection, each, &session->connections, link) {
		struct connection *open = each->interception.adoption.connection;

		if (open && central_slot_is_valid(each->slot, gate, wall_ms))
			session->used_ms = now_ms;
		else if (open)
			connection_reset(open);
	}
	if (!has_key || has_expired(session, now_ms))
		session_end(session);
	else if (!session->is_reported && list_is_empty(&session->connections))
		session_touch(session, &session->home->idle);
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct central_worker *home = list_entry(sweeper, struct central_worker, sweeper);
	int64_t wall_ms = env_wall_ms(home->worker->gate->env);

	list_for_each_entry (struct central_session, session, &home->idle, link) {
		if (!has_expired(session, now_ms))
			break;
		session_end(session);
	}
	list_for_each_entry (struct central_session, session, &home->sessions, link)
		review(session, now_ms, wall_ms);
}

static void start(struct loop_post *post)
{
	struct central_worker *home = list_entry(post, struct central_worker, start);

	list_init(&home->sessions);
	list_init(&home->idle);
	for (size_t i = 0; i < BUCKETS; i++)
		list_init(&home->buckets[i]);
	home->sweeper.sweep = sweep;
	loop_add_sweeper(&home->worker->station.loop, &home->sweeper);
}

bool central_sessions_start(struct central *central)
{
	struct gate *gate = central->gate;

	pthread_mutex_init(&central->slots.lock, NULL);
	central->workers = calloc(gate->worker_count, sizeof(*central->workers));
	for (unsigned i = 0; central->workers && i < gate->worker_count; i++) {
		central->workers[i].worker = &gate->workers[i];
		central->workers[i].records.worker = &gate->workers[i];
		station_post(&gate->workers[i].station, &central->workers[i].start, start);
	}
	return central->workers != NULL;
}
