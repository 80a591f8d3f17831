/* Decides whether a command on the control socket gets a session, and tells it why not. */
#include "attach/listener.h"
#include "config/mcp.h"
#include "gate/caller/caller.h"
#include "gate/reload.h"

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
	       attach_is_same_url(str_from(text), settings->upstreams[0].url.text);
}

/* Approved calls are sent only to servers in the settings. A reload may remove a listed one. */
static struct str server_to_add(const struct settings *settings, const struct attach_hello *hello)
{
	struct str name = str_from(hello->name);
	bool may_be_missing = hello->config[0] || !settings_mcp_server(settings, name);

	return hello->approve_patterns[0] && may_be_missing ? name : STR("");
}

static const char *mismatch(const struct attach_listener *listener,
			    const struct attach_hello *hello)
{
	struct gate *gate = listener->admin->gate;
	struct str server = server_to_add(gate_settings(gate), hello);

	if (!hello->protocol)
		return "is too new for this release of counterfoil";
	if (!attach_is_session(hello) && hello->purpose != ATTACH_RUN)
		return NULL;
	if (hello->config[0] && !runs_with(gate, hello->config))
		return "was not started with this configuration file";
	if (hello->purpose == ATTACH_RUN)
		return NULL; /* it reloads once it has its hosts */
	if ((hello->config[0] || server.len) && !gate_reload_with_server(gate, server))
		return "cannot reload this configuration (see its log)";
	if (hello->upstream[0] && !has_upstream(gate_settings(gate), hello->upstream))
		return "was not started with this --upstream";
	return NULL;
}

static const char *authenticate(struct gate *gate, struct attach_guest *guest)
{
	int after_s;

	if (!guest->hello.key[0]) {
		guest->caller = (struct caller){.account = STR("local"), .role = ROLE_AGENT};
		return gate_settings(gate)->accounts.from == SETTINGS_ACCOUNTS_KEY
			       ? "this gateway requires an API key; set COUNTERFOIL_KEY"
			       : NULL;
	}
	if (callers_find(gate->callers, str_from(guest->hello.key), env_wall_ms(gate->env),
			 &guest->mem, &guest->caller) == 0)
		return NULL;
	caller_failed(gate, DOOR_DATA, "local", STR("invalid API key"), &after_s);
	return "the API key in COUNTERFOIL_KEY is unknown, expired or revoked";
}

/* Without COUNTERFOIL_KEY, the run's requests may still carry a key of their own. */
static void admit_run(struct attach_listener *listener, struct attach_guest *guest,
		      struct attach_reply *reply)
{
	const char *why = authenticate(listener->admin->gate, guest);

	if (!guest->hello.key[0])
		why = NULL;
	if (atomic_load(&listener->hub.session_count) >= ATTACH_SESSIONS_MAX)
		why = "the gateway cannot take more runs; use another --data directory";
	if (why)
		attach_reply_set(reply, ATTACH_FAILED, "%s", why);
	else
		listener->admit_run(listener->run_owner, guest, reply);
}

/* Fills the reply. True: the session may start. */
static bool admit(struct attach_listener *listener, struct attach_guest *guest,
		  struct attach_reply *reply)
{
	const char *why = mismatch(listener, &guest->hello);

	if (why) {
		attach_reply_set(reply, ATTACH_MISCONFIGURED,
				 "the running gateway %s; use another --data directory", why);
		reply->needs_restart = true;
		return false;
	}
	if (guest->hello.purpose == ATTACH_RETIRE && !attach_idle_stop(listener))
		reply->status = ATTACH_FAILED;
	if (guest->hello.purpose == ATTACH_CONSOLE_LINK)
		admin_console_link(listener->admin, reply->text);
	if (guest->hello.purpose == ATTACH_RUN)
		admit_run(listener, guest, reply);
	if (!attach_is_session(&guest->hello))
		return false;
	if (guest->hello.purpose == ATTACH_WRAP &&
	    !settings_admits_server(gate_settings(listener->admin->gate),
				    str_from(guest->hello.name))) {
		attach_reply_set(
			reply, ATTACH_MISCONFIGURED,
			"the gateway has rules for tools, and --name is missing or close to "
			"the name of their server; correct it, or list it in mcp_servers");
		return false;
	}
	if (guest->pipes[ATTACH_PIPES - 1] < 0 ||
	    atomic_load(&listener->hub.session_count) >= ATTACH_SESSIONS_MAX)
		why = "the gateway cannot take more servers; use another --data directory";
	else
		why = authenticate(listener->admin->gate, guest);
	if (why)
		attach_reply_set(reply, ATTACH_FAILED, "%s", why);
	return !why;
}

/* True: a session has taken the connection. */
static bool greet(struct attach_listener *listener, int fd)
{
	struct attach_guest guest = {.fd = fd};
	struct attach_reply reply = {.protocol = ATTACH_PROTOCOL};
	bool is_admitted = false;

	snprintf(reply.version, sizeof(reply.version), "%s", listener->version);
	arena_init(&guest.mem, CALLER_MEMORY);
	if (attach_hello_receive(fd, &guest.hello, guest.pipes)) {
		is_admitted = admit(listener, &guest, &reply);
		is_admitted &= send(fd, &reply, sizeof(reply), MSG_NOSIGNAL) > 0;
	}
	sodium_memzero(guest.hello.key, sizeof(guest.hello.key));
	if (is_admitted && listener->start_session(listener->session_owner, &guest))
		return true;
	attach_pipes_close(guest.pipes);
	arena_fini(&guest.mem);
	return false;
}

bool attach_admit(struct attach_listener *listener, int fd)
{
	return is_trusted(fd) && attach_await(fd, HELLO_WAIT_MS) && greet(listener, fd);
}
