/* counterfoil backup: copies a data directory into one file. See store/sqlite/snapshot.h. */
#include "base/err.h"
#include "base/file_owner.h"
#include "cli/admin/admin_call.h"
#include "cli/data_place.h"
#include "store/backup/archive.h"
#include "store/cluster/cluster.h"
#include "store/owner.h"
#include "store/sqlite/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

enum { OPTION_DATA, OPTION_CONFIG };
enum { POLL_US = 20 * 1000 };

static const struct command_option options[] = {ADMIN_OPTIONS};

static const char *volatile partial_file;

static void on_signal(int number)
{
	const char *path = partial_file;

	if (path)
		(void)unlink(path);
	signal(number, SIG_DFL);
	raise(number);
}

static void remove_on_signal(const char *path)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};

	partial_file = path;
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		if (signal(numbers[i], on_signal) == SIG_IGN)
			signal(numbers[i], SIG_IGN);
}

/* The lock excludes `vault rotate`. */
static int add_keys(struct archive *archive, int directory)
{
	int keys = openat(directory, "keys", O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

	if (keys < 0 || flock(keys, LOCK_SH) != 0)
		r = reason_put(&archive->why, "cannot read the keys directory: %s",
			       strerror(errno));
	else if (faccessat(keys, "vault.json", F_OK, 0) != 0)
		r = reason_put(&archive->why, "keys/vault.json is missing: put it back, because "
					      "the store cannot be read without it");
	else
		r = archive_add_path(archive, directory, "keys");
	if (keys >= 0)
		close(keys);
	return r == 0 ? archive_add_path(archive, directory, "admin-token") : r;
}

static int add_audit_log(struct archive *archive, int directory)
{
	int r = archive_expire(archive);

	progress_begin(&archive->progress, "Copying the audit log, bytes", 0);
	return r == 0 ? archive_add_path(archive, directory, "audit") : r;
}

/* An unfinished restore and a migration leave a text file in the database's place. */
static bool has_database(int directory)
{
	static const char magic[] = "SQLite format 3";
	int fd = openat(directory, ARCHIVE_DATABASE, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char head[sizeof(magic)];
	ssize_t len;

	if (fd < 0)
		return false;
	len = read(fd, head, sizeof(head));
	close(fd);
	return len == sizeof(head) && memcmp(head, magic, sizeof(head)) == 0;
}

static int copy_stopped(struct archive *archive, int directory)
{
	int r;

	if (!has_database(directory))
		return reason_put(&archive->why,
				  ARCHIVE_DATABASE " is not a database: check --data, "
						   "or restore an earlier backup");
	r = add_audit_log(archive, directory);
	progress_begin(&archive->progress, "Copying the database, bytes", 0);
	if (r == 0)
		r = archive_add_path(archive, directory, ARCHIVE_DATABASE);
	if (r == 0)
		r = archive_add_path(archive, directory, ARCHIVE_DATABASE "-wal");
	return r == 0 ? add_keys(archive, directory) : r;
}

static int ask(struct archive *archive, struct admin_client *client, const char *step)
{
	char body[32];

	progress_end(&archive->progress);
	snprintf(body, sizeof(body), "{\"step\":\"%s\"}", step);
	return admin_ask(client, "POST", STR("/api/snapshot"), str_from(body)) == EXIT_DONE
		       ? 0
		       : FAIL_IO;
}

static int await_snapshot(struct archive *archive, struct admin_client *client)
{
	int r = ask(archive, client, "begin");

	while (r == 0 && !op_is_true(client->json, "ready")) {
		int64_t pages = op_member_number(client->json, "pages");
		char label[64];

		snprintf(label, sizeof(label), "Taking a snapshot: %d%%",
			 pages > 0 ? (int)(op_member_number(client->json, "copied") * 100 / pages)
				   : 0);
		progress_begin(&archive->progress, label, 0);
		usleep(POLL_US);
		r = ask(archive, client, "poll");
	}
	return r;
}

/* The audit log is copied twice, so that signing pauses only for what changed in between. */
static int copy_running(struct archive *archive, int directory, struct admin_client *client)
{
	int snapshot, r = add_audit_log(archive, directory);

	if (r == 0)
		r = await_snapshot(archive, client);
	if (r != 0)
		return r;
	snapshot = openat(directory, SNAPSHOT_NAME, O_RDONLY | O_CLOEXEC);
	if (snapshot < 0)
		return reason_put(&archive->why, "cannot read the gateway's snapshot: %s",
				  strerror(errno));
	r = add_audit_log(archive, directory);
	if (r == 0)
		r = add_keys(archive, directory);
	if (r == 0)
		r = ask(archive, client, "end");
	progress_begin(&archive->progress, "Copying the database, bytes",
		       (uint64_t)lseek(snapshot, 0, SEEK_END));
	if (r == 0)
		r = archive_add(archive, ARCHIVE_DATABASE, snapshot);
	close(snapshot);
	return r;
}

/* Holding the gateway's lock keeps a stopped one from starting during the copy. */
static int copy(const struct command_call *call, struct archive *archive, const char *data,
		int directory)
{
	int lock = file_owner_open(directory, "lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	int r = FAIL_IO;
	struct store_owner *owner = NULL;
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};

	if (lock < 0)
		return reason_put(&archive->why, "cannot open the lock file: %s", strerror(errno));
	if (flock(lock, LOCK_EX | LOCK_NB) == 0) {
		r = store_owner_take(data, &owner, archive->why.text, archive->why.size);
		if (r != FAIL_CONFIG) /* a read-only or full disk can still be copied */
			r = copy_stopped(archive, directory);
		store_owner_release(owner);
	} else if (admin_client_open(&client, call) == EXIT_DONE) {
		r = copy_running(archive, directory, &client);
	}
	close(lock);
	return r;
}

static int back_up(const struct command_call *call, const struct data_place *place,
		   struct archive *archive)
{
	int directory, r;

	if (cluster_owns_directory(place->data) ||
	    (place->settings && place->settings->store == SETTINGS_STORE_POSTGRESQL))
		return reason_put(&archive->why, "the store is in PostgreSQL: back it up with "
						 "pg_dump --format=custom --file=FILE URL");
	directory = open(place->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0 || faccessat(directory, ARCHIVE_DATABASE, R_OK, 0) != 0)
		r = reason_put(&archive->why,
			       "cannot read a gateway database in %s: %s; check --data",
			       place->data, strerror(errno));
	else if (flock(directory, LOCK_EX | LOCK_NB) != 0)
		r = reason_put(&archive->why, "another backup of %s is running", place->data);
	else
		r = archive_create(archive);
	if (r == 0)
		r = copy(call, archive, place->data, directory);
	if (r == 0)
		r = archive_add_path(archive, directory, ARCHIVE_ATTACH);
	if (directory >= 0)
		close(directory);
	return r == 0 ? archive_commit(archive) : r;
}

static void report(const struct command_call *call, const struct data_place *place,
		   const struct archive *archive)
{
	char key[DATA_PATH_MAX + 16];
	bool has_key;

	snprintf(key, sizeof(key), "%s/master.key", place->keys);
	has_key = access(key, F_OK) == 0;
	if (admin_wants_json(call))
		printf("{\"taken\":\"%s\",\"has_master_key\":%s}\n", archive->taken,
		       has_key ? "true" : "false");
	else
		printf("Backed up as of %s. %s\n", archive->taken,
		       has_key ? "The file contains the master key: keep it secret."
			       : "Back up the master key separately.");
}

static int run(const struct command_call *call)
{
	char why[COMMAND_MESSAGE_MAX] = "no backup was written";
	struct archive archive = {.path = call->operands[0], .why = {why, sizeof(why)}};
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status =
		data_place_find(call->options[OPTION_CONFIG], call->options[OPTION_DATA], &place);

	if (status != EXIT_DONE)
		return status;
	remove_on_signal(archive.temporary);
	status = back_up(call, &place, &archive);
	archive_close(&archive);
	partial_file = NULL;
	if (status != 0)
		return command_failed("%s", why);
	report(call, &place, &archive);
	return EXIT_DONE;
}

const struct command command_backup = {
	.name = "backup",
	.summary = "copies the store, its vault and the audit log into one file",
	.usage = "FILE [--data DIR | --config FILE] [--json]",
	.text = "Run it on the gateway's host. A running gateway keeps accepting writes, and\n"
		"needs space in DIR for a copy of its database. FILE must not exist. For\n"
		"PostgreSQL, use pg_dump.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run,
};
