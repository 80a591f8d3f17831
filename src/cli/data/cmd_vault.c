/*
 * counterfoil vault: the keys that seal what is in the data directory.
 *
 * Works on files, beside a gate that runs or without one: the gate goes on with the keys it has,
 * and takes over new ones when it reads its configuration again (SIGHUP) or starts.
 */
#include "cli/command.h"
#include "cli/data_place.h"
#include "store/cluster/cluster.h"

#include <inttypes.h>
#include <string.h>

enum { WHERE_CONFIG, WHERE_DATA, WHERE_COUNT };
enum { TO_FILE = WHERE_COUNT, TO_CREDENTIAL, TO_PASSPHRASE };
enum { WHY_MAX = DATA_PATH_MAX + 512 };

#define WHERE_OPTIONS                                                                              \
	{"--config", "FILE", "read the data directory and master_key from this configuration"},    \
	{                                                                                          \
		"--data", "DIR", "data directory (default ./counterfoil-data)"                     \
	}

static const struct command_option where_options[] = {WHERE_OPTIONS};

static const struct command_option rewrap_options[] = {
	WHERE_OPTIONS,
	{"--to-file", "FILE", "the new master key: 32 bytes, or 64 hexadecimal digits"},
	{"--to-credential", "NAME", "or the systemd credential that contains it"},
	{"--to-passphrase-file", "FILE", "or a file with the passphrase to derive it from"},
};

/* Finds the vault, and returns the exit status of `act` on it. */
static int with_place(const struct command_call *call,
		      int (*act)(const struct command_call *call, const struct data_place *place))
{
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status =
		data_place_find(call->options[WHERE_CONFIG], call->options[WHERE_DATA], &place);
	const char *url = NULL;

	if (status == EXIT_DONE)
		status = data_place_database(&place, &url);
	if (url)
		place.master.remote = cluster_vault(url);
	return status == EXIT_DONE ? act(call, &place) : status;
}

/* -- show -------------------------------------------------------------------------- */

static int show(const struct command_call *call, const struct data_place *place)
{
	struct vault *vault;
	int status = data_place_require_vault(place, &vault);

	if (status != EXIT_DONE)
		return status;
	printf("the master key opens %s/vault.json: %zu data key%s, number %" PRIu32
	       " is current\n",
	       place->keys, vault_key_count(vault), vault_key_count(vault) == 1 ? "" : "s",
	       vault_newest_key(vault));
	vault_close(vault);
	return EXIT_DONE;
}

static int run_show(const struct command_call *call)
{
	return with_place(call, show);
}

/* -- rotate ------------------------------------------------------------------------ */

static int rotate(const struct command_call *call, const struct data_place *place)
{
	char why[WHY_MAX] = "";
	uint32_t number;
	int r = vault_add_key(place->keys, &place->master, &env_machine, &number, why, sizeof(why));

	if (r != 0)
		return command_failed("%s", why);
	printf("data key %" PRIu32
	       " encrypts new data once the gateway starts or reloads (SIGHUP)\n",
	       number);
	return EXIT_DONE;
}

static int run_rotate(const struct command_call *call)
{
	return with_place(call, rotate);
}

/* -- rewrap ------------------------------------------------------------------------ */

static int rewrap(const struct command_call *call, const struct data_place *place)
{
	const struct vault_master to = {
		.file = str_from(call->options[TO_FILE]),
		.credential = str_from(call->options[TO_CREDENTIAL]),
		.passphrase_file = str_from(call->options[TO_PASSPHRASE]),
	};
	char why[WHY_MAX] = "";
	int r = vault_rewrap(place->keys, &place->master, &to, &env_machine, why, sizeof(why));

	if (r != 0)
		return command_failed("%s", why);
	if (place->master.key)
		puts("the vault in the database is wrapped by the new master key; put it in "
		     "COUNTERFOIL_MASTER_KEY, as 64 hexadecimal digits");
	else if (place->master.remote.url)
		puts("the vault in the database is wrapped by the new master key; update "
		     "master_key on every gateway and reload it (SIGHUP)");
	else if (to.file.len || to.credential.len || to.passphrase_file.len)
		printf("%s/vault.json is wrapped by the new master key; update master_key in the "
		       "configuration before the gateway restarts\n",
		       place->keys);
	else
		printf("%s/vault.json is wrapped by a new master key, in %s/master.key: back it up "
		       "separately\n",
		       place->keys, place->keys);
	return EXIT_DONE;
}

static int run_rewrap(const struct command_call *call)
{
	if (!!call->options[TO_FILE] + !!call->options[TO_CREDENTIAL] +
		    !!call->options[TO_PASSPHRASE] >
	    1)
		return command_misused(call->command,
				       "give only one source for the new master key");
	return with_place(call, rewrap);
}

/* -- the commands ------------------------------------------------------------------ */

static const struct command command_show = {
	.name = "vault show",
	.summary = "checks the master key and shows the vault's status",
	.usage = "[--config FILE] [--data DIR]",
	.options = where_options,
	.option_count = sizeof(where_options) / sizeof(where_options[0]),
	.run = run_show,
};

static const struct command command_rotate = {
	.name = "vault rotate",
	.summary = "adds a data key for encrypting new data",
	.usage = "[--config FILE] [--data DIR]",
	.text = "Older keys still decrypt existing data. A running gateway needs SIGHUP.\n",
	.options = where_options,
	.option_count = sizeof(where_options) / sizeof(where_options[0]),
	.run = run_rotate,
};

static const struct command command_rewrap = {
	.name = "vault rewrap",
	.summary = "replaces the master key",
	.usage = "[--config FILE] [--data DIR]\n"
		 "           [--to-file FILE | --to-credential NAME | --to-passphrase-file FILE]",
	.text = "Only the data keys are re-encrypted. By default a new master key is generated in\n"
		"keys/master.key. If you supply the key, update master_key in the configuration\n"
		"before the gateway restarts or reloads. The old key still opens older copies of\n"
		"vault.json.\n",
	.options = rewrap_options,
	.option_count = sizeof(rewrap_options) / sizeof(rewrap_options[0]),
	.run = run_rewrap,
};

static const struct command *const vault_commands[] = {&command_show, &command_rotate,
						       &command_rewrap, NULL};

const struct command command_vault = {
	.name = "vault",
	.summary = "manages the keys that encrypt the data directory",
	.usage = "show | rotate | rewrap",
	.commands = vault_commands,
};
