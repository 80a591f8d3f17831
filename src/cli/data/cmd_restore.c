/* counterfoil restore: unpacks a backup, and starts or ends the restore hold. */
#include "cli/admin/admin_call.h"
#include "cli/audit/audit_here.h"
#include "cli/local_gateway.h"
#include "gate/message/restore_hold.h"
#include "store/backup/archive.h"
#include "store/backup/mark.h"
#include "store/cluster/cluster.h"
#include "store/directory.h"
#include "store/owner.h"
#include "store/sqlite/look.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGED "restoring-"

enum {
	OPTION_ACKNOWLEDGE,
	OPTION_WHY,
	OPTION_IN_PLACE,
	OPTION_DATA,
	OPTION_CONFIG,
	OPTION_ADMIN,
	OPTION_KEY_FILE
};
enum { OPEN_DIRECTORIES = 16 };

static const struct command_option options[] = {
	{"--acknowledge", NULL, "accept the gap since the backup and resume writes"},
	{"--why", "TEXT", "with --acknowledge: reason, recorded in the audit log"},
	{"--in-place", NULL, "pause writes to a store that another tool has restored"},
	ADMIN_OPTIONS,
};

static bool is_empty(const char *path)
{
	DIR *listing = opendir(path);
	const struct dirent *child;
	bool empty = true;

	if (!listing)
		return errno != EACCES; /* creating it reports other errors */
	while (empty && (child = readdir(listing)))
		empty = !strcmp(child->d_name, ".") || !strcmp(child->d_name, "..") ||
			!strcmp(child->d_name, "lock") || !strcmp(child->d_name, "lost+found") ||
			!strcmp(child->d_name, ".gitignore");
	closedir(listing);
	return empty;
}

static int check_target(const char *data, const struct reason *why)
{
	if (geteuid() != 0 && store_is_another_users(data))
		return reason_put(why, "%s belongs to another user: run this command as that user",
				  data);
	if (!is_empty(data))
		return reason_put(why, "%s is not empty: move it aside, or choose a new directory",
				  data);
	return 0;
}

static int remove_entry(const char *path, const struct stat *facts, int type, struct FTW *walk)
{
	return remove(path);
}

static void remove_unpacked(const char *data)
{
	static const char *const names[] = {"audit",
					    "keys",
					    "admin-token",
					    ARCHIVE_ATTACH,
					    (STAGED ARCHIVE_DATABASE),
					    (STAGED ARCHIVE_DATABASE "-wal"),
					    ARCHIVE_DATABASE,
					    "lock"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (snprintf(path, sizeof(path), "%s/%s", data, names[i]) < (int)sizeof(path))
			(void)nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS);
}

/*
 * The directory may be a mount point, so it cannot be renamed into place. Instead, a placeholder
 * for the database keeps gateways from starting until everything, including the hold, is durable.
 */
static int unpack(struct archive *archive, const char *data, int directory)
{
	const struct reason *why = &archive->why;
	char staged[PATH_MAX];
	int r = files_make(directory, ARCHIVE_DATABASE, data,
			   STR("The restore did not finish. Empty this directory and repeat it.\n"),
			   why);

	if (r != 0)
		return r;
	snprintf(staged, sizeof(staged), "%s/" STAGED ARCHIVE_DATABASE, data);
	r = archive_extract(archive, directory, STAGED);
	if (r == 0)
		r = mark_sqlite(staged, why);
	if (r == 0 && syncfs(directory) != 0)
		r = reason_put(why, "cannot sync %s: %s", data, strerror(errno));
	if (r == 0)
		r = files_rename(directory, STAGED ARCHIVE_DATABASE, ARCHIVE_DATABASE, why);
	if (r != 0)
		remove_unpacked(data);
	return r;
}

static bool has_gitignore(const char *data)
{
	char path[PATH_MAX];
	struct stat facts;

	snprintf(path, sizeof(path), "%s/.gitignore", data);
	return lstat(path, &facts) == 0;
}

static int restore_file(struct archive *archive, const char *data)
{
	const struct reason *why = &archive->why;
	bool had_gitignore = has_gitignore(data); /* locking an empty directory adds one */
	int lock = -1, directory, r = check_target(data, why);

	if (r == 0)
		r = archive_open(archive);
	if (r == 0)
		r = store_lock_directory(data, &lock, why->text, why->size);
	if (r == 0) /* verifying the file took time */
		r = check_target(data, why);
	if (r == 0) {
		directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		r = unpack(archive, data, directory);
		if (r != 0 && !had_gitignore)
			unlinkat(directory, ".gitignore", 0);
		if (directory >= 0)
			close(directory);
	}
	if (lock >= 0)
		close(lock);
	archive_close(archive);
	return r;
}

