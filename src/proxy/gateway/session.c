/* Serves a run's connections as ordinary connections of the first worker (see session.h). */
#include "proxy/gateway/session.h"

#include "gate/project/run_report.h"
#include "gate/report/open_writes.h"
#include "gate/report/run_history.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SESSION_MEMORY = 64 * 1024, HOSTS_SHOWN = 8, HOST_SLOTS = 4096, SAVE_EVERY_MS = 1000 };
enum { LOOKUPS_AT_ONCE = 8, LOOKUP_MEMORY = 64 * 1024 * 1024 };

struct run_session {
	struct attach_hub *hub;
	struct run_shared *shared;
	struct project *project;
	struct arena mem;
	struct run_record facts; /* from which `record` is opened */
	struct run_history history;
	char key[sizeof(((struct attach_hello *)NULL)->key)];
	char attempt[TASK_ID_MAX + 1]; /* from --attempt; or empty */
	struct loop_post start, review, end;
	int review_fd;
	atomic_bool has_review; /* from its request until its socket is closed */
	bool is_for_wrappers;	/* see proxy/process/wrappers.h */

	/* the worker's */
	unsigned holders; /* the run, and each connection and lookup */
	unsigned lookups;
	size_t lookup_position; /* in the report */
	struct run_record *record;
	struct hub_report listed;
	struct loop_timer saving;	/* of the report, for the console */
	struct report_unlisted recount; /* so far, during a review */
	unsigned recounted;		/* the report's dropped_finishing at its start */
	struct run_figures figures;	/* so far, during a review */
	bool is_reviewing, is_recounting, has_ended;
	bool has_request[HOST_SLOTS]; /* by the digest of host and port */
	struct tls_context *tls;      /* NULL until a connection needs it */
};

struct run_connection {
	struct interception interception;
	struct run_session *session;
	struct loop_post post;
	int fd;
	char host[HOST_TEXT_SIZE], profile[RUN_PROFILE_SIZE], addresses[ADDRESSES_TEXT_SIZE];
};

/* Asks the store for the task's writes, or for an operation that the report calls unknown. */
struct lookup {
	struct store_command command;
	struct arena mem;
	struct run_session *session;
	struct generation *generation; /* held, so that shutdown waits */
	struct store_request_row rows[];
};

static void session_drop(struct run_session *session);
static void continue_review(struct run_session *session);
static void continue_count(struct run_session *session, const struct store_command *page);
static void continue_recount(struct run_session *session, const struct store_command *page);

