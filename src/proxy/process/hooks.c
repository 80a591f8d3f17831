/*
 * Installs the start-up hooks (see hooks.h).
 *
 * Node.js does not start if a required file is missing, and a process may outlive its run or change
 * its user. So the hooks are not in TMPDIR, the home or the data directory. They stay in a
 * directory that everyone can read and only this user can write, under the hash of their text. A
 * file's sticky bit keeps systemd-tmpfiles from deleting it, which would free its path for other
 * users.
 */
#include "proxy/process/hooks.h"

#include "base/embed.h"
#include "base/file_io.h"
#include "base/permissions.h"
#include "proxy/process/roots.h"
#include "proxy/process/run_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define UPDATES		 ".updates"
#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

enum { CONTACTS_BYTES_MAX = 64 * 1024, FIELD_PIPE = 3 };
enum { LINK_KEPT_S = 7 * 24 * 60 * 60, DEAD_KEPT_S = 60, SWEEP_EVERY_S = 60 };

/* clang-format off */
static const struct {
	const char *name, *text;
} hook_files[] = {
	/* Coverage tools skip that directory. */
	{"node_modules/hook.cjs", EMBED_BEGIN
#embed "../../../hooks/node/hook.cjs"
	EMBED_END},
	{"sitecustomize.py", EMBED_BEGIN
#embed "../../../hooks/python/sitecustomize.py"
	EMBED_END},
	{"usercustomize.py", EMBED_BEGIN
#embed "../../../hooks/python/sitecustomize.py"
	EMBED_END},
	{"_counterfoil/__init__.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/__init__.py"
	EMBED_END},
	{"_counterfoil/bundles.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/bundles.py"
	EMBED_END},
	{"_counterfoil/children.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/children.py"
	EMBED_END},
	{"_counterfoil/clients.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/clients.py"
	EMBED_END},
	{"_counterfoil/connections.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/connections.py"
	EMBED_END},
	{"_counterfoil/deferred.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/deferred.py"
	EMBED_END},
	{"_counterfoil/event_loops.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/event_loops.py"
	EMBED_END},
	{"_counterfoil/hosts.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/hosts.py"
	EMBED_END},
	{"_counterfoil/patching.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/patching.py"
	EMBED_END},
	{"_counterfoil/resolvers.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/resolvers.py"
	EMBED_END},
	{"_counterfoil/sockets.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/sockets.py"
	EMBED_END},
	{"_counterfoil/trust.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/trust.py"
	EMBED_END},
	{"_counterfoil/tunnels.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/tunnels.py"
	EMBED_END},
	{"_counterfoil/variables.py", EMBED_BEGIN
#embed "../../../hooks/python/_counterfoil/variables.py"
	EMBED_END},
};
/* clang-format on */

enum { HOOK_FILES = sizeof(hook_files) / sizeof(hook_files[0]) };

static bool make_own_directory(const char *path)
{
	struct stat status;

	if (mkdir(path, 0755) != 0 && errno != EEXIST)
		return false;
	if (lstat(path, &status) != 0)
		return false;
	errno = EPERM;
	return S_ISDIR(status.st_mode) && status.st_uid == geteuid() &&
	       !(status.st_mode & (S_IWGRP | S_IWOTH)) &&
	       ((status.st_mode & 0755) == 0755 || chmod(path, 0755) == 0);
}

static bool holds(const char *path, struct str text)
{
	char *room = malloc(text.len + 1);
	bool is_same =
		room && str_equal(text, file_read_start(AT_FDCWD, path, O_NOFOLLOW | O_NONBLOCK,
							room, text.len + 1));

	free(room);
	return is_same;
}

/* Atomically, because other runs may be using the file. */
static bool write_hook(const char *path, struct str text)
{
	char draft[PATH_MAX];
	bool is_done;
	int fd;

	if (holds(path, text))
		return true;
	snprintf(draft, sizeof(draft), "%s.XXXXXX", path);
	fd = mkostemp(draft, O_CLOEXEC);
	if (fd < 0)
		return false;
	is_done = file_write_all(fd, text) && fchmod(fd, S_ISVTX | 0644) == 0;
	is_done = close(fd) == 0 && is_done && rename(draft, path) == 0;
	if (!is_done)
		unlink(draft);
	return is_done;
}

