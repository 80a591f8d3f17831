/* Serves a run's connections as ordinary connections of the first worker (see session.h). */
#include "proxy/gateway/session.h"

#include "gate/http/keyless.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SESSION_MEMORY = 64 * 1024, HOSTS_SHOWN = 8 };

struct run_session {
	struct attach_hub *hub;
	struct run_shared *shared;
	struct project *project;
	struct arena mem;
	struct caller caller;
	struct run_facts facts;
	char key[sizeof(((struct attach_hello *)NULL)->key)];
	struct request_patterns patterns;
	struct loop_post start, end;

	/* the worker's */
	unsigned holders; /* the run, and each connection */
	struct run_record *record;
	struct tls_context *tls; /* NULL until a connection needs it */
};

struct run_connection {
	struct interception interception;
	struct keyless_options keyless;
	struct run_session *session;
	struct loop_post post;
	int fd;
	char host[HOST_TEXT_SIZE], profile[RUN_PROFILE_SIZE];
};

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

		if (i && strcmp(target->name, shared->targets[i - 1].host.name) == 0)
			continue;
		list = arena_printf(mem, "%.*s%s%s", STR_ARG(list), shown++ ? ", " : "",
				    host_write(target, 443, host));
	}
	return list;
}

static void record_start(struct loop_post *post)
{
	struct run_session *session = list_entry(post, struct run_session, start);

	session->record = run_record_open(session->hub, &session->facts);
}

struct run_session *run_session_start(struct attach_hub *hub, struct run_shared *shared,
				      struct project *project, const struct caller *caller,
				      const char *key)
{
	struct run_session *session = calloc(1, sizeof(*session));
	struct arena *mem;

	if (!session)
		return NULL;
	*session = (struct run_session){
		.hub = hub, .shared = shared, .project = project, .holders = 1};
	mem = &session->mem;
	arena_init(mem, SESSION_MEMORY);
	snprintf(session->key, sizeof(session->key), "%s", key);
	request_patterns_copy(&shared->patterns, &session->patterns);
	session->caller.account = arena_str(mem, caller->account);
	session->caller.agent = arena_str(mem, caller->agent.len ? caller->agent : STR(""));
	session->facts = (struct run_facts){
		.id = arena_printf(mem, "%.*s", RUN_ID_SIZE - 1, shared->id),
		.client = arena_printf(mem, "%.*s", RUN_CLIENT_MAX, shared->client),
		.server = list_hosts(shared, mem),
		.caller = &session->caller,
		.started_ms = shared->started_ms,
	};
	if (!session->caller.account.at || !session->caller.agent.at || !session->facts.id.at ||
	    !session->facts.client.at || !session->facts.server.at) {
		session_free(session);
		return NULL;
	}
	session->start.run = record_start;
	loop_post(&hub->worker->station.loop, &session->start);
	return session;
}

static void record_end(struct loop_post *post)
{
	struct run_session *session = list_entry(post, struct run_session, end);

	if (session->record)
		run_record_close(session->record, env_wall_ms(session->hub->worker->gate->env));
	session_drop(session);
}

void run_session_end(struct run_session *session)
{
	session->end.run = record_end;
	loop_post(&session->hub->worker->station.loop, &session->end);
}

static void connection_free(struct adoption *adoption)
{
	struct run_connection *connection =
		list_entry(adoption, struct run_connection, interception.adoption);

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
	connection->keyless = (struct keyless_options){
		.observes = session->shared->observes,
		.host = str_from(host_write(&target->host, 0, connection->host)),
	};
	connection->interception = (struct interception){
		.adoption = {.holders = 1, .release = connection_free},
		.destination = {target->host, handover->is_https, str_from(connection->profile)},
		.project = session->project,
		.is_tunnel = handover->is_tunnel,
		.run = session->facts.id,
		.client = session->facts.client,
		.key = str_from(session->key),
		.keyless = &connection->keyless,
		.patterns = &session->patterns,
		.counters = &session->shared->counters,
	};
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
	    (has_tls && !load_identity(session)))
		close(connection->fd);
	else
		server_adopt(&worker->server, connection->fd, has_tls ? session->tls : NULL,
			     &interception->adoption);
	adoption_drop(&interception->adoption);
}

void run_connection_serve(struct run_connection *connection, int fd)
{
	if (fd < 0) {
		free(connection);
		return;
	}
	connection->fd = fd;
	connection->post.run = adopt;
	loop_post(&connection->session->hub->worker->station.loop, &connection->post);
}
