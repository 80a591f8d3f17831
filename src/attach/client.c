/*
 * Connects to a data directory's gateway, and starts one in the background if none runs.
 *
 * Commands take turns at starting it by locking ATTACH_FILE. That file also records the
 * configuration, so that commands without one restart the gateway with the same settings (see
 * remembered.h).
 */
#include "attach/client.h"

#include "attach/control.h"
#include "attach/remembered.h"
#include "attach/upgrade.h"
#include "base/env.h"
#include "base/exec.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "config/store_variables.h"
#include "store/directory.h"
#include "store/owner.h"
#include "json/json.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOG_FILE "gate.log"
#define SELF	 "/proc/self/exe"

enum {
	RETRY_US = 20000,
	STARTS_MAX = 3,
	QUICK_START_MS = 5000,
	LOG_ROTATE_BYTES = 8 * 1024 * 1024
};
enum { ADDRESSES_FILE_MAX = 16 * 1024, ADDRESSES_MEMORY = 1024 * 1024 };

static enum attach_status failed(struct attach_client *attach, const char *why)
{
	return attach_reply_set(&attach->reply, ATTACH_FAILED,
				"cannot attach to a gateway in %s: %s", attach->data, why);
}

bool attach_is_store_locked(int directory)
{
	[[gnu::cleanup(file_close)]] int fd = openat(directory, "lock", O_RDONLY | O_CLOEXEC);

	return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0;
}

bool attach_keeps_gateway(void)
{
	return str_equal(str_from(getenv("COUNTERFOIL_KEEP_GATEWAY")), STR("1"));
}

bool attach_is_background(int directory)
{
	char room[ADDRESSES_FILE_MAX];
	struct str text = file_read_start(directory, "gate.json", O_NONBLOCK, room, sizeof(room));
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = ADDRESSES_MEMORY};
	struct json_value *listen =
		text.len ? json_member(json_parse(text, &mem), STR("listen")) : NULL;

	return listen && listen->type == JSON_STRING && !listen->string.len;
}