/* Python would create __pycache__ with the command's umask, which may let others write to it. */
static bool write_hooks(struct hooks *hooks)
{
	static const char *const directories[] = {"", "/node_modules", "/__pycache__",
						  "/_counterfoil", "/_counterfoil/__pycache__"};
	char path[HOOKS_PATH_SIZE + 64];
	struct hasher hasher;
	uint64_t version;

	hasher_init(&hasher);
	for (size_t i = 0; i < HOOK_FILES; i++)
		hasher_add_part(&hasher, str_from(hook_files[i].text));
	version = (uint64_t)hasher_end_number(&hasher);
	snprintf(hooks->python, sizeof(hooks->python), "%s/%016" PRIx64, hooks->directory, version);
	snprintf(hooks->node, sizeof(hooks->node), "%s/%016" PRIx64 "/node_modules/hook.cjs",
		 hooks->directory, version);
	for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
		snprintf(path, sizeof(path), "%s%s", hooks->python, directories[i]);
		if (!make_own_directory(path))
			return false;
	}
	for (size_t i = 0; i < HOOK_FILES; i++) {
		snprintf(path, sizeof(path), "%s/%s", hooks->python, hook_files[i].name);
		if (!write_hook(path, str_from(hook_files[i].text)))
			return false;
	}
	return true;
}

/* The hooks can open it only once it has a reader. */
static bool open_pipe(struct hooks *hooks)
{
	int fd = -1;

	if (mkfifo(hooks->pipe, 0600) != 0)
		return false;
	if (chmod(hooks->pipe, S_ISVTX | 0622) == 0)
		fd = open(hooks->pipe, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0) {
		unlink(hooks->pipe);
		return false;
	}
	if (hooks->fd >= 0)
		close(hooks->fd);
	hooks->fd = fd;
	return true;
}

static bool begin_run(struct hooks *hooks, const char *run_id)
{
	snprintf(hooks->node_roots, sizeof(hooks->node_roots), "%s/" HOOKS_RUN_PREFIX "%.40s.pem",
		 hooks->directory, run_id);
	snprintf(hooks->pipe, sizeof(hooks->pipe), "%s/%.40s", hooks->directory, run_id);
	snprintf(hooks->updates, sizeof(hooks->updates), "%s/%.40s" UPDATES, hooks->directory,
		 run_id);
	return open_pipe(hooks);
}

static bool has_lost_pipe(const struct hooks *hooks)
{
	return hooks->fd >= 0 && access(hooks->pipe, F_OK) != 0;
}

bool hooks_are_intact(const struct hooks *hooks)
{
	char path[HOOKS_PATH_SIZE + 64];

	for (size_t i = 0; i < HOOK_FILES; i++) {
		snprintf(path, sizeof(path), "%s/%s", hooks->python, hook_files[i].name);
		if (access(path, F_OK) != 0)
			return false;
	}
	return !has_lost_pipe(hooks);
}

bool hooks_restore(struct hooks *hooks)
{
	return make_own_directory(hooks->directory) &&
	       (!has_lost_pipe(hooks) || open_pipe(hooks)) && write_hooks(hooks);
}

/* Others must not be able to rename a directory in it. */
static bool is_usable_parent(const char *path)
{
	struct stat status;

	return path && path[0] == '/' && strlen(path) < HOOKS_DIRECTORY_SIZE / 2 &&
	       !path[strspn(path, PLAIN_CHARACTERS)] && stat(path, &status) == 0 &&
	       ((status.st_mode & S_ISVTX) ||
		!permissions_check(-1, path, PERMISSIONS_UNWRITABLE | PERMISSIONS_AS_IS));
}

