/*
 * The `store` setting and what a shared store requires. Its value may contain a password, so no
 * message quotes it.
 */
#include "config/settings/table.h"

#include "config/store_variables.h"
#include "core/name_words.h"

bool section_is_local(struct str name)
{
	return name_is_exactly_among(name, "listen admin data store store_lease threads tls "
					   "admin_tls insecure master_key log limits proxy");
}

void hash_shared(struct hasher *hasher, const struct node *node, bool is_root)
{
	hasher_add_part(hasher, node->text);
	if (node->value)
		hash_shared(hasher, node->value, false);
	for (const struct node *child = node->first; child; child = child->next)
		if (!is_root || !section_is_local(child->text))
			hash_shared(hasher, child, false);
	hasher_add(hasher, ")", 1);
}

static void apply_variables(struct reading *reading)
{
	struct settings *settings = reading->settings;
	char room[PATH_MAX];
	const char *data = store_variables_directory(settings->data.at, room);

	settings->master_key.key = store_variables()->key;
	settings->data = arena_str(&settings->mem, str_from(data));
	if (data && !settings->data.at)
		report_add(reading->report, check_place(reading, "data"), "shorten the file",
			   "out of memory");
}

void check_store(struct reading *reading)
{
	struct settings *settings = reading->settings;
	struct str url = settings->store_url;
	struct hasher hasher;

	if (node_is_refused(reading->root, "store") || !url.len || str_equal(url, STR("sqlite")))
		return;
	if (!str_starts_with(url, STR("postgresql://")) &&
	    !str_starts_with(url, STR("postgres://"))) {
		report_add(reading->report, check_place(reading, "store"),
			   "use sqlite, or postgresql://USER@HOST/DATABASE",
			   "store is neither sqlite nor a PostgreSQL URL");
		return;
	}
	settings->store = SETTINGS_STORE_POSTGRESQL;
	if (store_variables())
		apply_variables(reading);
	else if (!check_gives(reading, "master_key.file") &&
		 !check_gives(reading, "master_key.credential") &&
		 !check_gives(reading, "master_key.passphrase_file"))
		report_add(reading->report, check_place(reading, "store"),
			   "create one (umask 077; head -c 32 /dev/urandom >master.key) and set "
			   "master_key.file in the configuration",
			   "a PostgreSQL store needs a master_key that all gateways share");
	hasher_init(&hasher);
	hash_shared(&hasher, reading->root, true);
	hasher_end(&hasher, &settings->shared_digest);
}
