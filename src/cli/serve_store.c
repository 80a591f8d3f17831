/*
 * A client retries at an address, so that address selects the store, wherever `serve` is started.
 * A link in each store names the last working directory, where operator commands look for it.
 */
#include "cli/serve_store.h"

#include "cli/command.h"
#include "config/settings/values.h"

#include <glob.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#define STARTED_IN "/started-in"

enum { PATH_SIZE = PATH_MAX + 128 };

/* False: the user has no home directory to write in, as under systemd's ProtectHome. */
static bool write_path(struct str address, char out[PATH_SIZE])
{
	char home[PATH_MAX];
	size_t len = sizeof(home);

	if (uv_os_homedir(home, &len) != 0 || home[0] != '/' || access(home, W_OK) != 0)
		return false;
	snprintf(out, PATH_SIZE, "%s" SERVE_STORE_PREFIX "%.*s", home, STR_ARG(address));
	return true;
}

/* Port 0 is another address at each start. */
const char *serve_store_choose(const char *listen)
{
	static char path[PATH_SIZE];
	struct settings_address address;
	struct value_refusal unused;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETTINGS_FILE_MAX};
	bool is_chosen;

	is_chosen = access(LOCAL_DIRECTORY, F_OK) != 0 &&
		    value_address(str_from(listen ? listen : SETTINGS_DEFAULT_LISTEN), &mem,
				  &address, &unused) == 0 &&
		    address.port &&
		    write_path(arena_printf(&mem, "%.*s-%u", STR_ARG(address.host), address.port),
			       path);
	return is_chosen ? path : NULL;
}

void serve_store_record_start(const struct settings_override *overrides)
{
	char link[PATH_SIZE], here[PATH_MAX];

	if (!overrides->is_data_implied || !overrides->data || local_named_directory() ||
	    !realpath(".", here))
		return;
	snprintf(link, sizeof(link), "%s" STARTED_IN, overrides->data);
	unlink(link);
	if (symlink(here, link) != 0)
		command_message("cannot create %s, so operator commands need --data", link);
}

const char *serve_store_find(bool is_started_here)
{
	static char path[PATH_SIZE];
	size_t counts[2] = {0}; /* stopped, running */
	glob_t found;

	if (access(LOCAL_DIRECTORY, F_OK) == 0 || !write_path(STR("*" STARTED_IN), path) ||
	    glob(path, 0, NULL, &found) != 0)
		return NULL;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char *data = found.gl_pathv[i];
		bool is_running;

		if (is_started_here && !local_is_same_path(data, "."))
			continue;
		*strrchr(data, '/') = '\0';
		is_running = local_is_running(data);
		counts[is_running]++;
		if (is_running || !counts[true])
			snprintf(path, sizeof(path), "%s", data);
	}
	globfree(&found);
	return counts[counts[true] > 0] == 1 ? path : NULL;
}