/* If another user has taken the usual name, a random one serves this run. */
static bool choose_directory(struct hooks *hooks, const char *parent)
{
	int len = snprintf(hooks->directory, sizeof(hooks->directory), "%s/counterfoil-hooks-%u",
			   parent, (unsigned)geteuid());

	if (make_own_directory(hooks->directory))
		return true;
	snprintf(hooks->directory + len, sizeof(hooks->directory) - (size_t)len, "-XXXXXX");
	return mkdtemp(hooks->directory) && make_own_directory(hooks->directory);
}

bool hooks_install(struct hooks *hooks, const char *run_id)
{
	const char *const parents[] = {"/var/tmp", "/tmp", "/dev/shm", getenv("TMPDIR")};

	hooks->fd = -1;
	errno = EACCES;
	for (size_t i = 0; i < sizeof(parents) / sizeof(parents[0]); i++) {
		if (is_usable_parent(parents[i]) && choose_directory(hooks, parents[i]) &&
		    write_hooks(hooks) && begin_run(hooks, run_id))
			return true;
	}
	return false;
}

static void write_hosts_and_ca(const struct run_shared *shared, struct str ca_pem, struct buf *out)
{
	struct str line;

	for (size_t i = 0; i < shared->target_count; i++)
		buf_printf(out, "%s%s:%u", i ? "," : "", shared->targets[i].host.name,
			   (unsigned)shared->targets[i].host.port);
	buf_append_byte(out, ' ');
	while (ca_pem.len && str_split(&ca_pem, '\n', &line)) {
		if (!str_starts_with(line, STR("-")))
			buf_append_str(out, line);
		else if (str_starts_with(ca_pem, STR("-----BEGIN")))
			buf_append_byte(out, ',');
	}
}

void hooks_describe(const struct hooks *hooks, const struct run_shared *shared, const char *secret,
		    struct str ca_pem, struct buf *out)
{
	buf_printf(out, "%u %s %d %s ", (unsigned)shared->port, secret, (int)hooks->pid,
		   hooks->pipe);
	write_hosts_and_ca(shared, ca_pem, out);
}

bool hooks_update(const struct hooks *hooks, const struct run_shared *shared, struct str ca_pem)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = ROOTS_MAX};

	if (hooks->fd < 0)
		return true;
	write_hosts_and_ca(shared, ca_pem, &text);
	return !text.is_spoiled && make_own_directory(hooks->directory) &&
	       write_hook(hooks->updates, buf_str(&text));
}

/* Any local user can write to the pipe, so a line counts only with the secret. */
static void read_line(struct str line, struct proxy_listener *listener)
{
	struct run_report *report = &listener->link->shared->report;
	struct str secret, authority;
	struct host host;

	if (!str_split(&line, ' ', &secret) ||
	    !str_starts_with(secret, str_from(listener->secret)) ||
	    !str_split(&line, ' ', &authority) || !host_read(authority, &host))
		return;
	if (!line.len)
		contacts_add(&listener->contacts, &host);
	else if (str_equal(line, STR("http2")))
		run_report_add_direct(report, REPORT_DIRECT_HTTP2, &host, NULL);
	else if (str_equal(line, STR("proxy")))
		run_report_add_direct(report, REPORT_DIRECT_OWN_PROXY, &host, NULL);
	else if (str_equal(line, STR("address")))
		run_report_add_direct(report, REPORT_DIRECT_ADDRESS, &host, NULL);
}

void hooks_read_pipe(const struct hooks *hooks, struct proxy_listener *listener)
{
	char bytes[CONTACTS_BYTES_MAX];
	ssize_t len = hooks->fd >= 0 ? read(hooks->fd, bytes, sizeof(bytes)) : 0;
	struct str rest = len > 0 ? str_of(bytes, (size_t)len) : STR(""), line;

	while (rest.len && str_split(&rest, '\n', &line))
		read_line(line, listener);
}

void hooks_close_pipe(struct hooks *hooks)
{
	if (hooks->fd < 0)
		return;
	close(hooks->fd);
	hooks->fd = -1;
	unlink(hooks->pipe);
	unlink(hooks->updates);
}

