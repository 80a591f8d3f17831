/* A record is a list of strings that end in NUL: the directory, the variables, "", the command. */
#include "mcp/process/launch.h"

#include "attach/client.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "config/version.h"
#include "mcp/process/scope.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int open_record(const char *data, int64_t scope, int flags)
{
	char path[2 * PATH_MAX];

	snprintf(path, sizeof(path), "%s/server-%lld", data, (long long)scope);
	return file_owner_open(AT_FDCWD, path, flags | O_CLOEXEC, 0600);
}

void mcp_launch_save(const char *data, int64_t scope, char *const *command)
{
	int fd = open_record(data, scope, O_WRONLY | O_CREAT | O_EXCL);
	char directory[PATH_MAX];
	[[gnu::cleanup(buf_fini_wiped)]] struct buf record = {.max = MCP_LAUNCH_MAX};

	if (fd < 0)
		return;
	buf_printf(&record, "%s%c", getcwd(directory, sizeof(directory)) ? directory : "", '\0');
	for (char **variable = environ; *variable; variable++) {
		size_t before = record.len;

		mcp_scope_undo_run(*variable, &record);
		if (record.len > before)
			buf_append_byte(&record, '\0');
	}
	buf_append_byte(&record, '\0');
	for (; *command; command++)
		buf_append(&record, *command, strlen(*command) + 1);
	if (record.is_spoiled || write(fd, record.at, record.len) != (ssize_t)record.len)
		close(open_record(data, scope, O_WRONLY | O_TRUNC));
	close(fd);
}

struct str mcp_launch_load(const char *data, int64_t scope, struct arena *mem)
{
	char *record = arena_alloc(mem, MCP_LAUNCH_MAX);
	[[gnu::cleanup(file_close)]] int fd = record ? open_record(data, scope, O_RDONLY) : -1;
	ssize_t len = fd < 0 ? 0 : read(fd, record, MCP_LAUNCH_MAX);

	return len > 0 && !record[len - 1] ? str_of(record, (size_t)len) : STR("");
}

char *const *mcp_launch_enter(struct str record, struct arena *mem)
{
	char **command = arena_zalloc(mem, (record.len + 1) * sizeof(*command));
	struct str entry;

	if (!command || !str_split(&record, '\0', &entry) || chdir(entry.at) != 0)
		return NULL;
	clearenv();
	while (str_split(&record, '\0', &entry) && entry.len)
		putenv((char *)entry.at);
	unsetenv("COUNTERFOIL_RUN");
	unsetenv(ATTACH_DRILL_VARIABLE);
	unsetenv(RUN_CONFIG_VARIABLE);
	for (size_t i = 0; record.len && str_split(&record, '\0', &entry); i++)
		command[i] = (char *)entry.at;
	return command[0] ? command : NULL;
}
