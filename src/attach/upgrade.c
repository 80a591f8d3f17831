/*
 * Attaches to a running gateway, or has it make way (see upgrade.h).
 *
 * An idle background gateway is replaced if it is older than this program, or if it was started
 * with settings that the command cannot use. A command does that at most once, so two releases
 * never take turns at it. The new gateway starts only when the old one has released the store's
 * lock. An older gateway that stays is not used.
 */
#include "attach/upgrade.h"

#include "base/env.h"
#include "base/file_io.h"
#include "base/shell_word.h"
#include "config/store_variables.h"
#include "store/cluster/cluster.h"
#include "store/directory.h"

#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum {
	/* A gateway looks busy for a moment after its last client has exited. */
	SETTLE_MS = 500,
	REFUSE_MS = 3000, /* the same, when the command would otherwise fail */
	LOOK_AGAIN_US = 80000,
};

/* Also a refusal tells the gateway's protocol and release. False: there is no reply. */
static bool ask(const struct upgrade *upgrade, enum attach_purpose purpose,
		struct attach_reply *out)
{
	const struct sockaddr_un address =
		attach_socket_address(upgrade->directory, ATTACH_SOCKET_FILE);
	const struct attach_hello hello = {.purpose = purpose, .is_stop = upgrade->is_stop};
	[[gnu::cleanup(file_close)]] int fd = attach_call(&address, &hello, NULL, out);

	return fd >= 0;
}

static bool send_hello(const struct upgrade *upgrade)
{
	const struct sockaddr_un address =
		attach_socket_address(upgrade->directory, ATTACH_SOCKET_FILE);
	struct attach_client *attach = upgrade->attach;
	int fd = attach_call(&address, &attach->hello, attach->pipes, &attach->reply);

	if (fd < 0)
		return false;
	if (attach->reply.status == ATTACH_OK && attach->reply.protocol == ATTACH_PROTOCOL) {
		attach->fd = fd;
		if (attach->warn)
			attach->warn(str_from(attach->reply.warnings));
		attach->warn = NULL;
		return true;
	}
	close(fd);
	return attach->reply.protocol >= ATTACH_PROTOCOL; /* else an older gateway has taken over */
}

static bool is_older(const struct attach_reply *gateway, const struct attach_hello *hello)
{
	return gateway->protocol != ATTACH_PROTOCOL
		       ? gateway->protocol < ATTACH_PROTOCOL
		       : strverscmp(gateway->version, hello->version) < 0;
}

static bool can_retire(const struct attach_reply *gateway)
{
	return gateway->protocol >= ATTACH_RETIRE_PROTOCOL;
}

static bool may_replace(const struct upgrade *upgrade)
{
	return upgrade->attach->may_start && upgrade->turn >= 0 && !upgrade->has_retired &&
	       !upgrade->has_started &&
	       (geteuid() == 0 || !store_is_another_users(upgrade->attach->data)) &&
	       attach_is_background(upgrade->directory);
}

/* Call it with the turn. False: the gateway stays, and has been in use for `patience_ms`. */
static bool makes_way(struct upgrade *upgrade, int64_t patience_ms)
{
	int64_t now_ms = env_monotonic_ms(&env_machine);
	struct attach_reply reply;

	if (!may_replace(upgrade))
		return false;
	upgrade->has_retired = ask(upgrade, ATTACH_RETIRE, &reply) && reply.status == ATTACH_OK;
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

static void refuse(const struct upgrade *upgrade, const struct attach_reply *gateway)
{
	struct attach_client *attach = upgrade->attach;

	if (!attach_is_background(upgrade->directory))
		attach_reply_set(&attach->reply, ATTACH_MISCONFIGURED,
				 "counterfoil serve in %s is of the older release %s; restart it "
				 "with this one",
				 attach->data, gateway->version);
	else
		attach_reply_set(&attach->reply, ATTACH_MISCONFIGURED,
				 "a gateway of the older release %s is running; end its runs and "
				 "MCP servers, then run `%s%s%s`",
				 gateway->version,
				 can_retire(gateway) ? "counterfoil stop --data " : "kill $(cat ",
				 SHELL_WORD(attach->data), can_retire(gateway) ? "" : "/lock)");
}

/* With the turn, no other command replaces the gateway between these steps. */
static bool attach_to_older(struct upgrade *upgrade, const struct attach_reply *gateway)
{
	struct attach_client *attach = upgrade->attach;

	if (can_retire(gateway) &&
	    makes_way(upgrade, attach->hello.purpose == ATTACH_PING ? SETTLE_MS : REFUSE_MS))
		return false;
	if (attach->hello.purpose == ATTACH_PING) {
		/* An operator's command goes on to the admin API, which every release has. */
		attach->reply = (struct attach_reply){.status = ATTACH_OK};
		attach->fd = -1;
	} else {
		refuse(upgrade, gateway);
	}
	return true;
}

static bool take_turn(const struct upgrade *upgrade)
{
	return upgrade->turn < 0 || flock(upgrade->turn, LOCK_EX | LOCK_NB) == 0;
}

/* A gateway with other secrets proves nothing about these. A password may have been rotated. */
static bool has_right_secrets(struct attach_client *attach, const struct attach_reply *gateway)
{
	const struct store_variables *own = store_variables();
	char keys[PATH_MAX + sizeof("/keys")], why[ATTACH_TEXT_SIZE] = "";
	struct vault *vault = NULL;

	if (!own || !own->url || hash_equal(&own->digest, &gateway->store_digest))
		return true;
	snprintf(keys, sizeof(keys), "%s/keys", attach->data);
	if (vault_open_there(
		    keys,
		    &(struct vault_master){.key = own->key, .remote = cluster_vault(own->url)},
		    &env_machine, &vault, why, sizeof(why)) != 0) {
		attach_reply_set(&attach->reply, ATTACH_FAILED, "cannot use " STORE_VARIABLE ": %s",
				 why);
		return false;
	}
	vault_close(vault);
	return true;
}

bool upgrade_try_attach(struct upgrade *upgrade)
{
	struct attach_client *attach = upgrade->attach;
	struct attach_reply gateway;

	if (!ask(upgrade, ATTACH_PING, &gateway))
		return false;
	if (gateway.protocol == ATTACH_PROTOCOL && !has_right_secrets(attach, &gateway))
		return true;
	if (is_older(&gateway, &attach->hello))
		return take_turn(upgrade) && ask(upgrade, ATTACH_PING, &gateway) &&
		       is_older(&gateway, &attach->hello) && attach_to_older(upgrade, &gateway);
	if (!send_hello(upgrade))
		return false;
	if (attach->reply.status == ATTACH_OK && attach->reply.text[0] && attach->notify)
		attach->notify(attach->reply.text);
	if (!attach->reply.needs_restart || gateway.protocol != ATTACH_PROTOCOL ||
	    strcmp(gateway.version, attach->hello.version) != 0 || !may_replace(upgrade))
		return true;
	return take_turn(upgrade) && !makes_way(upgrade, SETTLE_MS);
}

bool upgrade_ask_to_stop(struct upgrade *upgrade, struct attach_reply *out)
{
	if (upgrade->has_retired || !ask(upgrade, ATTACH_RETIRE, out) || out->status == ATTACH_OK)
		return true;
	return can_retire(out) && attach_is_background(upgrade->directory);
}
