/*
 * Adds Git's configured roots when Git opens its CA file (see git_roots.h).
 *
 * They depend on the repository, the URL and `git -c`, so they are not known when the run starts. A
 * lease (fcntl(2)) holds up the process that opens the file. `git config` then names the roots of
 * each transfer in progress. A new file takes the path, so that later transfers do not trust them.
 * On a file system without leases, Git has only the usual roots.
 */
#include "proxy/process/git_roots.h"

#include "base/exec.h"
#include "base/file_io.h"
#include "proxy/process/child.h"
#include "proxy/process/procfs.h"
#include "proxy/process/roots.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ENVIRONMENT_SIZE = 256 * 1024, VARIABLES_MAX = 256, GIT_CONFIG_S = 5 };

static bool create(struct git_roots *roots)
{
	char draft[PATH_MAX];
	off_t offset = 0;
	bool is_leased;
	int fd;

	snprintf(draft, sizeof(draft), "%s.XXXXXX", roots->path);
	fd = mkostemp(draft, O_CLOEXEC);
	if (fd < 0)
		return false;
	is_leased =
		fcntl(fd, F_SETSIG, CHILD_FILE_SIGNAL) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0;
	if (sendfile(fd, roots->usual, &offset, ROOTS_MAX) < 0 || fchmod(fd, S_ISVTX | 0644) != 0 ||
	    rename(draft, roots->path) != 0) {
		unlink(draft);
		close(fd);
		return false;
	}
	roots->fd = fd;
	roots->is_leased = is_leased;
	return true;
}

bool git_roots_open(struct git_roots *roots, const char *path, int usual)
{
	*roots = (struct git_roots){.path = path, .usual = usual, .fd = -1};
	return create(roots);
}

void git_roots_renew(struct git_roots *roots)
{
	int old = roots->fd;

	if (roots->path && create(roots))
		close(old);
}

void git_roots_restore(struct git_roots *roots)
{
	if (roots->path && access(roots->path, F_OK) != 0)
		git_roots_renew(roots);
}

/* The process may be in a sandbox, so none of its variables may make Git load or write a file. */
static void select_variables(struct str environment, char *out[VARIABLES_MAX])
{
	static const char *const kept[] = {
		"GIT_CONFIG_", "GIT_DIR=", "GIT_COMMON_DIR=", "HOME=", "XDG_CONFIG_HOME="};
	static const char *const no_traces[] = {"GIT_TRACE2=0", "GIT_TRACE2_EVENT=0",
						"GIT_TRACE2_PERF=0"};
	size_t count = sizeof(no_traces) / sizeof(no_traces[0]);
	struct str entry;

	memcpy((void *)out, (const void *)no_traces, sizeof(no_traces));
	while (count < VARIABLES_MAX - 1 && str_split(&environment, '\0', &entry)) {
		for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
			if (str_starts_with(entry, str_from(kept[i])))
				out[count++] = (char *)(uintptr_t)entry.at;
		}
	}
	out[count] = NULL;
}

/* `url` may be NULL. */
[[noreturn]] static void exec_git_config(const char *directory, const char *url,
					 char *const *variables, int out_fd)
{
	const char *command[] = {"git",
				 "-C",
				 directory,
				 "config",
				 "--null",
				 "--path",
				 url ? "--get-urlmatch" : "--get",
				 "http.sslCAInfo",
				 url,
				 NULL};
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	alarm(GIT_CONFIG_S);
	if (dup2(out_fd, STDOUT_FILENO) >= 0 &&
	    dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO) >= 0)
		exec_command((char *const *)(uintptr_t)command, variables);
	_exit(1);
}

/* A remote helper's last argument is its URL. NULL for Git LFS. */
static const char *find_url(struct str arguments)
{
	const char *url = NULL;
	struct str word;

	while (str_split(&arguments, '\0', &word)) {
		if (str_starts_with(word, STR("http")) && str_contains(word, STR("://")))
			url = word.at;
	}
	return url;
}

static void add_configured(pid_t pid, struct str environment, struct buf *out)
{
	char arguments[2 * PATH_MAX], path[2 * PATH_MAX], value[PATH_MAX] = "";
	const char *url = find_url(procfs_read(pid, "cmdline", arguments, sizeof(arguments)));
	char *variables[VARIABLES_MAX];
	int ends[2];
	pid_t git;

	select_variables(environment, variables);
	snprintf(path, sizeof(path), "/proc/%d/cwd", (int)pid);
	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	git = fork();
	if (git == 0)
		exec_git_config(path, url, variables, ends[1]);
	close(ends[1]);
	if (read(ends[0], value, sizeof(value) - 1) > 0 && value[0]) {
		snprintf(path, sizeof(path), "/proc/%d/%s%s", (int)pid,
			 value[0] == '/' ? "root" : "cwd/", value);
		roots_add_path(path, out);
	}
	close(ends[0]);
	if (git > 0)
		waitpid(git, NULL, 0);
}

static bool is_transfer(pid_t pid)
{
	char text[PROCESS_NAME_SIZE];
	struct str name = procfs_read(pid, "comm", text, sizeof(text));

	return str_starts_with(name, STR("git-remote-http")) || str_equal(name, STR("git-lfs\n"));
}

/* A process can have the run's variables without descending from it, as in an older tmux server. */
static void add_of_transfers(const char *path, struct buf *out)
{
	[[gnu::cleanup(file_close_directory)]] DIR *processes = opendir("/proc");
	char *text = malloc(ENVIRONMENT_SIZE);
	const struct dirent *entry;

	while (processes && text && (entry = readdir(processes))) {
		struct str environment;
		struct stat status;
		uint64_t pid;

		if (!str_to_u64(str_from(entry->d_name), INT32_MAX, &pid) ||
		    !is_transfer((pid_t)pid) ||
		    fstatat(dirfd(processes), entry->d_name, &status, 0) != 0 ||
		    (status.st_uid != geteuid() && !procfs_is_descendant((pid_t)pid)))
			continue;
		environment = procfs_read((pid_t)pid, "environ", text, ENVIRONMENT_SIZE);
		if (str_equal(procfs_variable(environment, GIT_ROOTS_VARIABLE), str_from(path)))
			add_configured((pid_t)pid, environment, out);
	}
	free(text);
}

/* The path changes first, so every process that gets the old file is already there to be found. */
void git_roots_serve(struct git_roots *roots)
{
	int awaited = roots->fd;
	[[gnu::cleanup(buf_fini)]] struct buf configured = {.max = ROOTS_MAX};

	if (!roots->is_leased || fcntl(awaited, F_GETLEASE) == F_WRLCK)
		return;
	if (!create(roots))
		roots->is_leased = false;
	add_of_transfers(roots->path, &configured);
	(void)file_write_all(awaited, buf_str(&configured)); /* git then reports the certificate */
	fcntl(awaited, F_SETLEASE, F_UNLCK);
	if (awaited != roots->fd)
		close(awaited);
}
