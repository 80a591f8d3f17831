/*
 * Listens on the control socket, and stops a background gateway that no command has used for
 * mcp.idle, or that a command replaces. A write that the gateway is going to send counts as use.
 *
 * The socket is opened only once a command asks for it, so the data directory of a gateway that
 * serves only HTTP holds nothing that a backup tool could trip over.
 */
#include "attach/listener.h"

#include "attach/client.h"
#include "attach/record.h"
#include "auth/session.h"
#include "base/err.h"
#include "base/file_io.h"
#include "config/store_variables.h"
#include "gate/background/background.h"
#include "gate/background/pending_sends.h"
#include "gate/peers/peers.h"
#include "gate/peers_status.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { JOB_IDLE_MS = 3000 }; /* in place of mcp.idle, with the store's variables */

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct attach_listener *listener = list_entry(poll, struct attach_listener, poll);
	struct gate *gate = listener->admin->gate;
	int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd < 0) {
		uv_poll_stop(poll); /* until the next sweep, so that EMFILE does not spin */
		return;
	}
	if (listener->is_stopping || atomic_load(&gate->is_draining) || gate_is_reloading(gate) ||
	    !attach_admit(listener, fd))
		close(fd);
	listener->active_ms = env_monotonic_ms(gate->env);
}

/* Returns 0 or an errno value. The store's lock proves that an existing socket is stale. */
static int open_socket(struct attach_listener *listener)
{
	const struct sockaddr_un address =
		attach_socket_address(listener->directory_fd, ATTACH_SOCKET_FILE);
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0), error;

	listener->has_tried = true;
	if (fd < 0)
		return errno;
	unlinkat(listener->directory_fd, ATTACH_SOCKET_FILE, 0);
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
	    fchmodat(listener->directory_fd, ATTACH_SOCKET_FILE, 0600, 0) != 0 ||
	    listen(fd, ATTACH_SESSIONS_MAX) != 0)
		error = errno;
	else
		error = -uv_poll_init(&listener->admin->gate->control.loop.uv, &listener->poll, fd);
	if (error) {
		close(fd);
		return error;
	}
	listener->fd = fd;
	uv_poll_start(&listener->poll, UV_READABLE, on_connection);
	return 0;
}

