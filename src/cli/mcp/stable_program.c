/* Names the installed program, or keeps a copy of it up to date (see stable_program.h). */
#include "cli/mcp/stable_program.h"

#include "cli/command.h"
#include "cli/mcp/host_entries.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#define SELF "/proc/self/exe"
#define NAME "counterfoil"
#define PART NAME ".part"
/* XDG_DATA_HOME is ignored: a sandboxed terminal points it at a directory that its upgrades move.
 */
#define COPY "/.local/share/counterfoil/bin/" NAME

enum { CHUNK_SIZE = 16 * 1024 };

static bool below_home(const char *suffix, char out[PATH_MAX])
{
	size_t len = PATH_MAX - strlen(suffix) - 1;

	if (uv_os_homedir(out, &len) != 0 || out[0] != '/')
		return false;
	memcpy(out + len, suffix, strlen(suffix) + 1);
	return true;
}

static bool leads_to(const char *path, const char *self)
{
	char target[PATH_MAX];

	return realpath(path, target) && strcmp(target, self) == 0;
}

/* A developer's hosts follow each new build. */
static bool is_in_build_directory(const char *self)
{
	char path[PATH_MAX + sizeof("/build.ninja")];

	snprintf(path, sizeof(path), "%.*s/build.ninja", (int)(strrchr(self, '/') - self), self);
	return access(path, F_OK) == 0;
}

/* An administrator's link is trusted. One in the home directory may lead into any cache. */
static bool find_installed(char out[PATH_MAX])
{
	static const char *const system_paths[] = {"/usr/local/bin/" NAME, "/usr/bin/" NAME};
	char self[PATH_MAX];
	struct stat status;

	if (!realpath(SELF, self))
		return false;
	for (size_t i = 0; i < sizeof(system_paths) / sizeof(system_paths[0]); i++) {
		snprintf(out, PATH_MAX, "%s", system_paths[i]);
		if (leads_to(out, self))
			return true;
	}
	if (below_home("/.local/bin/" NAME, out) && lstat(out, &status) == 0 &&
	    S_ISREG(status.st_mode) && leads_to(out, self))
		return true;
	memcpy(out, self, PATH_MAX);
	return is_in_build_directory(self);
}

bool stable_program_find(char out[PATH_MAX])
{
	if (access(SELF, F_OK) != 0) {
		command_message("cannot find the path of this program; mount /proc");
		return false;
	}
	if (find_installed(out) || below_home(COPY, out))
		return true;
	command_message("cannot find a home directory for a copy of this program; set HOME to an "
			"absolute path, or install the program in /usr/local/bin");
	return false;
}

/* Compares the contents, because two builds can have one version number. */
static bool is_current(int self, const char *path)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	bool is_same = fd >= 0 && access(path, X_OK) == 0;
	char ours[CHUNK_SIZE], theirs[CHUNK_SIZE];
	ssize_t len = 1;

	for (off_t at = 0; is_same && len > 0; at += len) {
		len = pread(self, ours, sizeof(ours), at);
		is_same = len >= 0 && pread(fd, theirs, sizeof(theirs), at) == len &&
			  memcmp(ours, theirs, (size_t)len) == 0;
	}
	if (fd >= 0)
		close(fd);
	return is_same;
}

static int open_parent(const char *path)
{
	char parent[PATH_MAX] = "";

	for (const char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		snprintf(parent, sizeof(parent), "%.*s", (int)(slash - path), path);
		if (mkdir(parent, 0755) != 0 && errno != EEXIST)
			return -1;
	}
	return open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static bool write_part(int self, int directory)
{
	int fd = openat(directory, PART, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700);
	char bytes[CHUNK_SIZE];
	ssize_t len = 1;
	bool is_written;

	if (fd < 0)
		return false;
	for (off_t at = 0; len > 0; at += len) {
		len = pread(self, bytes, sizeof(bytes), at);
		if (len > 0)
			len = write(fd, bytes, (size_t)len);
	}
	is_written = len == 0 && fchmod(fd, 0755) == 0 && fsync(fd) == 0;
	return close(fd) == 0 && is_written;
}

/* NULL, or what went wrong. The lock lets each run remove the part that a killed one left. */
static const char *copy(int self, const char *path)
{
	int directory = open_parent(path);
	const char *error = NULL;

	if (directory < 0)
		return strerror(errno);
	flock(directory, LOCK_EX); /* if there are no locks, O_EXCL still separates two runs */
	unlinkat(directory, PART, 0);
	if (!write_part(self, directory))
		error = strerror(errno);
	else if (faccessat(directory, PART, X_OK, 0) != 0)
		error = "its file system does not allow programs";
	if (!error && renameat(directory, PART, directory, NAME) != 0)
		error = strerror(errno);
	if (error)
		unlinkat(directory, PART, 0);
	else
		fsync(directory);
	close(directory);
	return error;
}

enum stable_update stable_program_update(const char *path, bool is_dry_run)
{
	char copy_path[PATH_MAX];
	const char *error = NULL;
	bool is_needed;
	int self;

	if (!below_home(COPY, copy_path) || strcmp(path, copy_path) != 0)
		return STABLE_UNCHANGED;
	self = open(SELF, O_RDONLY | O_CLOEXEC);
	is_needed = self < 0 || !is_current(self, path);
	if (is_needed && !is_dry_run)
		error = self < 0 ? strerror(errno) : copy(self, path);
	if (self >= 0)
		close(self);
	if (error) {
		command_message("cannot copy this program to %s: %s; fix that, or install the "
				"program in /usr/local/bin",
				path, error);
		return STABLE_FAILED;
	}
	if (!is_needed)
		return STABLE_UNCHANGED;
	host_print("%s this program to %s, for the hosts to start. Run mcp install again after "
		   "each upgrade.",
		   is_dry_run ? "Would copy" : "Copied", isatty(STDOUT_FILENO) ? "~" COPY : path);
	return STABLE_COPIED;
}
