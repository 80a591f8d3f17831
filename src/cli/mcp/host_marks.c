/* Names, stores and finds marks (see host_marks.h). */
#include "cli/mcp/host_marks.h"

#include "base/hash.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "mcp/install/host_file.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

int64_t host_mark(const char *real_path, const struct rewrite_entry *entry, struct str url)
{
	struct hasher hasher = hasher_of(str_from(real_path));

	hasher_add_part(&hasher, entry ? entry->project : STR(""));
	hasher_add_part(&hasher, entry ? entry->name : STR(""));
	hasher_add_part(&hasher, url);
	return hasher_end_number(&hasher);
}

static bool locate(int64_t mark, char out[PATH_MAX])
{
	char suffix[sizeof(HOST_MARKS "/0123456789abcdef")];

	snprintf(suffix, sizeof(suffix), HOST_MARKS "/%llx", (unsigned long long)mark);
	return host_location_directory(&(struct host_location){.directory = suffix}, out);
}

void host_mark_set(int64_t mark, const char *target)
{
	char path[PATH_MAX], parent[PATH_MAX];

	if (!locate(mark, path))
		return;
	if (!target)
		unlink(path);
	else if (local_make_directory(dirname(memcpy(parent, path, PATH_MAX))) == EXIT_DONE &&
		 symlink(target, path) != 0 && errno != EEXIST)
		command_message("cannot create %s: %s", path, strerror(errno));
}

bool host_mark_is_set(int64_t mark)
{
	char path[PATH_MAX];

	return locate(mark, path) && lstat(path, &(struct stat){0}) == 0;
}