/* An operator's command holds a shared lock on the directory. */
static bool has_operator(const struct attach_listener *listener)
{
	[[gnu::cleanup(file_close)]] int fd =
		openat(listener->directory_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool is_held = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	return is_held ||
	       (listener->has_console && (sessions_have_link(listener->admin->sessions) ||
					  peers_has_sessions(listener->gate)));
}

/* NULL if nothing uses the gateway. Pending approvals stay in the store when it is stopped. */
static const char *find_use(struct attach_listener *listener, bool is_stop)
{
	struct admin *admin = listener->admin;
	struct store_stats stats;

	store_stats_read(admin->gate->store, &stats);
	if (atomic_load(&listener->hub.session_count))
		return "it is in use by a run or an MCP server; end that first";
	/* With the store's variables, other jobs' writes, approvals and sign-ins are no use. */
	if (store_variables() ? attach_is_writing(listener->gate) : stats.open[STATE_RUNNING] != 0)
		return "a write is in flight; try again when it has finished";
	if (is_stop)
		return NULL;
	if (store_variables())
		return has_operator(listener) ? "it is in use by an operator" : NULL;
	if (stats.open[STATE_AWAITING_APPROVAL] || sessions_count(admin->sessions) ||
	    (admin->gate->peers && peers_has_sessions(admin->gate)) ||
	    !server_is_idle(&admin->server))
		return "it is in use by an approval or an operator";
	return NULL;
}

static bool is_any(void *context, const struct settings *settings,
		   const struct store_operation *write)
{
	return true;
}

static bool is_finishing(void *context, const struct settings *settings,
			 const struct store_operation *write)
{
	return record_is_finishing(write);
}

static bool has_pending(struct gate *gate, pending_send_visit *is_meant)
{
	return !background_is_dormant(gate) && pending_sends_find(gate, SIZE_MAX, is_meant, NULL);
}

const char *attach_idle_stop(struct attach_listener *listener, bool is_stop)
{
	const char *use = find_use(listener, is_stop);

	if (!listener->gate->overrides.is_background)
		return "it is counterfoil serve";
	if (use)
		return use;
	/* Its successor may lack the file. Other pending sends have no deadline, and can wait. */
	if (!is_stop && !store_variables() && has_pending(listener->gate, is_finishing))
		return "it is finishing a write";
	listener->is_stopping = true;
	raise(SIGTERM);
	return NULL;
}

static int64_t longest_idle_ms(const struct gate *gate)
{
	const struct settings *settings = NULL;
	int64_t ms = 0;

	while ((settings = gate_next_settings(gate, settings))) {
		if (settings->mcp.idle_ms > ms)
			ms = settings->mcp.idle_ms;
	}
	return ms;
}

/* A write that changes its state during the search may be missed, so a change counts too. */
static bool may_have_pending(struct gate *gate)
{
	struct store_stats before, after;

	store_stats_read(gate->store, &before);
	if (before.open[STATE_RUNNING] || has_pending(gate, is_any))
		return true;
	store_stats_read(gate->store, &after);
	return after.changes != before.changes;
}

static void check_idle(struct attach_listener *listener, int64_t now_ms)
{
	struct gate *gate = listener->admin->gate;
	bool is_jobs = store_variables() && !attach_keeps_gateway();
	bool is_due =
		now_ms - listener->active_ms >= (is_jobs ? JOB_IDLE_MS : longest_idle_ms(gate));

	if (!gate->overrides.is_background || listener->is_stopping ||
	    atomic_load(&gate->is_draining))
		return;
	if (find_use(listener, false) ||
	    (!is_jobs &&
	     (sessions_have_link(listener->admin->sessions) || (is_due && may_have_pending(gate)))))
		listener->active_ms = now_ms;
	else if (is_due)
		attach_idle_stop(listener, false);
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct attach_listener *listener = list_entry(sweeper, struct attach_listener, sweeper);
	struct gate *gate = listener->admin->gate;
	int error = 0;

	if (listener->fd >= 0)
		uv_poll_start(&listener->poll, UV_READABLE, on_connection);
	else if (!listener->has_tried &&
		 faccessat(listener->directory_fd, ATTACH_FILE, F_OK, 0) == 0)
		error = open_socket(listener);
	if (error)
		log_note(gate->log, LOG_ERROR, "control-socket-failed", "what", strerror(error));
	check_idle(listener, now_ms);
}

/* Operator commands must not reopen the directory of `serve` with other settings. */
static void forget_background_config(int directory_fd)
{
	int fd = openat(directory_fd, ATTACH_FILE, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_CLOEXEC);

	if (fd >= 0)
		close(fd);
}

void attach_listener_init(struct attach_listener *listener, struct gate *gate)
{
	const char *data = gate_settings(gate)->data.at;

	*listener = (struct attach_listener){
		.gate = gate,
		.hub.worker = &gate->workers[0],
		.fd = -1,
		.sweeper.sweep = sweep,
	};
	if (gate_is_for_runs_on_server(gate)) /* or the first run of every job would prune */
		env_random(gate->env, &listener->hub.run_count, sizeof(listener->hub.run_count));
	list_init(&listener->hub.reports);
	list_init(&listener->hub.calls);
	if (!realpath(data, listener->hub.data))
		snprintf(listener->hub.data, sizeof(listener->hub.data), "%s", data);
	run_record_identify_gateway(gate, listener->hub.data);
}

int attach_listener_start(struct attach_listener *listener, struct admin *admin,
			  const char *version, char *why, size_t why_size)
{
	struct gate *gate = admin->gate;
	const char *data = gate_settings(gate)->data.at;
	int error = 0;

	listener->admin = admin;
	listener->version = version;
	listener->active_ms = env_monotonic_ms(gate->env);
	listener->directory_fd = open(data, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (listener->directory_fd < 0)
		error = errno;
	else if (gate->overrides.is_background)
		error = open_socket(listener);
	else
		forget_background_config(listener->directory_fd);
	if (error) {
		snprintf(why, why_size, "cannot create a socket in %s: %s", data, strerror(error));
		attach_listener_stop(listener);
		return FAIL_IO;
	}
	loop_add_sweeper(&gate->control.loop, &listener->sweeper);
	return 0;
}

void attach_listener_stop(struct attach_listener *listener)
{
	if (listener->fd >= 0) {
		uv_close((uv_handle_t *)&listener->poll, NULL);
		close(listener->fd);
		unlinkat(listener->directory_fd, ATTACH_SOCKET_FILE, 0);
	}
	if (listener->directory_fd >= 0)
		close(listener->directory_fd);
}