static void save_report(struct run_session *session)
{
	[[gnu::cleanup(buf_fini)]] struct buf json = {.max = STORE_DOCUMENT_VALUE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf replays = {.max = STORE_DOCUMENT_VALUE_MAX};

	run_report_json(&session->shared->report, session->facts.id, session->has_ended, &json,
			&replays);
	if (session->record)
		session->record->has_jobs = session->shared->has_jobs;
	if (session->record && !json.is_spoiled && !replays.is_spoiled)
		run_record_report(session->record, buf_str(&json), buf_str(&replays));
}

static enum task_age age_of(const struct store_list *list, struct str run)
{
	for (size_t i = 0; i < list->found_count; i++)
		if (!str_equal(list->found[i].run, run))
			return TASK_AGE_RESUMED;
	return TASK_AGE_NEW;
}

static const struct settings *settings_of(const struct run_session *session)
{
	const struct generation *own = session->project->generation;

	return (own ? own : session->hub->worker->generation)->settings;
}

static void on_found(struct store_command *command)
{
	struct lookup *lookup = command->owner;
	struct run_session *session = lookup->session;
	struct generation *generation = lookup->generation;

	if (command->kind == STORE_REQUESTS) {
		continue_count(session, command);
	} else if (command->kind == STORE_LIST && !command->list.filter_task.len) {
		continue_recount(session, command);
	} else if (command->kind == STORE_LIST) {
		if (command->result == 0 && !session->shared->task_age)
			session->shared->task_age = age_of(&command->list, session->facts.id);
		session->shared->is_reading_task = false;
	} else if (command->result == 0) {
		open_write_review(settings_of(session), command,
				  env_wall_ms(session->hub->worker->gate->env),
				  &session->shared->report);
	}
	arena_fini(&lookup->mem);
	free(lookup);
	session->lookups--;
	continue_review(session);
	session_drop(session);
	generation_drop(generation);
}

static void ask_store(struct run_session *session, const struct store_command *command)
{
	struct worker *worker = session->hub->worker;
	bool has_rows = command->kind == STORE_REQUESTS;
	struct lookup *lookup =
		worker->is_draining
			? NULL
			: malloc(sizeof(*lookup) +
				 has_rows * sizeof(struct store_request_row[STORE_REQUESTS_MAX]));

	if (!lookup)
		return;
	*lookup = (struct lookup){
		.command = *command, .session = session, .generation = worker->generation};
	arena_init(&lookup->mem, LOOKUP_MEMORY);
	lookup->command.mem = &lookup->mem;
	lookup->command.done = on_found;
	lookup->command.owner = lookup;
	if (has_rows)
		lookup->command.requests.rows = lookup->rows;
	generation_hold(lookup->generation);
	session->holders++;
	session->lookups++;
	gate_ask(&worker->station, &lookup->command);
}

static void look_up(struct run_session *session, const struct operation_id *id)
{
	ask_store(session, &(struct store_command){
				   .kind = STORE_FIND, .find.by_id = true, .operation.id = *id});
}

static void look_up_task(struct run_session *session)
{
	struct store_command command = {.kind = STORE_LIST, .page.limit = STORE_LIST_MAX};

	command.list.filter_task = session->facts.task;
	command.page.filter_account = session->facts.account;
	ask_store(session, &command);
}

static void look_up_unknown(struct run_session *session)
{
	struct operation_id id;

	for (unsigned i = session->lookups; i < LOOKUPS_AT_ONCE; i++) {
		if (!run_report_next_unknown(&session->shared->report, &session->lookup_position,
					     &id))
			return;
		look_up(session, &id);
	}
}

/* A job's writes are not stored under the run, so then all writes since its start count. */
static void list_writes(struct run_session *session, struct operation_id before)
{
	struct store_command command = {.kind = STORE_LIST, .page.limit = STORE_LIST_MAX};

	command.page.before = before;
	if (session->shared->has_jobs)
		command.list.filter_from_ms = session->shared->started_ms;
	else
		command.list.filter_run = session->facts.id;
	ask_store(session, &command);
}

/* Until a recount has ended, the dropped writes count as not made. */
static void continue_recount(struct run_session *session, const struct store_command *page)
{
	struct run_shared *shared = session->shared;

	if (page->result != 0)
		return;
	open_writes_recount(settings_of(session), &page->list, &shared->report, &session->recount);
	if (page->page.has_more) {
		list_writes(session, page->page.next_before);
		return;
	}
	shared->unlisted.until_ms = session->recount.until_ms;
	shared->unlisted.unmade = session->recount.unmade;
	shared->unlisted.finishing = session->recount.finishing;
	shared->report.dropped_finishing -= session->recounted;
}

static void continue_count(struct run_session *session, const struct store_command *page)
{
	struct store_command next = {.kind = STORE_REQUESTS, .requests.run = session->facts.id};

	if (page->result != 0)
		return;
	run_figures_count(&session->figures, &page->requests);
	if (page->requests.count == STORE_REQUESTS_MAX) {
		next.requests.after = page->requests.rows[STORE_REQUESTS_MAX - 1];
		ask_store(session, &next);
	} else {
		session->shared->stored = session->figures;
	}
}

/* It looks up the listed writes. The store then counts those that a full report has dropped. */
static void continue_review(struct run_session *session)
{
	struct run_shared *shared = session->shared;
	struct operation_id id;

	while (session->is_reviewing && !session->lookups) {
		if (session->is_recounting) {
			int fd = session->review_fd;

			session->is_reviewing = session->is_recounting = false;
			/* The run may ask again as soon as the socket closes. */
			session->has_review = false;
			close(fd);
		} else if (run_report_next_unknown(&shared->report, &session->lookup_position,
						   &id)) {
			look_up(session, &id);
		} else {
			session->is_recounting = true;
			session->recount = (struct report_unlisted){0};
			session->recounted = shared->report.dropped_finishing;
			if (session->recounted || shared->unlisted.finishing ||
			    shared->unlisted.unmade)
				list_writes(session, (struct operation_id){0});
		}
	}
}

static void begin_review(struct loop_post *post)
{
	struct run_session *session = list_entry(post, struct run_session, review);

	session->is_reviewing = true;
	session->lookup_position = 0;
	session->figures = (struct run_figures){0};
	ask_store(session, &(struct store_command){.kind = STORE_REQUESTS,
						   .requests.run = session->facts.id});
	continue_review(session);
}

void run_session_review(struct run_session *session, int fd)
{
	if (atomic_exchange(&session->has_review, true)) {
		close(fd);
		return;
	}
	session->review_fd = fd;
	station_post(&session->hub->worker->station, &session->review, begin_review);
}

static void save_again(struct loop_timer *timer)
{
	struct run_session *session = list_entry(timer, struct run_session, saving);

	save_report(session);
	if (!session->is_reviewing)
		look_up_unknown(session);
	loop_timer_start(&session->hub->worker->station.loop, timer, SAVE_EVERY_MS);
}

static void session_free(struct run_session *session)
{
	tls_context_free(session->tls);
	arena_fini(&session->mem);
	sodium_memzero(session->key, sizeof(session->key));
	free(session);
}

static void session_drop(struct run_session *session)
{
	if (--session->holders)
		return;
	loop_timer_cancel(&session->saving);
	list_remove(&session->listed.link);
	save_report(session);
	run_record_free(session->record);
	project_leave(session->project);
	munmap(session->shared, sizeof(*session->shared));
	session_free(session);
}

static struct str list_hosts(const struct run_shared *shared, struct arena *mem)
{
	char host[HOST_TEXT_SIZE];
	struct str list = STR("");

	for (size_t i = 0, shown = 0; i < shared->target_count && shown < HOSTS_SHOWN && list.at;
	     i++) {
		const struct host *target = &shared->targets[i].host;

		if (shared->targets[i].kind != TARGET_NAMED ||
		    (i && strcmp(target->name, shared->targets[i - 1].host.name) == 0))
			continue;
		list = arena_printf(mem, "%.*s%s%s", STR_ARG(list), shown++ ? ", " : "",
				    host_write(target, 443, host));
	}
	return list;
}

static void record_start(struct loop_post *post)
{
	struct run_session *session = list_entry(post, struct run_session, start);

	if (session->shared->is_reading_task)
		look_up_task(session);
	run_report_resume(&session->shared->report);
	if (!session->is_for_wrappers)
		session->record = run_record_open(session->facts);
	session->listed = (struct hub_report){.run = session->facts.id,
					      .report = &session->shared->report,
					      .counters = &session->shared->counters,
					      .history = &session->history};
	for (size_t i = 0; i < session->shared->target_count && !session->listed.profile.len; i++)
		session->listed.profile = str_from(session->shared->targets[i].profile);
	list_append(&session->hub->reports, &session->listed.link);
	loop_timer_init(&session->saving, save_again);
	save_again(&session->saving);
}

struct run_session *run_session_start(struct attach_hub *hub, struct run_shared *shared,
				      struct project *project, const struct caller *caller,
				      const struct attach_hello *hello)
{
	struct run_session *session = calloc(1, sizeof(*session));
	struct arena *mem;

	if (!session)
		return NULL;
	*session = (struct run_session){
		.hub = hub, .shared = shared, .project = project, .holders = 1};
	session->is_for_wrappers = !shared->port;
	shared->report.is_kept = true;
	shared->report.connecting = 0;
	mem = &session->mem;
	arena_init(mem, SESSION_MEMORY);
	snprintf(session->key, sizeof(session->key), "%s", hello->key);
	memcpy(session->attempt, hello->task.attempt, sizeof(session->attempt));
	session->facts = (struct run_record){
		.hub = hub,
		.id = arena_printf(mem, "%.*s", RUN_ID_SIZE - 1, shared->id),
		.client = arena_printf(mem, "%.*s", RUN_CLIENT_MAX, shared->client),
		.server = list_hosts(shared, mem),
		.task = arena_printf(mem, "%s", hello->task.id),
		.account = arena_str(mem, caller->account),
		.agent = arena_str(mem, caller->agent),
		.started_ms = shared->started_ms,
	};
	if (!session->facts.account.at || !session->facts.agent.at || !session->facts.id.at ||
	    !session->facts.client.at || !session->facts.server.at || !session->facts.task.at) {
		session_free(session);
		return NULL;
	}
	shared->is_reading_task = hello->task.id[0] && !shared->task_age;
	station_post(&hub->worker->station, &session->start, record_start);
	return session;
}

static void record_end(struct loop_post *post)
{
	struct run_session *session = list_entry(post, struct run_session, end);

	session->has_ended = true;
	save_report(session);
	if (session->record) {
		session->record->write_count = (uint32_t)session->shared->counters.writes;
		session->record->replay_count = (uint32_t)session->shared->counters.replayed;
		session->record->refusal_count = (uint32_t)session->shared->counters.refused;
		session->record->made_count = (uint32_t)session->shared->counters.made;
		session->record->failure_count = (uint32_t)session->shared->counters.declined;
		run_record_end(session->record, env_wall_ms(session->hub->worker->gate->env));
	}
	session->hub->run_updates--;
	session_drop(session);
}

void run_session_end(struct run_session *session)
{
	session->hub->run_updates++;
	station_post(&session->hub->worker->station, &session->end, record_end);
}

static const struct run_connection *connection_of(const struct interception *interception)
{
	return list_entry(interception, struct run_connection, interception);
}

static bool *host_has_request(const struct run_connection *connection)
{
	uint64_t digest = (uint64_t)hash_to_int(str_from(connection->host));

	return &connection->session->has_request[digest % HOST_SLOTS];
}

/* The host's earlier connections without a request were spare ones. */
static void on_first_request(const struct interception *interception)
{
	struct report_item item = {.kind = REPORT_NO_REQUEST};

	*host_has_request(connection_of(interception)) = true;
	interception_write_host(interception, &item.place);
	run_report_retract(interception->report, &item, UINT64_MAX);
	item.kind = REPORT_UNUSED;
	run_report_retract(interception->report, &item, UINT64_MAX);
	atomic_fetch_sub(&interception->report->connecting, 1);
}

/*
 * Only an alert proves that the client rejected the certificate. Some clients close without one,
 * but so does a client with a spare connection. That counts only if the host gets no request.
 */
static void report_connection(const struct run_connection *connection)
{
	static const enum report_kind kinds[] = {[TLS_ENDING_ALERT] = REPORT_CA_REJECTED,
						 [TLS_ENDING_CLOSED] = REPORT_NO_REQUEST,
						 [TLS_ENDING_DROPPED] = REPORT_UNUSED};
	const struct interception *interception = &connection->interception;
	struct report_item item = {.kind = kinds[interception->adoption.tls_ending]};

	if (interception->has_request)
		return;
	interception_write_host(interception, &item.place);
	if (item.kind && !connection->session->hub->worker->is_draining &&
	    (item.kind == REPORT_CA_REJECTED || !*host_has_request(connection)))
		run_report_add(interception->report, &item);
	atomic_fetch_sub(&interception->report->connecting, 1);
}

static void connection_free(struct adoption *adoption)
{
	struct run_connection *connection =
		list_entry(adoption, struct run_connection, interception.adoption);

	report_connection(connection);
	session_drop(connection->session);
	free(connection);
}

struct run_connection *run_connection_new(struct run_session *session,
					  const struct run_handover *handover)
{
	struct run_connection *connection = calloc(1, sizeof(*connection));
	const struct run_target *target = &handover->target;

	if (!connection)
		return NULL;
	connection->session = session;
	memcpy(connection->profile, target->profile, sizeof(connection->profile));
	memcpy(connection->addresses, handover->addresses, sizeof(connection->addresses));
	host_write(&target->host, 0, connection->host);
	connection->interception = (struct interception){
		.adoption = {.holders = 1, .release = connection_free},
		.destination = {target->host, handover->is_https, str_from(connection->profile)},
		.addresses = connection->addresses,
		.uses_name = handover->uses_name,
		.project = session->project,
		.worker = session->hub->worker,
		.is_tunnel = handover->is_tunnel,
		.data = session->hub->data,
		.run = session->facts.id,
		.client = session->facts.client,
		.task = session->facts.task,
		.attempt = str_from(session->attempt),
		.key = str_from(session->key),
		.account = session->facts.account,
		.has_ended = &session->has_ended,
		.counters = &session->shared->counters,
		.has_jobs = &session->shared->has_jobs,
		.report = &session->shared->report,
		.history = &session->history,
		.coverage = &session->shared->coverage,
		.calls = &session->hub->calls,
		.on_first_request = on_first_request,
	};
	atomic_fetch_add(&session->shared->report.connecting, 1);
	return connection;
}

static bool load_identity(struct run_session *session)
{
	const struct run_identity *identity = &session->shared->identity;
	struct str certificate =
		str_of((const char *)identity->certificate, identity->certificate_len);
	struct str key = str_of((const char *)identity->key, identity->key_len);

	return session->tls ||
	       (certificate.len <= RUN_CERTIFICATE_SIZE && key.len <= RUN_KEY_SIZE &&
		tls_context_from_der(certificate, key, &session->tls) == 0);
}

static void adopt(struct loop_post *post)
{
	struct run_connection *connection = list_entry(post, struct run_connection, post);
	struct interception *interception = &connection->interception;
	struct run_session *session = connection->session;
	struct worker *worker = session->hub->worker;
	bool has_tls = interception->is_tunnel && interception->destination.is_https;

	session->holders++;
	if (worker->is_drained || !session->project->generation ||
	    (has_tls && !load_identity(session))) {
		close(connection->fd);
	} else {
		server_adopt(&worker->server, connection->fd, has_tls ? session->tls : NULL,
			     &interception->adoption);
	}
	adoption_drop(&interception->adoption);
}

void run_connection_serve(struct run_connection *connection, int fd)
{
	if (fd < 0) {
		atomic_fetch_sub(&connection->session->shared->report.connecting, 1);
		free(connection);
		return;
	}
	connection->fd = fd;
	station_post(&connection->session->hub->worker->station, &connection->post, adopt);
}