/* A sandbox may hide a live run's pipe. It then also hides `node_roots`, which outlasts the run. */
static bool is_visible(const char *pipe)
{
	const char *run_id = strrchr(pipe, '/') + 1;
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%.*s" HOOKS_RUN_PREFIX "%s.pem", (int)(run_id - pipe), pipe,
		 run_id);
	return lstat(path, &status) == 0;
}

static bool has_ended(struct str entry)
{
	char path[HOOKS_PATH_SIZE];
	[[gnu::cleanup(file_close)]] int fd = -1;

	for (int i = 0; i < FIELD_PIPE; i++)
		entry = str_after(entry, STR(" "));
	snprintf(path, sizeof(path), "%.*s", STR_ARG(str_before(entry, ' ')));
	fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	return fd < 0 &&
	       (errno == ENXIO || (errno == ENOENT && path[0] == '/' && is_visible(path)));
}

bool hooks_have_ended(void)
{
	struct str rest = str_from(getenv("COUNTERFOIL_HOOK")), entry;
	bool have_ended = rest.len != 0;

	while (have_ended && str_split(&rest, ';', &entry))
		have_ended = has_ended(entry);
	return have_ended;
}

static void sweep_run(int directory, const char *name)
{
	char node_roots[NAME_MAX + sizeof(".pem")], updates[NAME_MAX + sizeof(UPDATES)];

	if (!run_files_sweep(directory, name))
		return;
	snprintf(node_roots, sizeof(node_roots), "%s.pem", name);
	snprintf(updates, sizeof(updates), "%s" UPDATES, name + strlen(HOOKS_RUN_PREFIX));
	unlinkat(directory, updates, 0);
	unlinkat(directory, name + strlen(HOOKS_RUN_PREFIX), 0);
	if (unlinkat(directory, node_roots, 0) == 0 &&
	    symlinkat("/dev/null", directory, node_roots) != 0)
		return;
}

/* A week of runs leaves thousands of links, which would delay every exit. */
static bool take_turn_to_sweep(int directory, time_t now_s)
{
	struct stat status;
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (fstatat(directory, "swept", &status, 0) == 0 && status.st_mtime <= now_s &&
	    status.st_mtime > now_s - SWEEP_EVERY_S)
		return false;
	fd = openat(directory, "swept", O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd >= 0)
		futimens(fd, NULL);
	return true;
}

/* A new directory may not be locked yet. */
static void sweep(const char *path, time_t now_s)
{
	[[gnu::cleanup(file_close_directory)]] DIR *directory = opendir(path);
	bool is_due = directory && take_turn_to_sweep(dirfd(directory), now_s);
	const struct dirent *entry;
	struct stat status;

	while (is_due && (entry = readdir(directory))) {
		if (!str_starts_with(str_from(entry->d_name), STR(HOOKS_RUN_PREFIX)) ||
		    fstatat(dirfd(directory), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
			continue;
		if (S_ISLNK(status.st_mode) && status.st_mtime < now_s - LINK_KEPT_S)
			unlinkat(dirfd(directory), entry->d_name, 0);
		else if (S_ISDIR(status.st_mode) && status.st_mtime < now_s - DEAD_KEPT_S)
			sweep_run(dirfd(directory), entry->d_name);
	}
}

/*
 * Node.js reads NODE_EXTRA_CA_CERTS before any hook runs, and warns if the file is missing. So a
 * link to the user's own file replaces the run's.
 */
void hooks_end(struct hooks *hooks)
{
	const char *named = getenv("NODE_EXTRA_CA_CERTS");
	char own[PATH_MAX];
	struct stat link;

	hooks_close_pipe(hooks);
	unlink(hooks->node_roots);
	if (symlink(named && realpath(named, own) ? own : "/dev/null", hooks->node_roots) == 0 &&
	    lstat(hooks->node_roots, &link) == 0)
		sweep(hooks->directory, link.st_mtime);
}
