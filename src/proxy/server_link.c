/*
 * Links a wrapped server to its runs (see server_link.h).
 *
 * Nothing here can fail the server. Without a link, the gateway only holds more retries.
 */
#include "proxy/server_link.h"

#include "base/buf.h"
#include "base/file_owner.h"
#include "proxy/egress.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_PREFIX   "mcp-flags-"
#define HOOK_VARIABLE "COUNTERFOIL_HOOK="

enum { RUNS_MAX = 8, RUNS_TEXT_MAX = 8192, VARIABLE_MAX = 1024 * 1024, SECRET_MIN = 32 };
enum { FIELD_SECRET = 1, FIELD_PIPE = 3 };

/* One run in COUNTERFOIL_HOOK. */
struct entry {
	struct str shown;  /* the secret, with any ID */
	struct str secret; /* without it */
	uint64_t id;
	struct str pipe, rules;
	char data[PATH_MAX]; /* empty for a run of an older release */
};

static void read_entry(struct str text, struct entry *out);
static struct str value_of(char *const *variables, struct str prefix);
static void proxy_loopback(char **variables, struct arena *mem);
static void add_id(char **variables, const struct entry *entry, uint64_t id, struct arena *mem);

/* A run or wrapper that a server has started takes connections that the gateway cannot attribute.
 */
static void hide_other_server(const struct entry *entry)
{
	int fd = server_link_open(entry->data, entry->id);

	server_link_set(fd, SERVER_UNOBSERVABLE);
	if (fd >= 0)
		close(fd);
}

void server_link_environment(char **variables, const char *data, uint64_t id, struct arena *mem)
{
	struct str rest = value_of(variables, STR(HOOK_VARIABLE)), text;
	char canonical[PATH_MAX];
	int fd = realpath(data, canonical) ? server_link_open(canonical, id) : -1;
	bool is_linking = fd >= 0;
	struct entry entry;
	struct buf runs;

	buf_init(&runs, RUNS_TEXT_MAX);
	for (size_t count = 0; rest.len && str_split(&rest, ';', &text); count++) {
		read_entry(text, &entry);
		is_linking = is_linking && count < RUNS_MAX && entry.secret.len >= SECRET_MIN &&
			     strcmp(entry.data, canonical) == 0;
		if (entry.id && !(is_linking && entry.id == id))
			hide_other_server(&entry);
		if (!is_linking)
			continue;
		add_id(variables, &entry, id, mem);
		buf_printf(&runs, "%.*s %.*s\n", STR_ARG(entry.rules), STR_ARG(entry.pipe));
	}
	if (runs.len)
		proxy_loopback(variables, mem);
	if (runs.is_spoiled ||
	    (runs.len && pwrite(fd, runs.at, runs.len, SERVER_FLAGS) != (ssize_t)runs.len))
		server_link_set(fd, SERVER_UNOBSERVABLE);
	buf_fini(&runs);
	if (fd >= 0)
		close(fd);
}

static struct str value_of(char *const *variables, struct str prefix)
{
	for (; *variables; variables++) {
		if (str_starts_with(str_from(*variables), prefix))
			return str_from(*variables + prefix.len);
	}
	return STR("");
}

static bool is_added_by_run(char *const *variables, struct str entry)
{
	return no_proxy_has(STR(NO_PROXY_LOOPBACK), entry) &&
	       !no_proxy_has(value_of(variables, STR("COUNTERFOIL_SAVED_NO_PROXY=")), entry) &&
	       !no_proxy_has(value_of(variables, STR("COUNTERFOIL_SAVED_no_proxy=")), entry);
}

/* A call that wrote to a local service must not run again, so the listener has to see that. */
static void proxy_loopback(char **variables, struct arena *mem)
{
	const struct str prefix = STR("no_proxy=");

	for (char **variable = variables; *variable; variable++) {
		struct str list = str_from(*variable), entry, changed;
		struct buf kept;

		if (!str_starts_with_nocase(list, prefix))
			continue;
		list = str_from_index(list, prefix.len);
		buf_init(&kept, VARIABLE_MAX);
		while (no_proxy_next(&list, &entry)) {
			if (!is_added_by_run(variables, entry))
				no_proxy_add(&kept, entry);
		}
		changed = arena_printf(mem, "%.*s%.*s", (int)prefix.len, *variable, (int)kept.len,
				       kept.len ? kept.at : "");
		if (changed.at)
			*variable = (char *)(uintptr_t)changed.at;
		buf_fini(&kept);
	}
}

static void read_data(struct str hex, char out[PATH_MAX])
{
	size_t len = hex.len / 2;

	if (len >= PATH_MAX || !hex_read(hex, (uint8_t *)out, len))
		len = 0;
	out[len] = '\0';
}

