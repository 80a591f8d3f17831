/*
 * Attaches to a running gateway, or has it make way (see upgrade.h).
 *
 * An idle background gateway is replaced if it is older than this program, or if it was started
 * with settings that the command cannot use. A command does that at most once, so two releases
 * never take turns at it. The new gateway starts only when the old one has released the store's
 * lock.
 */
#include "attach/upgrade.h"

#include "attach/release_1.h"
#include "base/env.h"
#include "store/directory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum {
	/* A gateway looks busy for a moment after its last client has exited. */
	SETTLE_MS = 500,
	REFUSE_MS = 3000, /* the same, when the command would otherwise fail */
	LOOK_AGAIN_US = 80000,
	REASON_SIZE = 768,
};

/* A gateway of protocol 1 refuses it, which also tells its protocol. False: there is no reply. */
static bool ask(const struct upgrade *upgrade, enum attach_purpose purpose,
		struct attach_reply *out)
{
	const struct sockaddr_un address =
		attach_socket_address(upgrade->directory, ATTACH_SOCKET_FILE);
	const struct attach_hello hello = {.purpose = purpose, .is_stop = upgrade->is_stop};
	int fd = attach_call(&address, &hello, ATTACH_PROTOCOL, NULL, out);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

static bool send_hello(const struct upgrade *upgrade, int protocol)
{
	const struct sockaddr_un address =
		attach_socket_address(upgrade->directory, ATTACH_SOCKET_FILE);
	struct attach_client *attach = upgrade->attach;
	int fd;

	if (attach->adapt && !attach->adapt(attach, protocol)) {
		attach_reply_set(&attach->reply, ATTACH_FAILED, "cannot attach to a gateway: %s",
				 strerror(errno));
		return true;
	}
	fd = attach_call(&address, &attach->hello, protocol, attach->pipes, &attach->reply);
	if (fd < 0)
		return false;
	if (attach->reply.status == ATTACH_OK) {
		attach->fd = fd;
		if (attach->warn)
			attach->warn(str_from(attach->reply.warnings));
		attach->warn = NULL;
		return true;
	}
	close(fd);
	return attach->reply.protocol == protocol; /* else another gateway has taken over */
}

static bool is_older(const struct attach_reply *gateway, const struct attach_hello *hello)
{
	return gateway->protocol != ATTACH_PROTOCOL
		       ? gateway->protocol < ATTACH_PROTOCOL
		       : strverscmp(gateway->version, hello->version) < 0;
}

static bool may_replace(const struct upgrade *upgrade)
{
	return upgrade->attach->may_start && upgrade->turn >= 0 && !upgrade->has_retired &&
	       !upgrade->has_started &&
	       (geteuid() == 0 || !store_is_another_users(upgrade->attach->data)) &&
	       release_1_is_background(upgrade->directory);
}

/* Call it with the turn. False: the gateway stays, and has been in use for `patience_ms`. */
static bool makes_way(struct upgrade *upgrade, int protocol, int64_t patience_ms)
{
	int64_t now_ms = env_monotonic_ms(&env_machine);
	struct attach_reply reply;

	if (!may_replace(upgrade))
		return false;
	if (protocol == ATTACH_PROTOCOL_1)
		upgrade->has_retired = release_1_stop_if_idle(upgrade->directory);
	else
		upgrade->has_retired =
			ask(upgrade, ATTACH_RETIRE, &reply) && reply.status == ATTACH_OK;
	if (upgrade->has_retired)
		return true;
	if (!upgrade->busy_since_ms)
		upgrade->busy_since_ms = now_ms;
	if (now_ms - upgrade->busy_since_ms >= patience_ms)
		return false;
	flock(upgrade->turn, LOCK_UN);
	usleep(LOOK_AGAIN_US);
	return true;
}

/* False: `out` says what the gateway cannot do. */
static bool can_honour(const struct upgrade *upgrade, int protocol, char out[REASON_SIZE])
{
	const struct attach_client *attach = upgrade->attach;

	for (int needed = protocol + 1; needed <= ATTACH_PROTOCOL; needed++) {
		if (attach->options[needed]) {
			snprintf(out, REASON_SIZE, "does not support %s", attach->options[needed]);
			return false;
		}
	}
	return protocol != ATTACH_PROTOCOL_1 ||
	       release_1_can_honour(attach, upgrade->directory, out, REASON_SIZE);
}

static void refuse(const struct upgrade *upgrade, const char *why)
{
	attach_reply_set(&upgrade->attach->reply, ATTACH_MISCONFIGURED,
			 "the gateway in %s is from an older release and %s; %s",
			 upgrade->attach->data, why,
			 release_1_is_background(upgrade->directory)
				 ? "try again when its runs, MCP servers, writes and approvals "
				   "have finished"
				 : "restart counterfoil serve with this release");
}

static void announce(const struct attach_client *attach)
{
	char text[REASON_SIZE];

	snprintf(text, sizeof(text),
		 "the gateway in %s is from an older release and in use, so that release's rules "
		 "and reports apply until its runs and MCP sessions have ended",
		 attach->data);
	attach->notify(text);
}

/* With the turn, no other command replaces the gateway between these steps. */
static bool attach_to_older(struct upgrade *upgrade, int protocol)
{
	struct attach_client *attach = upgrade->attach;
	char why[REASON_SIZE];
	bool is_able = can_honour(upgrade, protocol, why);

	if (makes_way(upgrade, protocol, is_able ? SETTLE_MS : REFUSE_MS))
		return false;
	if (is_able && !send_hello(upgrade, protocol))
		return false;
	if (!is_able ||
	    (protocol == ATTACH_PROTOCOL_1 && release_1_refusal(&attach->reply, why, sizeof(why))))
		refuse(upgrade, why);
	else if (attach->reply.status == ATTACH_OK && attach->notify)
		announce(attach);
	return true;
}

static bool take_turn(const struct upgrade *upgrade)
{
	return upgrade->turn < 0 || flock(upgrade->turn, LOCK_EX | LOCK_NB) == 0;
}

bool upgrade_try_attach(struct upgrade *upgrade)
{
	struct attach_client *attach = upgrade->attach;
	struct attach_reply gateway;

	if (!ask(upgrade, ATTACH_PING, &gateway)) {
		if (upgrade->turn >= 0 && take_turn(upgrade))
			release_1_restore_socket(upgrade->directory);
		return false;
	}
	if (is_older(&gateway, &attach->hello))
		return take_turn(upgrade) && ask(upgrade, ATTACH_PING, &gateway) &&
		       is_older(&gateway, &attach->hello) &&
		       attach_to_older(upgrade, gateway.protocol);
	if (!send_hello(upgrade, gateway.protocol))
		return false;
	if (attach->reply.status == ATTACH_OK && attach->reply.text[0] && attach->notify)
		attach->notify(attach->reply.text);
	if (!attach->reply.needs_restart || gateway.protocol != ATTACH_PROTOCOL ||
	    strcmp(gateway.version, attach->hello.version) != 0 || !may_replace(upgrade))
		return true;
	return take_turn(upgrade) && !makes_way(upgrade, gateway.protocol, SETTLE_MS);
}

bool upgrade_ask_to_stop(const struct upgrade *upgrade, struct attach_reply *out)
{
	return !ask(upgrade, ATTACH_RETIRE, out) || out->status == ATTACH_OK ||
	       (out->protocol != ATTACH_PROTOCOL_1 && release_1_is_background(upgrade->directory));
}
