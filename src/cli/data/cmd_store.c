/* counterfoil store migrate: from SQLite to PostgreSQL. */
#include "cli/command.h"
#include "cli/data_place.h"
#include "gate/peers/peers.h"
#include "store/migrate/migrate.h"

#include <inttypes.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

enum { OPTION_CONFIG, OPTION_DATA, OPTION_STORE };

static const struct command_option migrate_options[] = {
	{"--config", "FILE", "read data, store, master_key and audit from this configuration"},
	{"--data", "DIR", "the SQLite data directory (default ./counterfoil-data)"},
	{"--store", "URL", "the PostgreSQL database: postgresql://USER@HOST/DATABASE"},
};

static void print_report(const struct data_place *place, const struct migration_report *report)
{
	const struct vault_master *master = &place->master;

	if (report->was_copied)
		printf("%s is already migrated\n", place->data);
	else
		printf("migrated %" PRIu64 " operations (%" PRIu64 " unknown) and %" PRIu64
		       " audit entries; verified %" PRIu64 " rows\n",
		       report->operations, report->unknown, report->audit_entries, report->rows);
	if (master->file.len || master->credential.len || master->passphrase_file.len)
		puts("start the gateways with this store URL and the same master_key");
	else
		printf("start the gateways with this store URL, and %s/master.key as "
		       "master_key.file\n",
		       place->keys);
	printf("then delete %s/" MIGRATE_ARCHIVE "\n", place->data);
}

static int migrate(const struct command_call *call, const struct data_place *place, struct log *log)
{
	struct cluster_options options = {.log = log};
	struct migration_report report;
	char why[COMMAND_MESSAGE_MAX] = "cannot initialize the HTTP client";

	if (place->settings)
		options = gate_cluster_options(place->settings, log);
	options.directory = place->data;
	if (call->options[OPTION_STORE])
		options.url = call->options[OPTION_STORE];
	else if (!place->settings || place->settings->store != SETTINGS_STORE_POSTGRESQL)
		return command_misused(call->command,
				       "name the database with --store, or with store in --config");
	signal(SIGPIPE, SIG_IGN);
	setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* signing keys are in memory */
	if (client_init_process() != 0 || store_migrate(&options, &report, why, sizeof(why)) != 0)
		return command_failed("cannot migrate %s: %s", place->data, why);
	print_report(place, &report);
	return EXIT_DONE;
}

static int run_migrate(const struct command_call *call)
{
	struct log *log = log_new(&env_machine, STDERR_FILENO, LOG_WARNING);
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status =
		data_place_find(call->options[OPTION_CONFIG], call->options[OPTION_DATA], &place);

	if (status == EXIT_DONE)
		status = migrate(call, &place, log);
	log_free(log);
	return status;
}

static const struct command command_migrate = {
	.name = "store migrate",
	.summary = "moves a SQLite data directory into PostgreSQL",
	.usage = "[--config FILE] [--data DIR] [--store URL]",
	.text = "Stop the gateway and back up its directory first. The command copies the store\n"
		"into an empty database and verifies it. The directory then works only with that\n"
		"database. If the command is interrupted, run it again.\n",
	.options = migrate_options,
	.option_count = sizeof(migrate_options) / sizeof(migrate_options[0]),
	.run = run_migrate,
};

static const struct command *const store_commands[] = {&command_migrate, NULL};

const struct command command_store = {
	.name = "store",
	.summary = "migrates the store to PostgreSQL",
	.usage = "migrate",
	.commands = store_commands,
};
