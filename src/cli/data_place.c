/* Finding a data directory and opening its vault (see data_place.h). */
#include "cli/data_place.h"

#include "base/err.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "config/store_variables.h"
#include "store/cluster/cluster.h"

#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

/* `serve` has a relative data directory in its working directory, and `run` beside the file. */
static bool is_only_beside(const char *file, struct settings *settings)
{
	const char *here = arena_printf(&settings->mem, "%s/admin-token", settings->data.at).at;
	const char *beside = arena_printf(&settings->mem, "%.*s/%s/" ATTACH_FILE,
					  (int)(strrchr(file, '/') - file), file, settings->data.at)
				     .at;

	return here && beside && here[0] != '/' && access(here, F_OK) != 0 &&
	       access(beside, F_OK) == 0;
}

/* A file that `serve` cannot use may be for `run`: without upstreams, and with paths beside it. */
static int load(const char *config, struct data_place *place)
{
	bool is_found = local_is_found_file(config);
	const struct settings_override for_serve = {.trust.origin =
							    is_found ? FILE_FOUND : FILE_NAMED};
	const struct settings_override for_run = {.is_background = true, .trust = for_serve.trust};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	char path[PATH_MAX];
	int r;

	if (is_found && found_file_confirm(config, NULL, false) != EXIT_DONE)
		return EXIT_USAGE;
	r = settings_load(config, &for_serve, &place->settings, &report);
	if (r >= 0 && realpath(config, path) &&
	    (r != 0 || (is_found && str_starts_with(str_from(config), STR("../"))) ||
	     is_only_beside(path, place->settings))) {
		settings_free(place->settings);
		place->settings = NULL;
		settings_report_fini(&report);
		r = settings_load(path, &for_run, &place->settings, &report);
		if (r == 0 && place->settings->data.at[0] != '/')
			place->settings->data =
				arena_printf(&place->settings->mem, "%s/%s", dirname(path),
					     place->settings->data.at);
	}
	if (r == SETTINGS_WRONG)
		settings_report_print(&report, stderr);
	else if (r < 0)
		command_message("%s", fail_text(r));
	return r == 0 && place->settings->data.at ? EXIT_DONE : EXIT_USAGE;
}

static int load_without_file(struct data_place *place)
{
	const struct settings_override overrides = {.is_background = true};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};

	if (settings_load(NULL, &overrides, &place->settings, &report) == 0)
		return EXIT_DONE;
	return command_failed("%s", fail_text(FAIL_MEMORY));
}

int data_place_find(const char *config, const char *data, struct data_place *out)
{
	int r;

	if (!config && !data)
		data = local_default_directory(&config);
	*out = (struct data_place){.data = "counterfoil-data"};
	r = config ? load(config, out) : store_variables() ? load_without_file(out) : EXIT_DONE;
	if (r != EXIT_DONE)
		return r;
	if (out->settings) {
		out->data = out->settings->data.at;
		out->master = out->settings->master_key;
	}
	if (data)
		out->data = store_variables_directory(data, out->shared_data);
	if (store_variables() && store_variables()->url)
		out->master.remote = cluster_vault(store_variables()->url);
	if (snprintf(out->keys, sizeof(out->keys), "%s/keys", out->data) < (int)sizeof(out->keys))
		return EXIT_DONE;
	return command_rejected("path too long: %s", out->data);
}

void data_place_fini(struct data_place *place)
{
	settings_free(place->settings);
}

/* With the store's variables, the vault comes from the database, also on a new machine. */
static int prepare_shared(const struct data_place *place)
{
	if (store_variables()->url)
		return local_make_directory(place->keys);
	return command_failed(
		"a run does not pass on the store's secrets; use this command outside it");
}

int data_place_database(const struct data_place *place, const char **out_url)
{
	const struct settings *settings = place->settings;

	*out_url = settings && settings->store == SETTINGS_STORE_POSTGRESQL ? settings->store_url.at
									    : NULL;
	if (store_variables())
		return prepare_shared(place);
	if (*out_url && !cluster_owns_directory(place->data))
		command_message("no gateway has used %s with PostgreSQL: pass a gateway's data "
				"directory as --data",
				place->data);
	else if (!*out_url && cluster_owns_directory(place->data))
		command_message("%s belongs to a PostgreSQL store: pass --config with a file that "
				"sets store and master_key",
				place->data);
	else
		return EXIT_DONE;
	return EXIT_NOT_SO;
}

int data_place_require_vault(const struct data_place *place, struct vault **out_vault)
{
	int status = data_place_vault(place, out_vault);

	if (status != EXIT_DONE || *out_vault)
		return status;
	return command_failed(
		"there is no vault in %s: the gateway creates one when it first starts",
		place->keys);
}

int data_place_vault(const struct data_place *place, struct vault **out_vault)
{
	char why[DATA_PATH_MAX + 512];
	int r;

	*out_vault = NULL;
	if (store_variables() && prepare_shared(place) != EXIT_DONE)
		return EXIT_NOT_SO;
	r = vault_open_there(place->keys, &place->master, &env_machine, out_vault, why,
			     sizeof(why));
	if (r == 0 || r == VAULT_ABSENT)
		return EXIT_DONE;
	return command_failed("%s%s", why,
			      place->settings ? ""
					      : " (use --config FILE to locate the master key)");
}
