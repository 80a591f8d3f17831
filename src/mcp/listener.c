/*
 * Admits commands through the control socket, and stops a background gateway that is idle.
 *
 * The socket is opened only once a command asks for it, so the data directory of a gateway that
 * serves only HTTP holds nothing that a backup tool could trip over.
 */
#include "mcp/listener.h"

#include "auth/session.h"
#include "base/err.h"
#include "gate/caller/caller.h"
#include "gate/peers/peers.h"
#include "mcp/http/http.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	MCP_SESSIONS_MAX = 256,
	CALLER_MEMORY = 64 * 1024,
	HELLO_WAIT_MS = 100, /* blocks the control loop; a slower command connects again */
};

static bool is_trusted(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
	       (peer.uid == geteuid() || peer.uid == 0);
}

static bool runs_with(const struct gate *gate, const char *config)
{
	char path[PATH_MAX];

	return gate->config_file && realpath(gate->config_file, path) && strcmp(path, config) == 0;
}

static bool has_upstream(const struct settings *settings, const char *text)
{
	return settings->has_default_upstream &&
	       mcp_is_same_url(str_from(text), settings->upstreams[0].url.text);
}

static const char *mismatch(const struct mcp_listener *listener, const struct mcp_hello *hello)
{
	struct gate *gate = listener->admin->gate;

	if (strcmp(hello->version, listener->version) != 0)
		return "runs another version of counterfoil";
	if (!mcp_is_session(hello))
		return NULL;
	if (hello->config[0] && !runs_with(gate, hello->config))
		return "was not started with this configuration file";
	if (hello->config[0] && !gate_reload(gate))
		return "cannot reload this configuration (see its log)";
	if (hello->upstream[0] && !has_upstream(gate_settings(gate), hello->upstream))
		return "was not started with this --upstream";
	return NULL;
}

static const char *authenticate(struct gate *gate, struct mcp_session *session)
{
	int after_s;

	if (!session->hello.key[0]) {
		session->caller = (struct caller){.account = STR("local"), .role = ROLE_AGENT};
		return gate_settings(gate)->accounts.from == SETTINGS_ACCOUNTS_KEY
			       ? "this gateway requires an API key; set COUNTERFOIL_KEY"
			       : NULL;
	}
	if (callers_find(gate->callers, str_from(session->hello.key), env_wall_ms(gate->env),
			 &session->mem, &session->caller) == 0)
		return NULL;
	caller_failed(gate, DOOR_DATA, "local", STR("invalid API key"), &after_s);
	return "the API key in COUNTERFOIL_KEY is unknown, expired or revoked";
}

/* Fills the reply. True: the session may start. */
static bool admit(struct mcp_listener *listener, struct mcp_session *session,
		  struct mcp_reply *reply)
{
	const char *why = mismatch(listener, &session->hello);

	if (why) {
		mcp_reply_set(reply, MCP_MISCONFIGURED,
			      "the running gateway %s; stop it (kill %ld) or use another --data "
			      "directory",
			      why, (long)getpid());
		return false;
	}
	if (session->hello.purpose == MCP_CONSOLE_LINK)
		admin_console_link(listener->admin, reply->text);
	if (!mcp_is_session(&session->hello))
		return false;
	if (session->hello.purpose == MCP_TOOLS) {
		session->kind = MCP_SERVER_OWN;
	} else if (!settings_admits_server(gate_settings(listener->admin->gate),
					   str_from(session->hello.name))) {
		mcp_reply_set(reply, MCP_MISCONFIGURED,
			      "the gateway has rules for tools, so --wrap needs a --name that is "
			      "listed in mcp_servers");
		return false;
	}
	if (session->pipes[MCP_PIPES - 1] < 0 ||
	    atomic_load(&listener->hub.session_count) >= MCP_SESSIONS_MAX)
		why = "the gateway cannot take more servers; use another --data directory";
	else
		why = authenticate(listener->admin->gate, session);
	if (why)
		mcp_reply_set(reply, MCP_FAILED, "%s", why);
	return !why;
}

/* True: a session has taken the connection. */
static bool greet(struct mcp_listener *listener, int fd)
{
	struct mcp_session *session = calloc(1, sizeof(*session));
	struct mcp_reply reply = {0};
	bool is_admitted = false;

	if (!session)
		return false;
	arena_init(&session->mem, CALLER_MEMORY);
	if (mcp_hello_receive(fd, &session->hello, session->pipes)) {
		is_admitted = admit(listener, session, &reply);
		is_admitted &= send(fd, &reply, sizeof(reply), MSG_NOSIGNAL) > 0;
	}
	sodium_memzero(session->hello.key, sizeof(session->hello.key));
	if (is_admitted) {
		session->hub = &listener->hub;
		session->control_fd = fd;
		mcp_session_start(session);
	} else {
		mcp_pipes_close(session->pipes);
		arena_fini(&session->mem);
		free(session);
	}
	return is_admitted;
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct mcp_listener *listener = list_entry(poll, struct mcp_listener, poll);
	struct gate *gate = listener->admin->gate;
	int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd < 0) {
		uv_poll_stop(poll); /* until the next sweep, so that EMFILE does not spin */
		return;
	}
	if (listener->is_stopping || atomic_load(&gate->is_draining) || gate_is_reloading(gate) ||
	    !is_trusted(fd) || !mcp_await(fd, HELLO_WAIT_MS) || !greet(listener, fd))
		close(fd);
	listener->active_ms = env_monotonic_ms(gate->env);
}