static void read_entry(struct str text, struct entry *out)
{
	struct str field;

	*out = (struct entry){.shown = STR(""), .pipe = STR(""), .rules = STR("")};
	for (size_t i = 0; text.len && str_split(&text, ' ', &field); i++) {
		if (i == FIELD_SECRET)
			out->shown = field;
		else if (i == FIELD_PIPE)
			out->pipe = field;
		else if (str_starts_with(field, STR("rules=")))
			out->rules = field;
		else if (str_starts_with(field, STR("data=")))
			read_data(str_from_index(field, strlen("data=")), out->data);
	}
	out->secret = str_of(out->shown.at, str_find(out->shown, '.'));
	if (!str_to_u64(str_from_index(out->shown, out->secret.len + 1), UINT64_MAX, &out->id))
		out->id = 0;
}

static void add_id(char **variables, const struct entry *entry, uint64_t id, struct arena *mem)
{
	for (; *variables; variables++) {
		const char *at = *variables, *found;
		struct str changed = {0};
		struct buf text;

		buf_init(&text, VARIABLE_MAX);
		while ((found = memmem(at, strlen(at), entry->shown.at, entry->shown.len))) {
			buf_append(&text, at, (size_t)(found - at));
			buf_printf(&text, "%.*s.%" PRIu64, STR_ARG(entry->secret), id);
			at = found + entry->shown.len;
		}
		if (text.len && !text.is_spoiled)
			changed = arena_printf(mem, "%.*s%s", STR_ARG(buf_str(&text)), at);
		if (changed.at)
			*variables = (char *)(uintptr_t)changed.at;
		buf_fini_wiped(&text);
	}
}

/* The file */

uint64_t server_link_id(int input_fd)
{
	struct stat status;

	return fstat(input_fd, &status) == 0 && S_ISFIFO(status.st_mode) ? status.st_ino : 0;
}

static const char *path_of(const char *data, uint64_t id, char out[PATH_MAX])
{
	return snprintf(out, PATH_MAX, "%s/" FILE_PREFIX "%" PRIu64, data, id) < PATH_MAX ? out
											  : "";
}

/* The flags are written now, so that a full disk cannot keep one from being set. */
void server_link_create(const char *data, uint64_t id)
{
	char path[PATH_MAX];
	int fd = file_owner_open(AT_FDCWD, path_of(data, id, path),
				 O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	if (!id || write(fd, "00", SERVER_FLAGS) != SERVER_FLAGS)
		unlink(path);
	close(fd);
}

int server_link_open(const char *data, uint64_t id)
{
	char path[PATH_MAX];

	return open(path_of(data, id, path), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
}

/* An empty file counts as having every flag. */
void server_link_set(int fd, enum server_flag flag)
{
	if (fd >= 0 && pwrite(fd, "1", 1, flag) != 1 && ftruncate(fd, 0) != 0)
		return;
}

bool server_link_take_elsewhere(int fd)
{
	char flags[SERVER_FLAGS];

	if (pread(fd, flags, sizeof(flags), 0) != sizeof(flags))
		return true;
	if (flags[SERVER_SENT_ELSEWHERE] == '0')
		return flags[SERVER_UNOBSERVABLE] != '0';
	if (pwrite(fd, "0", 1, SERVER_SENT_ELSEWHERE) != 1)
		server_link_set(fd, SERVER_UNOBSERVABLE);
	return true;
}

/* Once a run has ended, the hooks connect directly. */
static bool is_live(struct str pipe)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%.*s", STR_ARG(pipe));
	fd = open(path, O_WRONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

bool server_link_has_run(int fd)
{
	char first;

	return fd >= 0 && pread(fd, &first, 1, SERVER_FLAGS) == 1;
}

int64_t server_link_rules(int fd)
{
	char bytes[SERVER_FLAGS + RUNS_TEXT_MAX];
	ssize_t len = pread(fd, bytes, sizeof(bytes), 0);
	struct str rest, line, rules;
	struct hasher hasher;

	if (len <= SERVER_FLAGS || bytes[SERVER_UNOBSERVABLE] != '0')
		return 0;
	hasher_init(&hasher);
	rest = str_of(bytes + SERVER_FLAGS, (size_t)len - SERVER_FLAGS);
	while (rest.len && str_split(&rest, '\n', &line)) {
		if (!str_split(&line, ' ', &rules) || !line.len || !is_live(line))
			return 0;
		hasher_add_part(&hasher, rules);
	}
	return hasher_end_number(&hasher);
}

void server_link_delete(const char *data, uint64_t id)
{
	char path[PATH_MAX];

	unlink(path_of(data, id, path));
}

void server_link_delete_all(const char *data)
{
	DIR *directory = opendir(data);
	const struct dirent *entry;

	if (!directory)
		return;
	while ((entry = readdir(directory))) {
		if (str_starts_with(str_from(entry->d_name), STR(FILE_PREFIX)))
			unlinkat(dirfd(directory), entry->d_name, 0);
	}
	closedir(directory);
}
