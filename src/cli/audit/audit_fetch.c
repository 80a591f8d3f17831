/* Gets the audit log of runs that share a database (see audit_fetch.h). */
#include "cli/audit/audit_fetch.h"

#include "attach/client.h"
#include "cli/admin/admin_client.h"
#include "config/store_variables.h"
#include "store/cluster/cluster.h"

#include <string.h>

enum { OPTION_DATA, OPTION_CONFIG }; /* of ADMIN_OPTIONS */

/* `serve` has its own copy, and any other directory may be a log that somebody has copied. */
static bool belongs_to_runs(const char *data)
{
	struct attach_hello unused;
	char room[PATH_MAX];

	if (cluster_owns_directory(data))
		return attach_background_config(data, &unused);
	return store_variables() && strcmp(store_variables_directory(data, room), data) == 0;
}

int audit_find_place(const char *config, const char *data, struct data_place *out)
{
	static const struct command_option options[] = {ADMIN_OPTIONS};
	static const struct command command = {
		.name = "audit", .options = options, .option_count = ADMIN_OPTION_COUNT};
	struct command_call call = {&command};
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int status = data_place_find(config, data, out);

	if (status != EXIT_DONE || !belongs_to_runs(out->data))
		return status;
	if (config && !data)
		call.options[OPTION_CONFIG] = config;
	else
		call.options[OPTION_DATA] = out->data;
	status = admin_client_open(&client, &call);
	return status == EXIT_DONE ? admin_ask(&client, "GET", STR("/api/audit/status"), STR(""))
				   : status;
}
