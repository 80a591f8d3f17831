/*
 * Admits runs, and takes over their connections (see runs.h).
 *
 * A host without a port is intercepted on every port, and the scheme shows only in the client's
 * first bytes. So a connection may need a new upstream, which reloads the run's settings.
 * The worker runs its posts in order, and so has the new settings before it gets the connection.
 */
#include "proxy/gateway/runs.h"

#include "attach/settings.h"
#include "config/project.h"
#include "gate/report/coverage.h"
#include "gate/report/open_writes.h"
#include "net/files.h"
#include "proxy/gateway/queries.h"
#include "proxy/gateway/upstreams.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define TERMINATE(text) ((text)[sizeof(text) - 1] = '\0')

struct run {
	struct run_coverage *coverage;
	struct list link;
	struct proxy_runs *runs;
	struct run_session *session; /* NULL before it is admitted */
	int fd;
	uv_poll_t poll;
	uint16_t port;
	struct project *project;
	struct run_upstreams *upstreams; /* the project's */
	struct run_queries queries;
};

static void on_closed(uv_handle_t *poll)
{
	free(list_entry(poll, struct run, poll));
}

static void end(struct run *run)
{
	uv_close((uv_handle_t *)&run->poll, on_closed);
	close(run->fd);
	run_queries_cancel(&run->queries);
	if (run->session)
		run_session_end(run->session);
	else if (run->project)
		project_abandon(run->project);
	list_remove(&run->link);
	atomic_fetch_sub(&run->runs->hub->session_count, 1);
}

static bool is_valid(struct run_target *target)
{
	struct host canonical;

	TERMINATE(target->host.name);
	TERMINATE(target->profile);
	return host_read(str_from(target->host.name), &canonical) &&
	       strcmp(canonical.name, target->host.name) == 0;
}

static bool is_valid_handover(struct run_handover *handover)
{
	struct addresses unused;

	TERMINATE(handover->addresses);
	return is_valid(&handover->target) && handover->target.host.port &&
	       addresses_read(str_from(handover->addresses), &unused);
}

static enum attach_status ensure_upstream(struct run *run, const struct run_handover *origin,
					  struct attach_reply *reply)
{
	const struct destination destination = {origin->target.host, origin->is_https,
						str_from(origin->target.profile)};
	size_t before = run->upstreams->origin_count;
	char why[PROJECT_WHY_SIZE];

	if (!run_upstreams_add(run->upstreams, origin))
		return attach_reply_set(reply, ATTACH_FAILED,
					"the run has used too many ports; name them with "
					"--host NAME:PORT");
	if (destination_upstream(run->project->hold->settings, &destination) ||
	    project_reload(run->project, why) == 0)
		return ATTACH_OK;
	run_upstreams_truncate(run->upstreams, before);
	return attach_reply_set(reply, ATTACH_MISCONFIGURED,
				"the run's configuration cannot be reloaded (%s); correct the file",
				why);
}

/* The worker gets the socket only after the reply has left; see proxy/process/link.c. */
static bool take_over(struct run *run, const struct run_handover *handover, int client)
{
	struct run_connection *connection = NULL;
	struct attach_reply reply = {0};
	bool has_replied;

	if (handover->purpose == RUN_ASK_REPORT) {
		run_session_review(run->session, client);
		return send(run->fd, &reply, sizeof(reply), MSG_NOSIGNAL) > 0;
	}
	if (handover->purpose == RUN_SERVE && !files_admit(client)) {
		attach_reply_set(&reply, ATTACH_FAILED,
				 "the gateway is at its limit of open files; open fewer "
				 "connections, or raise the limit (ulimit -n)");
	} else if (ensure_upstream(run, handover, &reply) == ATTACH_OK &&
		   handover->purpose == RUN_SERVE) {
		connection = run_connection_new(run->session, handover);
		if (!connection)
			attach_reply_set(&reply, ATTACH_FAILED, "the gateway is out of memory");
	}
	has_replied = send(run->fd, &reply, sizeof(reply), MSG_NOSIGNAL) > 0;
	if (connection)
		run_connection_serve(connection, has_replied ? client : -1);
	if (handover->purpose != RUN_SERVE && reply.status == ATTACH_OK)
		run_queries_answer(&run->queries, run->project->hold, handover, client);
	else if (!connection || !has_replied)
		close(client);
	return has_replied;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct run *run = list_entry(poll, struct run, poll);
	struct run_handover handover;
	int client;

	if (!attach_message_receive(run->fd, &handover, sizeof(handover), &client, 1) ||
	    client < 0 || (handover.purpose != RUN_ASK_REPORT && !is_valid_handover(&handover)) ||
	    atomic_load(&run->runs->gate->is_draining)) {
		if (client >= 0)
			close(client);
		end(run);
	} else if (!take_over(run, &handover, client)) {
		end(run);
	}
}