/* Returns 0 or an errno value. The store's lock proves that an existing socket is stale. */
static int open_socket(struct mcp_listener *listener)
{
	const struct sockaddr_un address = mcp_socket_address(listener->directory_fd);
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0), error;

	listener->has_tried = true;
	if (fd < 0)
		return errno;
	unlinkat(listener->directory_fd, MCP_SOCKET_FILE, 0);
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
	    fchmodat(listener->directory_fd, MCP_SOCKET_FILE, 0600, 0) != 0 ||
	    listen(fd, MCP_SESSIONS_MAX) != 0)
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

static bool is_in_use(struct mcp_listener *listener)
{
	struct admin *admin = listener->admin;
	struct store_stats stats;

	store_stats_read(admin->gate->store, &stats);
	return atomic_load(&listener->hub.session_count) || stats.open[STATE_RUNNING] ||
	       stats.open[STATE_AWAITING_APPROVAL] || sessions_count(admin->sessions) ||
	       (admin->gate->peers && peers_has_sessions(admin->gate)) ||
	       !server_is_idle(&admin->server);
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct mcp_listener *listener = list_entry(sweeper, struct mcp_listener, sweeper);
	struct gate *gate = listener->admin->gate;
	int error = 0;

	if (listener->fd >= 0)
		uv_poll_start(&listener->poll, UV_READABLE, on_connection);
	else if (!listener->has_tried &&
		 faccessat(listener->directory_fd, MCP_ATTACH_FILE, F_OK, 0) == 0)
		error = open_socket(listener);
	if (error)
		log_note(gate->log, LOG_ERROR, "control-socket-failed", "what", strerror(error));
	atomic_store(&listener->hub.has_given_up, gate->has_given_up);
	if (!gate->overrides.is_background || listener->is_stopping ||
	    atomic_load(&gate->is_draining))
		return;
	if (is_in_use(listener)) {
		listener->active_ms = now_ms;
	} else if (now_ms - listener->active_ms >= gate_settings(gate)->mcp.idle_ms) {
		listener->is_stopping = true;
		raise(SIGTERM);
	}
}

/* Operator commands must not reopen the directory of `serve` with other settings. */
static void forget_background_config(int directory_fd)
{
	int fd = openat(directory_fd, MCP_ATTACH_FILE, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_CLOEXEC);

	if (fd >= 0)
		close(fd);
}

void mcp_listener_init(struct mcp_listener *listener, struct gate *gate)
{
	const char *data = gate_settings(gate)->data.at;

	*listener = (struct mcp_listener){
		.hub.worker = &gate->workers[0],
		.fd = -1,
		.sweeper.sweep = sweep,
	};
	list_init(&listener->hub.sessions);
	list_init(&listener->hub.writes);
	if (!realpath(data, listener->hub.data))
		snprintf(listener->hub.data, sizeof(listener->hub.data), "%s", data);
	mcp_run_identify_gateway(gate, listener->hub.data);
	mcp_dispatch_init(&listener->dispatch, &listener->hub, gate);
	gate->mcp = &listener->hub;
	gate->serve_mcp = mcp_http_serve;
}

int mcp_listener_start(struct mcp_listener *listener, struct admin *admin, const char *version,
		       char *why, size_t why_size)
{
	struct gate *gate = admin->gate;
	const char *data = gate_settings(gate)->data.at;
	int error = 0;

	listener->admin = admin;
	listener->version = version;
	atomic_store(&listener->hub.version, version);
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
		mcp_listener_stop(listener);
		return FAIL_IO;
	}
	atomic_store(&listener->hub.console, admin->near_url);
	mcp_dispatch_start(&listener->dispatch);
	loop_add_sweeper(&gate->control.loop, &listener->sweeper);
	return 0;
}

void mcp_listener_stop(struct mcp_listener *listener)
{
	if (listener->fd >= 0) {
		uv_close((uv_handle_t *)&listener->poll, NULL);
		close(listener->fd);
		unlinkat(listener->directory_fd, MCP_SOCKET_FILE, 0);
	}
	if (listener->directory_fd >= 0)
		close(listener->directory_fd);
}
