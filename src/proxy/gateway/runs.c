/*
 * Admits runs, and takes over their connections (see runs.h).
 *
 * A host without a port is intercepted on every port, and the scheme shows only in the client's
 * first bytes. So a connection may need a new upstream, which takes a reload. Workers run their
 * posts in order, and so have the new settings before they get the connection.
 */
#include "proxy/gateway/runs.h"

#include "gate/caller/names.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define TERMINATE(text) ((text)[sizeof(text) - 1] = '\0')

enum { ENDED_RUNS_KEPT = 16 };

static void run_free(struct run *run)
{
	list_remove(&run->link);
	if (run->roots_fd >= 0)
		close(run->roots_fd);
	free(run->targets);
	free(run->origins);
	free(run);
}

static void drop_oldest(struct proxy_runs *runs)
{
	struct list *link, *after;
	size_t ended = 0;

	list_for_each (link, after, &runs->list)
		ended += list_entry(link, struct run, link)->has_ended;
	list_for_each (link, after, &runs->list) {
		struct run *run = list_entry(link, struct run, link);

		if (ended > ENDED_RUNS_KEPT && run->has_ended && !run->is_polled) {
			run_free(run);
			ended--;
		}
	}
}

static void on_closed(uv_handle_t *poll)
{
	list_entry(poll, struct run, poll)->is_polled = false;
}