/* A nested run's proxy is the outer run, which would hand the gateway's own requests back to it. */
static struct run_upstreams *take_egress(struct proxy_runs *runs, const struct run_shared *shared,
					 int roots_fd)
{
	struct egress egress = shared->has_attached ? shared->upstream_egress : shared->egress;

	TERMINATE(egress.https_proxy);
	TERMINATE(egress.http_proxy);
	TERMINATE(egress.no_proxy);
	list_for_each_entry (const struct run, outer, &runs->list, link) {
		if (egress_is_run(&egress, outer->port)) {
			outer->coverage->has_nested_run = true;
			egress = outer->upstreams->egress;
			roots_fd = outer->upstreams->roots_fd;
			break;
		}
	}
	return run_upstreams_new(&egress, roots_fd, runs->gate->overrides.is_background);
}

/* Most requests will use HTTPS, so that upstream is added at once. */
static bool take_targets(struct run_upstreams *upstreams, const struct run_shared *shared)
{
	size_t count = shared->target_count;

	upstreams->confirms = shared->confirms != 0;
	for (size_t i = 0; i < count && count <= RUN_TARGETS_MAX; i++) {
		struct run_handover origin = {.target = shared->targets[i], .is_https = true};

		if (origin.target.kind == TARGET_SYNONYM)
			continue;
		if (!origin.target.host.port)
			origin.target.host.port = 443;
		if (!is_valid(&origin.target) || !run_upstreams_add(upstreams, &origin))
			return false;
	}
	return count <= RUN_TARGETS_MAX;
}

/* Sets guest->project. NULL on failure, with or without a reply. */
static struct run_upstreams *open_settings(struct proxy_runs *runs, const struct run_shared *shared,
					   struct attach_guest *guest, struct attach_reply *reply)
{
	struct run_upstreams *upstreams = take_egress(runs, shared, guest->pipes[RUN_FD_ROOTS]);

	if (!upstreams)
		return NULL;
	if (!take_targets(upstreams, shared)) {
		upstreams->extension.release(&upstreams->extension);
		return NULL;
	}
	return attach_settings_open(runs->listener, guest, &upstreams->extension, reply) ? upstreams
											 : NULL;
}

static enum attach_status configure(struct run *run, struct run_shared *shared,
				    struct attach_reply *reply)
{
	struct gate *gate = run->runs->gate;

	if (!shared->has_attached &&
	    !runs_add_configured_hosts(run->project->hold->settings, shared))
		return attach_reply_set(reply, ATTACH_MISCONFIGURED,
					"a run can intercept at most %d hosts and ports; shorten "
					"upstreams.NAME.hosts",
					RUN_TARGETS_MAX);
	if (!shared->has_attached)
		shared->is_background = gate->overrides.is_background;
	if (!shared->has_attached)
		coverage_expect_actions(&shared->coverage, run->project->hold->settings);
	/* Beside another command, they would be that one's. An API key sees only its own writes. */
	if (!shared->has_attached && shared->is_background && !run->queries.has_key &&
	    run->runs->hub->session_count == 1)
		open_writes_add_earlier(gate, &shared->report);
	shared->upstream_egress = run->upstreams->egress;
	shared->has_attached = true;
	run->coverage = &shared->coverage;
	return ATTACH_OK;
}

