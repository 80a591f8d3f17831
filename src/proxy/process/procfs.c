/* Reads /proc (see procfs.h). The formats are those of proc(5). */
#include "proxy/process/procfs.h"
#include "base/file_io.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 128, STAT_SIZE = 2048, LIST_SIZE = 8192, ANCESTORS_MAX = 64 };
enum { DESCENDANTS_MAX = 4096, SEARCHES = 3 };
enum { FIELD_NAME = 2, FIELD_PARENT = 4, FIELD_THREADS = 20, FIELD_CODE = 26, FIELD_ENV_END = 51 };

struct str procfs_read(pid_t pid, const char *name, char *out, size_t size)
{
	char path[PATH_MAX];
	size_t len;

	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
	len = file_read_start(AT_FDCWD, path, 0, out, size - 1).len;
	out[len] = '\0';
	return str_of(out, len);
}

struct str procfs_read_file(pid_t pid, struct str file, char *out, size_t size)
{
	char path[PATH_MAX];
	size_t start = (size_t)snprintf(path, sizeof(path), "/proc/%d/", (int)pid);
	struct stat status;

	snprintf(path + start, sizeof(path) - start, "%s/%.*s",
		 str_starts_with(file, STR("/")) ? "root" : "cwd", STR_ARG(file));
	return file.len && stat(path, &status) == 0 && S_ISREG(status.st_mode)
		       ? procfs_read(pid, path + start, out, size)
		       : STR("");
}

DIR *procfs_open_directory(pid_t pid, const char *name)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
	return opendir(path);
}

/* The name is in parentheses, and may contain any byte. */
bool procfs_parse_status(struct str text, struct process_status *out)
{
	const char *last = text.len ? memrchr(text.at, ')', text.len) : NULL;
	size_t name_end = last ? (size_t)(last - text.at) : 0;
	struct str rest = str_from_index(text, name_end), field;
	uint64_t fields[FIELD_ENV_END + 1] = {0};

	if (!last)
		return false;
	for (size_t i = FIELD_NAME; i <= FIELD_ENV_END && str_split(&rest, ' ', &field); i++) {
		if (!str_to_u64(field, INT64_MAX, &fields[i]))
			fields[i] = 0;
	}
	out->parent = (pid_t)(fields[FIELD_PARENT] & INT32_MAX);
	out->threads = fields[FIELD_THREADS];
	/* exec() sets the address of the code last. */
	out->image = fields[FIELD_CODE] && fields[FIELD_ENV_END]
			     ? fields[FIELD_CODE] + fields[FIELD_ENV_END]
			     : 0;
	return true;
}

bool procfs_status(pid_t pid, struct process_status *out)
{
	char text[STAT_SIZE];

	out->pid = pid;
	return procfs_parse_status(procfs_read(pid, "stat", text, sizeof(text)), out);
}

struct str procfs_variable(struct str environment, const char *name)
{
	struct str entry;

	while (str_split(&environment, '\0', &entry)) {
		if (str_equal(str_before(entry, '='), str_from(name)))
			return str_after(entry, STR("="));
	}
	return STR("");
}

pid_t procfs_parent(pid_t pid)
{
	struct process_status status;

	return procfs_status(pid, &status) ? status.parent : 0;
}

bool procfs_is_descendant(pid_t pid)
{
	for (int i = 0; pid > 0 && pid != getpid() && i < ANCESTORS_MAX; i++)
		pid = procfs_parent(pid);
	return pid == getpid();
}

static bool is_background_gateway(pid_t pid)
{
	char text[LIST_SIZE];

	return str_starts_with(
		str_after(procfs_read(pid, "cmdline", text, sizeof(text)), STR("\0")),
		STR("serve\0--background\0--data\0"));
}

/* These two return how many children they have listed. */

static size_t list_of_thread(pid_t pid, uint64_t thread, struct process_status *out, size_t max)
{
	char name[PATH_SIZE / 2], text[LIST_SIZE];
	struct str rest, word;
	size_t count = 0;
	uint64_t child;

	snprintf(name, sizeof(name), "task/%d/children", (int)thread);
	rest = procfs_read(pid, name, text, sizeof(text));
	while (count < max && str_split(&rest, ' ', &word)) {
		if (str_to_u64(word, INT32_MAX, &child) &&
		    procfs_status((pid_t)child, &out[count]) && out[count].parent == pid &&
		    !is_background_gateway((pid_t)child))
			count++;
	}
	return count;
}

static size_t list_of_process(const struct process_status *parent, struct process_status *out,
			      size_t max)
{
	[[gnu::cleanup(file_close_directory)]] DIR *threads =
		parent->threads > 1 ? procfs_open_directory(parent->pid, "task") : NULL;
	const struct dirent *entry;
	size_t count = 0;
	uint64_t thread;

	if (!threads)
		return list_of_thread(parent->pid, (uint64_t)parent->pid, out, max);
	while ((entry = readdir(threads))) {
		if (str_to_u64(str_from(entry->d_name), INT32_MAX, &thread))
			count += list_of_thread(parent->pid, thread, out + count, max - count);
	}
	return count;
}

/* The main thread starts the command, and adopts orphans. */
size_t procfs_descendants(struct process_status *out, size_t max)
{
	size_t count = list_of_thread(getpid(), (uint64_t)getpid(), out, max);

	for (size_t i = 0; i < count && count < max; i++)
		count += list_of_process(&out[i], out + count, max - count);
	return count;
}

static bool has_socket(pid_t pid, const char *wanted)
{
	[[gnu::cleanup(file_close_directory)]] DIR *descriptors = procfs_open_directory(pid, "fd");
	const struct dirent *entry;

	while (descriptors && (entry = readdir(descriptors))) {
		char link[PATH_SIZE] = "";

		if (readlinkat(dirfd(descriptors), entry->d_name, link, sizeof(link) - 1) > 0 &&
		    strcmp(link, wanted) == 0)
			return true;
	}
	return false;
}

/* A list of children may skip one while another exits. The newest are the likeliest clients. */
bool procfs_descendant_has_socket(uint32_t inode)
{
	struct process_status found[DESCENDANTS_MAX];
	char wanted[PATH_SIZE];

	snprintf(wanted, sizeof(wanted), "socket:[%u]", inode);
	for (int search = 0; inode && search < SEARCHES; search++) {
		for (size_t i = procfs_descendants(found, DESCENDANTS_MAX); i-- > 0;) {
			if (has_socket(found[i].pid, wanted))
				return true;
		}
	}
	return false;
}