static void end(struct run *run)
{
	uv_close((uv_handle_t *)&run->poll, on_closed);
	close(run->fd);
	if (run->session)
		run_session_end(run->session);
	run->session = NULL;
	run->has_ended = true;
	list_remove(&run->link);
	list_append(&run->runs->list, &run->link);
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

static bool has_origin(const struct run *run, const struct run_handover *origin)
{
	for (size_t i = 0; i < run->origin_count; i++) {
		if (run->origins[i].is_https == origin->is_https &&
		    host_equal(&run->origins[i].target.host, &origin->target.host))
			return true;
	}
	return false;
}

static enum attach_status cannot_reload(struct attach_reply *reply)
{
	reply->needs_restart = true;
	return attach_reply_set(
		reply, ATTACH_MISCONFIGURED,
		"the running gateway cannot reload its configuration (see its log); "
		"correct the file, or use another --data directory");
}

static enum attach_status ensure_upstream(struct run *run, const struct run_handover *origin,
					  struct attach_reply *reply)
{
	const struct destination destination = {origin->target.host, origin->is_https,
						str_from(origin->target.profile),
						run->egress_digest};
	struct gate *gate = run->runs->gate;
	bool is_served = destination_is_served(gate_settings(gate), &destination);
	size_t before = run->origin_count;

	if (!is_served && gate_is_reloading(gate))
		return attach_reply_set(reply, ATTACH_FAILED, "%s", "");
	if (!has_origin(run, origin)) {
		if (run->origin_count == RUN_ORIGINS_MAX)
			return attach_reply_set(reply, ATTACH_FAILED,
						"the run has used too many ports; name them with "
						"--host NAME:PORT");
		run->origins[run->origin_count++] = *origin;
	}
	if (is_served || runs_reload(run->runs))
		return ATTACH_OK;
	run->origin_count = before;
	return cannot_reload(reply);
}

/* The worker gets the socket only after the reply has left; see proxy/process/link.c. */
static bool take_over(struct run *run, const struct run_handover *handover, int client)
{
	struct run_connection *connection = NULL;
	struct attach_reply reply = {0};
	bool has_replied;

	if (ensure_upstream(run, handover, &reply) == ATTACH_OK) {
		connection = run_connection_new(run->session, handover, run->egress_digest);
		if (!connection)
			attach_reply_set(&reply, ATTACH_FAILED, "the gateway is out of memory");
	}
	has_replied = send(run->fd, &reply, sizeof(reply), MSG_NOSIGNAL) > 0;
	if (connection)
		run_connection_serve(connection, has_replied ? client : -1);
	if (!connection || !has_replied)
		close(client);
	return has_replied;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct run *run = list_entry(poll, struct run, poll);
	struct run_handover handover;
	int client;

	if (!attach_message_receive(run->fd, &handover, sizeof(handover), &client, 1) ||
	    client < 0 || !is_valid(&handover.target) || !handover.target.host.port ||
	    atomic_load(&run->runs->gate->is_draining)) {
		if (client >= 0)
			close(client);
		end(run);
	} else if (!take_over(run, &handover, client)) {
		end(run);
	}
}

/* A nested run's proxy is the outer run, which would hand the gateway's own requests back to it. */
static void take_egress(struct run *run, const struct run_shared *shared, int roots_fd)
{
	struct list *link, *after;
	struct hasher hasher;

	run->egress = shared->has_attached ? shared->upstream_egress : shared->egress;
	TERMINATE(run->egress.https_proxy);
	TERMINATE(run->egress.http_proxy);
	TERMINATE(run->egress.no_proxy);
	list_for_each (link, after, &run->runs->list) {
		const struct run *outer = list_entry(link, struct run, link);

		if (outer->session && egress_is_run(&run->egress, outer->port)) {
			run->egress = outer->egress;
			roots_fd = outer->roots_fd;
			break;
		}
	}
	run->roots_fd = fcntl(roots_fd, F_DUPFD_CLOEXEC, 0);
	hasher_init(&hasher);
	hasher_add_part(&hasher, str_from(run->egress.https_proxy));
	hasher_add_part(&hasher, str_from(run->egress.http_proxy));
	hasher_add_part(&hasher, str_from(run->egress.no_proxy));
	hasher_add(&hasher, &run->egress.roots, sizeof(run->egress.roots));
	run->egress_digest = hasher_end_number(&hasher);
}

/* Most requests will use HTTPS, so that upstream is added at once. */
static bool take_targets(struct run *run, const struct run_shared *shared)
{
	size_t count = shared->target_count;

	run->targets = calloc(RUN_TARGETS_MAX, sizeof(*run->targets));
	run->origins = calloc(RUN_ORIGINS_MAX, sizeof(*run->origins));
	if (!run->targets || !run->origins || count > RUN_TARGETS_MAX)
		return false;
	for (size_t i = 0; i < count; i++) {
		struct run_handover origin = {.target = shared->targets[i], .is_https = true};

		if (!is_valid(&origin.target))
			return false;
		run->targets[run->target_count++] = origin.target;
		if (!origin.target.host.port)
			origin.target.host.port = 443;
		if (!has_origin(run, &origin))
			run->origins[run->origin_count++] = origin;
	}
	return true;
}

/* Adds a run that is not admitted yet; NULL on failure. */
static struct run *run_new(struct proxy_runs *runs, const struct run_shared *shared, int roots_fd)
{
	struct run *run = calloc(1, sizeof(*run));

	if (!run)
		return NULL;
	run->runs = runs;
	run->port = shared->port;
	take_egress(run, shared, roots_fd);
	list_append(&runs->list, &run->link);
	if (run->roots_fd >= 0 && take_targets(run, shared))
		return run;
	run_free(run);
	return NULL;
}

static enum attach_status configure(struct run *run, struct run_shared *shared,
				    struct attach_reply *reply)
{
	struct gate *gate = run->runs->gate;

	drop_oldest(run->runs);
	if (!runs_reload(run->runs))
		return cannot_reload(reply);
	if (run->conflict[0])
		return attach_reply_set(
			reply, ATTACH_MISCONFIGURED,
			"another run reaches the upstream %s with other proxy or CA "
			"variables; set the upstream's proxy and ca_file, or use another "
			"--data directory",
			run->conflict);
	if (!shared->has_attached && !runs_add_configured_hosts(gate_settings(gate), shared))
		return attach_reply_set(reply, ATTACH_MISCONFIGURED,
					"a run can intercept at most %d hosts and ports; shorten "
					"upstreams.NAME.hosts",
					RUN_TARGETS_MAX);
	if (!shared->target_count)
		return attach_reply_set(
			reply, ATTACH_MISCONFIGURED,
			"there is no host to intercept; pass --host NAME, or list it in "
			"upstreams.NAME.hosts");
	if (!shared->has_attached)
		shared->is_background = gate->overrides.is_background;
	shared->upstream_egress = run->egress;
	shared->has_attached = true;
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
	run->is_polled = true;
	atomic_fetch_add(&run->runs->hub->session_count, 1);
	uv_poll_start(&run->poll, UV_READABLE, on_readable);
	return true;
}

/* NULL if the file could shrink. What an older run's file lacks is zero, and private. */
static struct run_shared *map_shared(int fd)
{
	int seals = fcntl(fd, F_GET_SEALS), access = PROT_READ | PROT_WRITE;
	size_t size = sizeof(struct run_shared), used;
	struct stat status;
	void *shared;

	if (seals < 0 || !(seals & F_SEAL_SHRINK) || fstat(fd, &status) != 0 ||
	    (size_t)status.st_size < RUN_SHARED_SIZE_1)
		return NULL;
	used = (size_t)status.st_size < size ? (size_t)status.st_size : size;
	shared = mmap(NULL, size, access, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		return NULL;
	if (mmap(shared, used, access, MAP_SHARED | MAP_FIXED, fd, 0) != MAP_FAILED)
		return shared;
	munmap(shared, size);
	return NULL;
}

static void admit(void *owner, const struct attach_guest *guest, struct attach_reply *reply)
{
	struct proxy_runs *runs = owner;
	struct run_shared *shared = map_shared(guest->pipes[RUN_FD_SHARED]);
	struct run *run = shared ? run_new(runs, shared, guest->pipes[RUN_FD_ROOTS]) : NULL;

	if (run && !watch(run, guest->fd)) {
		run_free(run);
		run = NULL;
	}
	if (run && configure(run, shared, reply) == ATTACH_OK)
		run->session =
			run_session_start(runs->hub, shared, &guest->caller, guest->hello.key);
	if (run && run->session)
		return;
	if (reply->status == ATTACH_OK)
		attach_reply_set(reply, ATTACH_FAILED,
				 "the gateway lacks the memory or files for a run");
	if (shared)
		munmap(shared, sizeof(*shared));
	if (run) { /* the settings may already name its roots, so it leaves like any other */
		run->origin_count = run->target_count = 0;
		end(run);
	}
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct proxy_runs *runs = list_entry(sweeper, struct proxy_runs, sweeper);
	struct list *link, *after;

	if (!atomic_load(&runs->gate->is_draining))
		return;
	list_for_each (link, after, &runs->list) {
		struct run *run = list_entry(link, struct run, link);

		if (!run->has_ended)
			end(run);
	}
}

void proxy_runs_start(struct proxy_runs *runs, struct attach_listener *listener)
{
	struct gate *gate = listener->admin->gate;

	*runs = (struct proxy_runs){.gate = gate, .hub = &listener->hub, .sweeper.sweep = sweep};
	list_init(&runs->list);
	loop_add_sweeper(&gate->control.loop, &runs->sweeper);
	gate->extend_settings = runs_extend_settings;
	gate->extension_owner = runs;
	listener->admit_run = admit;
	listener->run_owner = runs;
}