static int mark_directory(const char *data, const struct reason *why)
{
	struct store_owner *owner = NULL;
	char database[PATH_MAX];
	int lock = -1, r;

	snprintf(database, sizeof(database), "%s/" ARCHIVE_DATABASE, data);
	if (cluster_owns_directory(data) || access(database, F_OK) != 0)
		return reason_put(
			why,
			"%s has no SQLite store: check --data, or pass --config for PostgreSQL",
			data);
	r = store_lock_directory(data, &lock, why->text, why->size);
	if (r == 0)
		r = store_owner_take(data, &owner, why->text, why->size);
	if (r == 0)
		r = mark_sqlite(database, why);
	store_owner_release(owner);
	if (lock >= 0)
		close(lock);
	return r;
}

static void print_hold(const struct command_call *call, const char *data, const char *taken)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = RESTORE_HOLD_MEMORY};

	if (admin_wants_json(call)) {
		printf(taken[0] ? "{\"held\":true,\"taken\":\"%s\"}\n" : "{\"held\":true%s}\n",
		       taken);
		return;
	}
	if (taken[0])
		printf("Restored the backup of %s.\n", taken);
	puts("Start the gateway to replay known keys and review its pending operations.");
	puts(restore_hold_message(data, &mem));
}

static int restore(const struct command_call *call, const struct data_place *place)
{
	const struct settings *settings = place->settings;
	bool is_shared = settings && settings->store == SETTINGS_STORE_POSTGRESQL;
	char why[COMMAND_MESSAGE_MAX] = "the data directory is not empty";
	struct archive archive = {.path = call->operands[0], .why = {why, sizeof(why)}};
	int r;

	if (call->options[OPTION_IN_PLACE])
		r = is_shared ? mark_postgres(settings->store_url.at, &archive.why)
			      : mark_directory(place->data, &archive.why);
	else if (is_shared)
		r = reason_put(&archive.why,
			       "the store is in PostgreSQL: restore it with pg_restore");
	else
		r = restore_file(&archive, place->data);
	if (r != 0)
		return command_failed("%s", why);
	print_hold(call, place->data, archive.taken);
	return EXIT_DONE;
}

static void print_acknowledged(const struct command_call *call, bool was_held)
{
	if (admin_wants_json(call))
		printf("{\"was_held\":%s}\n", was_held ? "true" : "false");
	else
		puts(was_held ? "The gap is acknowledged, and writes are no longer paused."
			      : "Writes are not paused; nothing has changed.");
}

static void print_response(const struct command_call *call, struct admin_client *client)
{
	print_acknowledged(call, op_is_true(client->json, "was_held"));
}

static int acknowledge(const struct command_call *call, const struct data_place *place)
{
	const char *why = call->options[OPTION_WHY];

	if (!call->options[OPTION_ADMIN] && !call->options[OPTION_KEY_FILE] &&
	    !cluster_owns_directory(place->data) && store_rests(place->data)) {
		bool was_held = false;
		int status = audit_acknowledge_here(place, why, &was_held);

		if (status == EXIT_DONE)
			print_acknowledged(call, was_held);
		return status;
	}
	return admin_call_why(call, STR("/api/restore/acknowledge"), why, print_response);
}

static int run(const struct command_call *call)
{
	const char *const *given = call->options;
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status;

	if (call->operand_count + !!given[OPTION_ACKNOWLEDGE] + !!given[OPTION_IN_PLACE] != 1)
		return command_misused(call->command,
				       "give one of FILE, --in-place and --acknowledge");
	if (!given[OPTION_ACKNOWLEDGE] &&
	    (given[OPTION_WHY] || given[OPTION_ADMIN] || given[OPTION_KEY_FILE]))
		return command_misused(call->command,
				       "--why, --admin and --key-file need --acknowledge");
	/* The default depends on which directory exists, and the lost one no longer does. */
	if (call->operand_count && !given[OPTION_CONFIG] && !given[OPTION_DATA] &&
	    !local_named_directory())
		return command_misused(call->command,
				       "name the gateway's data directory with --data or --config");
	status = data_place_find(given[OPTION_CONFIG], given[OPTION_DATA], &place);
	if (status != EXIT_DONE)
		return status;
	return given[OPTION_ACKNOWLEDGE] ? acknowledge(call, &place) : restore(call, &place);
}

const struct command command_restore = {
	.name = "restore",
	.summary = "restores a backup, and resumes writes afterwards",
	.usage = "FILE | --in-place | --acknowledge [--why TEXT]\n"
		 "           [--data DIR | --config FILE] [--json]",
	.text = "Verifies FILE and unpacks it into the directory that --data or --config names,\n"
		"which must be new or empty. Use --in-place after restoring a disk snapshot or a\n"
		"physical PostgreSQL backup.\n\n"
		"Writes made since the backup are forgotten, so their retries would execute "
		"again.\n"
		"The restored gateway therefore replays known writes, but rejects new ones and "
		"sends\n"
		"no queued operations until you reconcile that gap and run --acknowledge.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_max = 1,
	.run = run,
};