bool attach_choose_serve(struct attach_client *attach, const char *data)
{
	bool is_possible = data && !getenv(ATTACH_DRILL_VARIABLE);
	[[gnu::cleanup(file_close)]] int directory =
		is_possible ? open(data, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
	bool has_serve = directory >= 0 && attach_is_store_locked(directory) &&
			 !attach_is_background(directory);

	if (has_serve)
		attach->may_start = false;
	return has_serve;
}

static int open_log(int directory)
{
	struct stat status;

	if (fstatat(directory, LOG_FILE, &status, 0) == 0 && status.st_size > LOG_ROTATE_BYTES)
		renameat(directory, LOG_FILE, directory, LOG_FILE ".1");
	return openat(directory, LOG_FILE, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, 0600);
}

/*
 * The program's path, which gives the gateway its process name. Once an upgrade has replaced the
 * file, only the link leads to this program. The last try takes the new file, because a newer
 * gateway may have migrated the store.
 */
static const char *find_program(bool is_last_try, char out[PATH_MAX])
{
	ssize_t len = readlink(SELF, out, PATH_MAX - 1);
	struct str path = str_of(out, len > 0 ? (size_t)len : 0), deleted = STR(" (deleted)");
	bool is_replaced = path.len > deleted.len && str_ends_with(path, deleted);

	out[path.len - (is_replaced ? deleted.len : 0)] = '\0';
	return (is_replaced && !is_last_try) || access(out, X_OK) != 0 ? SELF : out;
}

/* Returns only on failure. The second fork takes the gateway out of the host's process tree. */
static void exec_gateway(const char *data, const struct attach_hello *with, int directory,
			 bool is_last_try)
{
	char path[PATH_MAX], folder[PATH_MAX];
	const char *program = find_program(is_last_try, path);
	const char *config = with->config, *options[5] = {0}, **option = options;
	pid_t pid = setsid() < 0 ? -1 : fork();
	sigset_t none;

	if (pid > 0)
		_exit(0);
	memcpy(folder, config, sizeof(folder));
	if (pid < 0 || dup2(open("/dev/null", O_RDONLY), STDIN_FILENO) < 0 ||
	    dup2(open_log(directory), STDERR_FILENO) < 0 ||
	    chdir(config[0] ? dirname(folder) : data) != 0 || !store_variables_export())
		return;
	exec_close_from(STDERR_FILENO + 1);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	unsetenv("COUNTERFOIL_KEY");
	if (config[0]) {
		*option++ = "--config";
		*option++ = config;
	}
	if (config[0] && with->is_found)
		*option++ = "--found";
	if (with->upstream[0]) {
		*option++ = "--upstream";
		*option = with->upstream;
	}
	execl(program, path, "serve", "--background", "--data", data, options[0], options[1],
	      options[2], options[3], options[4], (char *)NULL);
}

static bool sends_writes(const struct attach_hello *hello)
{
	return attach_is_session(hello) || hello->purpose == ATTACH_RUN;
}

static enum attach_status check_file(struct attach_client *attach, const struct attach_hello *with)
{
	if (with->config[0] && access(with->config, R_OK) != 0)
		return attach_reply_set(
			&attach->reply, ATTACH_FAILED,
			"cannot read the gateway's configuration %s (%s); restore it, "
			"or delete %s/" ATTACH_FILE " to use the defaults",
			with->config, strerror(errno), attach->data);
	return ATTACH_OK;
}

/*
 * How long a command waits for a background gateway to start.
 *
 * That is ATTACH_MS, but a large store can take longer to migrate. The gateway answers nothing
 * until then, so its log shows the progress, also to a command that did not start it.
 */

enum { START_WAIT_POLL_MS = 1000 };

struct start_wait {
	int directory;			  /* the data directory */
	void (*notify)(const char *text); /* gets the progress; or NULL */
	int64_t began_ms, polled_ms, until_ms;
	bool awaits_database;
	int shown_percent; /* -1 before the first notice */
};

enum {
	MIGRATION_MS_MAX = 30 * 60 * 1000, /* as TimeoutStartSec of the systemd unit */
	TAIL_SIZE = 1024,
};

static void follow_log(struct start_wait *wait);

/* Allows ATTACH_MS from now. */
static void start_wait_renew(struct start_wait *wait)
{
	wait->until_ms = env_monotonic_ms(&env_machine) + ATTACH_MS;
}

/* Whether to give up. Call it at least every START_WAIT_POLL_MS. */
static bool start_wait_is_over(struct start_wait *wait)
{
	int64_t now_ms = env_monotonic_ms(&env_machine);

	if (now_ms - wait->polled_ms >= START_WAIT_POLL_MS &&
	    now_ms - wait->began_ms < MIGRATION_MS_MAX) {
		wait->polled_ms = now_ms;
		follow_log(wait);
	}
	return now_ms >= wait->until_ms;
}

/*
 * Points into `tail`. Empty if the log cannot be read. A migration on PostgreSQL locks out the
 * gateway's own lease renewals, so their errors do not count.
 */
static const char *read_last_line(const struct start_wait *wait, char tail[TAIL_SIZE])
{
	int fd = openat(wait->directory, LOG_FILE, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	char *newline;
	ssize_t len;
	off_t size;

	if (fd < 0)
		return "";
	size = lseek(fd, 0, SEEK_END);
	len = pread(fd, tail, TAIL_SIZE, MAX(size - TAIL_SIZE, 0));
	close(fd);
	tail[len > 0 ? len - 1 : 0] = '\0';
	while ((newline = strrchr(tail, '\n')) &&
	       strstr(newline, "\"event\":\"store_lease_not_renewed\""))
		*newline = '\0';
	return newline ? newline + 1 : tail;
}

/* See ledger_log_migration(), and cluster_connect(), which bounds the wait for a database. */
static void follow_log(struct start_wait *wait)
{
	static const char name[] = "\"percent\":";
	char tail[TAIL_SIZE], text[80] = "";
	const char *line = read_last_line(wait, tail);
	const char *event = strstr(line, "\"event\":\"store_migrating\"");
	const char *member = event ? strstr(event, name) : NULL;

	if (member) {
		int percent = (int)strtol(member + strlen(name), NULL, 10);

		start_wait_renew(wait);
		if (percent != wait->shown_percent)
			snprintf(text, sizeof(text),
				 "waiting while the gateway migrates its store: %d%%", percent);
		wait->shown_percent = percent;
	} else if (!wait->awaits_database && strstr(line, "\"event\":\"store_waiting\"")) {
		wait->awaits_database = true;
		wait->until_ms += ATTACH_MS;
		snprintf(text, sizeof(text),
			 "waiting up to 30 seconds for the database to accept connections");
	}
	if (text[0] && wait->notify)
		wait->notify(text);
}

static bool await_report(int report, struct start_wait *wait)
{
	start_wait_renew(wait);
	while (!attach_await(report, START_WAIT_POLL_MS)) {
		if (start_wait_is_over(wait))
			return false;
	}
	return true;
}

/* The gateway closes its standard output when it is ready, or writes there why it is not. */
static enum attach_status start_gateway(struct attach_client *attach, int directory, int turn,
					struct start_wait *wait, bool is_last_try)
{
	struct attach_hello with = attach->hello;
	const struct attach_hello *named = sends_writes(&with) && with.config[0] ? &with : NULL;
	char why[512] = "", data[PATH_MAX];
	int report[2];
	pid_t pid;

	if (geteuid() != 0 && store_is_another_users(attach->data))
		return failed(attach, "none is running, and another user owns the directory");
	if (check_file(attach, &with) != ATTACH_OK)
		return attach->reply.status;
	if (!realpath(attach->data, data) || !attach_remember(turn, data, named) ||
	    pipe2(report, O_CLOEXEC) != 0)
		return failed(attach, strerror(errno));
	pid = fork();
	if (pid == 0) {
		dup2(report[1], STDOUT_FILENO);
		/* The owner chooses the settings, and must be able to attach too. */
		if (file_owner_become(directory) == 0)
			exec_gateway(data, &with, directory, is_last_try);
		dprintf(STDOUT_FILENO, "it could not be started (%s)", strerror(errno));
		_exit(1);
	}
	close(report[1]);
	if (pid > 0)
		waitpid(pid, NULL, 0);
	if (pid < 0 || !await_report(report[0], wait) || read(report[0], why, sizeof(why) - 1) < 0)
		snprintf(why, sizeof(why), "it did not start");
	close(report[0]);
	if (why[0] && store_variables()) /* the user did not choose the directory */
		return attach_reply_set(&attach->reply, ATTACH_FAILED,
					"cannot use " STORE_VARIABLE ": %s", why);
	return why[0] ? failed(attach, why) : ATTACH_OK;
}

/* A gateway has already waited for its database, and would be refused in the same way again. */
static bool may_start_again(int directory, unsigned starts, int64_t started_ms)
{
	bool is_quick = env_monotonic_ms(&env_machine) - started_ms < QUICK_START_MS;

	return starts < STARTS_MAX &&
	       (attach_is_store_locked(directory) || (is_quick && !store_variables()));
}

/* Only the enclosing run has the secrets. It restarts a gateway that left its socket behind. */
static enum attach_status await_enclosing_run(struct upgrade *upgrade, struct start_wait *wait)
{
	while (!upgrade_try_attach(upgrade)) {
		if (start_wait_is_over(wait) ||
		    (faccessat(upgrade->directory, ATTACH_SOCKET_FILE, F_OK, 0) != 0 &&
		     !attach_is_store_locked(upgrade->directory)))
			return failed(upgrade->attach,
				      "the enclosing run's gateway has stopped; start this "
				      "command under a new counterfoil run");
		usleep(RETRY_US);
	}
	return upgrade->attach->reply.status;
}

static enum attach_status connect_or_start(struct attach_client *attach, int directory, int turn)
{
	int64_t began_ms = env_monotonic_ms(&env_machine);
	struct start_wait wait = {directory,
				  attach->show_progress,
				  .began_ms = began_ms,
				  .polled_ms = began_ms,
				  .until_ms = began_ms + ATTACH_MS,
				  .shown_percent = -1};
	struct upgrade upgrade = {.attach = attach, .directory = directory, .turn = turn};
	unsigned starts = 0;

	if (store_variables() && !store_variables()->url) {
		upgrade.turn = -1;
		return await_enclosing_run(&upgrade, &wait);
	}
	while (!upgrade_try_attach(&upgrade)) {
		int64_t now_ms = env_monotonic_ms(&env_machine);
		bool is_ready = false;

		if (start_wait_is_over(&wait))
			return failed(attach,
				      "the process that locked the directory does not "
				      "respond; try again, or use another --data directory");
		if (flock(turn, LOCK_EX | LOCK_NB) == 0 && !attach_is_store_locked(directory)) {
			if (getenv(ATTACH_DRILL_VARIABLE))
				return failed(attach,
					      "the drill in " ATTACH_DRILL_VARIABLE " has ended");
			if (!attach->may_start)
				return failed(attach, "none is running; start counterfoil serve");
			if (++starts > STARTS_MAX)
				return failed(attach, "it exits at start-up; see " LOG_FILE);
			if (starts == 1 && attach->notify && store_owner_is_elsewhere(directory))
				attach->notify("waiting up to 15 seconds for the data directory's "
					       "last gateway, which ran in another sandbox");
			/* Another gateway may have won the directory; that one will do. */
			is_ready = start_gateway(attach, directory, turn, &wait,
						 starts == STARTS_MAX) == ATTACH_OK;
			if (!is_ready && !may_start_again(directory, starts, now_ms))
				return attach->reply.status;
			upgrade.has_started = true;
		}
		if (!upgrade.has_retired || upgrade.has_started)
			flock(turn, LOCK_UN);
		if (!is_ready)
			usleep(RETRY_US);
	}
	return attach->reply.status;
}

enum attach_status attach_connect(struct attach_client *attach)
{
	[[gnu::cleanup(file_close)]] int directory = -1, turn = -1;
	struct upgrade upgrade = {.attach = attach, .turn = -1};
	const char *why;

	if (access("/proc/self", F_OK) != 0)
		return failed(attach, "/proc is missing; mount it in this container or sandbox");
	upgrade.directory = directory = open(attach->data, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return failed(attach, strerror(errno));
	turn = file_owner_open(directory, ATTACH_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
			       0600);
	if (turn >= 0)
		return connect_or_start(attach, directory, turn);
	why = strerror(errno);
	return upgrade_try_attach(&upgrade) ? attach->reply.status : failed(attach, why);
}

/* NULL once the store is free. Otherwise why it is not. */
static const char *stop_when_idle(struct upgrade *upgrade, struct attach_reply *reply)
{
	int64_t until_ms = env_monotonic_ms(&env_machine) + ATTACH_MS;

	while (attach_is_store_locked(upgrade->directory)) {
		if (!upgrade_ask_to_stop(upgrade, reply))
			return "it is counterfoil serve, or from an older release; send it SIGTERM";
		if (env_monotonic_ms(&env_machine) >= until_ms)
			return reply->text[0] ? reply->text : "it is still in use; send it SIGTERM";
		usleep(RETRY_US);
	}
	return store_owner_is_elsewhere(upgrade->directory)
		       ? "it was running in another sandbox moments ago; stop it there"
		       : NULL;
}

enum attach_status attach_stop(struct attach_client *attach)
{
	[[gnu::cleanup(file_close)]] int directory =
		open(attach->data, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct upgrade upgrade = {attach, directory, .turn = -1, .is_stop = true};
	struct attach_reply reply = {0};
	const char *why = errno == ENOENT ? NULL : strerror(errno);

	if (directory >= 0)
		why = stop_when_idle(&upgrade, &reply);
	return why ? attach_reply_set(&attach->reply, ATTACH_FAILED,
				      "cannot stop the gateway in %s: %s", attach->data, why)
		   : ATTACH_OK;
}
