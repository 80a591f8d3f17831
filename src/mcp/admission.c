/* Decides whether a command on the control socket gets a session, and tells it why not. */
#include "gate/caller/caller.h"
#include "gate/reload.h"
#include "mcp/listener.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum {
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

/* Approved calls are sent only to servers in the settings. A reload may remove a listed one. */
static struct str server_to_add(const struct settings *settings, const struct mcp_hello *hello)
{
	struct str name = str_from(hello->name);
	bool may_be_missing = hello->config[0] || !settings_mcp_server(settings, name);

	return hello->approve_patterns[0] && may_be_missing ? name : STR("");
}

static const char *mismatch(const struct mcp_listener *listener, const struct mcp_hello *hello)
{
	struct gate *gate = listener->admin->gate;
	struct str server = server_to_add(gate_settings(gate), hello);

	if (strcmp(hello->version, listener->version) != 0)
		return "runs another version of counterfoil";
	if (!mcp_is_session(hello) && hello->purpose != MCP_RUN)
		return NULL;
	if (hello->config[0] && !runs_with(gate, hello->config))
		return "was not started with this configuration file";
	if (hello->purpose == MCP_RUN)
		return NULL; /* it reloads once it has its hosts */
	if ((hello->config[0] || server.len) && !gate_reload_with_server(gate, server))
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

/* Without COUNTERFOIL_KEY, the run's requests may still carry a key of their own. */
static void admit_run(struct mcp_listener *listener, struct mcp_session *greeted, int fd,
		      struct mcp_reply *reply)
{
	const char *why = authenticate(listener->admin->gate, greeted);

	if (!greeted->hello.key[0])
		why = NULL;
	if (atomic_load(&listener->hub.session_count) >= MCP_SESSIONS_MAX)
		why = "the gateway cannot take more runs; use another --data directory";
	if (why)
		mcp_reply_set(reply, MCP_FAILED, "%s", why);
	else
		listener->admit_run(listener->run_owner, greeted, fd, reply);
}

/* Fills the reply. True: the session may start. */
static bool admit(struct mcp_listener *listener, struct mcp_session *session, int fd,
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
	if (session->hello.purpose == MCP_RUN)
		admit_run(listener, session, fd, reply);
	if (!mcp_is_session(&session->hello))
		return false;
	if (session->hello.purpose == MCP_TOOLS) {
		session->kind = MCP_SERVER_OWN;
	} else if (!settings_admits_server(gate_settings(listener->admin->gate),
					   str_from(session->hello.name))) {
		mcp_reply_set(reply, MCP_MISCONFIGURED,
			      "the gateway has rules for tools, and --name is missing or close to "
			      "the name of their server; correct it, or list it in mcp_servers");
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
		is_admitted = admit(listener, session, fd, &reply);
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

bool mcp_admit(struct mcp_listener *listener, int fd)
{
	return is_trusted(fd) && mcp_await(fd, HELLO_WAIT_MS) && greet(listener, fd);
}