static bool watch(struct run *run, int fd)
{
	run->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (run->fd < 0)
		return false;
	if (uv_poll_init(&run->runs->gate->control.loop.uv, &run->poll, run->fd) != 0) {
		close(run->fd);
		return false;
	}
	list_append(&run->runs->list, &run->link);
	atomic_fetch_add(&run->runs->hub->session_count, 1);
	uv_poll_start(&run->poll, UV_READABLE, on_readable);
	return true;
}

/* NULL if the file could shrink. */
static struct run_shared *map_shared(int fd)
{
	int seals = fcntl(fd, F_GET_SEALS);
	struct run_shared *shared;
	struct stat status;

	if (seals < 0 || !(seals & F_SEAL_SHRINK) || fstat(fd, &status) != 0 ||
	    (size_t)status.st_size != sizeof(*shared))
		return NULL;
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	return shared == MAP_FAILED ? NULL : shared;
}

/* NULL on failure. */
static struct run *run_new(struct proxy_runs *runs, const struct run_shared *shared,
			   struct attach_guest *guest, struct attach_reply *reply)
{
	struct run_upstreams *upstreams = open_settings(runs, shared, guest, reply);
	struct run *run = upstreams ? malloc(sizeof(*run)) : NULL;

	if (run)
		*run = (struct run){.runs = runs,
				    .port = shared->port,
				    .project = guest->project,
				    .upstreams = upstreams};
	if (run && watch(run, guest->fd)) {
		run->queries = (struct run_queries){.loop = &runs->gate->control.loop,
						    .egress = &upstreams->egress,
						    .is_limited = guest->caller.action_count > 0,
						    .has_key = guest->hello.key[0] != '\0'};
		list_init(&run->queries.open);
		guest->project = NULL;
		return run;
	}
	free(run);
	return NULL;
}

static void admit(void *owner, struct attach_guest *guest, struct attach_reply *reply)
{
	struct proxy_runs *runs = owner;
	struct run_shared *shared = map_shared(guest->pipes[RUN_FD_SHARED]);
	struct run *run = shared ? run_new(runs, shared, guest, reply) : NULL;

	if (run) {
		bool has_task = guest->hello.task.id[0] || guest->caller.task.len;

		shared->needs_task = !has_task && settings_need_task(run->project->hold->settings);
		shared->wants_task = !has_task && settings_want_task(run->project->hold->settings);
	}
	if (run && configure(run, shared, reply) == ATTACH_OK)
		run->session = run_session_start(runs->hub, shared, run->project, &guest->caller,
						 &guest->hello);
	if (run && run->session)
		return;
	if (reply->status == ATTACH_OK)
		attach_reply_set(reply, ATTACH_FAILED,
				 "the gateway lacks the memory or files for a run");
	if (shared)
		munmap(shared, sizeof(*shared));
	if (run)
		end(run);
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct proxy_runs *runs = list_entry(sweeper, struct proxy_runs, sweeper);

	if (!atomic_load(&runs->gate->is_draining))
		return;
	list_for_each_entry (struct run, run, &runs->list, link)
		end(run);
}

void proxy_runs_start(struct proxy_runs *runs, struct attach_listener *listener)
{
	struct gate *gate = listener->admin->gate;

	*runs = (struct proxy_runs){
		.gate = gate, .listener = listener, .hub = &listener->hub, .sweeper.sweep = sweep};
	list_init(&runs->list);
	loop_add_sweeper(&gate->control.loop, &runs->sweeper);
	listener->admit_run = admit;
	listener->run_owner = runs;
}
