/* Inspects a running server's process (see reach.h). */
#include "cli/mcp_init/reach.h"

#include "mcp/install/rewrite.h"
#include "proxy/process/procfs.h"
#include "proxy/process/program.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK	      PROGRAM_HOOKS "check"
#define HOOK_VARIABLE "COUNTERFOIL_HOOK=check"
#define GO_BUILD_INFO "\xff Go buildinf:"

enum { PROCESSES_MAX = 64, TEXT_SIZE = 256 * 1024 };

struct str reach_mark_launch(struct str record, struct arena *mem)
{
	struct str variables = str_of(record.at, str_index(record, STR("\0\0")) + 1);
	struct str node = STR(""), python = STR(""), entry, marks;
	char *out;

	for (struct str rest = variables; rest.len && str_split(&rest, '\0', &entry);) {
		if (str_starts_with(entry, STR("NODE_OPTIONS=")))
			node = str_after(entry, STR("="));
		if (str_starts_with(entry, STR("PYTHONPATH=")))
			python = str_after(entry, STR("="));
	}
	marks = arena_printf(mem,
			     "NODE_OPTIONS=--conditions=" MARK " %.*s%cPYTHONPATH=" MARK "%s%.*s%c",
			     STR_ARG(node), '\0', python.len ? ":" : "", STR_ARG(python), '\0');
	out = marks.at ? arena_alloc(mem, record.len + marks.len) : NULL;
	if (!out)
		return STR("");
	memcpy(out, record.at, variables.len);
	memcpy(out + variables.len, marks.at, marks.len);
	memcpy(out + variables.len + marks.len, record.at + variables.len,
	       record.len - variables.len);
	return str_of(out, record.len + marks.len);
}

static struct str read_link(pid_t pid, const char *name, char out[PATH_MAX])
{
	char link[64];
	ssize_t len;

	snprintf(link, sizeof(link), "/proc/%d/%s", (int)pid, name);
	len = readlink(link, out, PATH_MAX - 1);
	out[len > 0 ? len : 0] = '\0';
	return str_from(out);
}

/* The deepest process that reads the calls, such as the node below npx; or 0. */
static pid_t find_server(void)
{
	struct process_status all[PROCESSES_MAX]; /* the first is its supervisor */
	size_t count = procfs_descendants(all, PROCESSES_MAX);
	char first[PATH_MAX], own[PATH_MAX];

	if (count < 2 || !read_link(all[1].pid, "fd/0", first).len)
		return 0;
	while (count > 2 && !str_equal(read_link(all[count - 1].pid, "fd/0", own), str_from(first)))
		count--;
	return all[count - 1].pid;
}

static bool is_go_program(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat status;
	size_t size = fd >= 0 && fstat(fd, &status) == 0 ? (size_t)status.st_size : 0;
	void *bytes = size ? mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
	bool is_go =
		bytes != MAP_FAILED && memmem(bytes, size, GO_BUILD_INFO, strlen(GO_BUILD_INFO));

	if (bytes != MAP_FAILED)
		munmap(bytes, size);
	if (fd >= 0)
		close(fd);
	return is_go;
}

enum reach reach_inspect(void)
{
	static char arguments[TEXT_SIZE], environment[TEXT_SIZE] = HOOK_VARIABLE;
	char path[PATH_MAX], command[PROCESS_NAME_SIZE];
	pid_t pid = find_server();
	struct program program = {.script = STR("")};
	struct str own;

	if (!pid || !read_link(pid, "exe", path).len || !strchr(path, '/'))
		return REACH_UNKNOWN;
	/* Unlike the executable, this is the name of a script that stands for the launcher. */
	own = procfs_read(pid, "comm", command, sizeof(command));
	if (profile_obstacle(str_cut(own, str_find(own, '\n')), true))
		return REACH_ELSEWHERE;
	own = procfs_read(pid, "environ", environment + sizeof(HOOK_VARIABLE),
			  TEXT_SIZE - sizeof(HOOK_VARIABLE));
	if (!str_contains(own, STR(MARK)))
		return REACH_LOST_VARIABLES;
	program.name = str_from(strrchr(path, '/') + 1);
	program.arguments = procfs_read(pid, "cmdline", arguments, TEXT_SIZE);
	program.environment = str_of(environment, sizeof(HOOK_VARIABLE) + own.len);
	if (program_route(&program) == PROGRAM_UNWATCHED)
		return REACH_BY_HOOK;
	if (str_starts_with(program.name, STR("node"))) /* its fetch() ignores the proxy */
		return REACH_LOST_VARIABLES;
	return str_starts_with(program.name, STR("ruby")) || is_go_program(path)
		       ? REACH_NOT_LOOPBACK
		       : REACH_BY_PROXY;
}
