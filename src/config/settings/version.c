/*
 * The settings and defaults that differ between the versions of a file.
 *
 * A setting of the other version is an error, because ignoring it would leave its author relying on
 * protection that does not exist.
 */
#include "config/settings/version.h"

#define USE_A_KEY                                                                                  \
	"declare each write as an action with unique: {by: [FIELD]} or unique: {per: task}"
#define USE_FOR	   "remove it; unique.for says how long a key lasts"
#define USE_NO_KEY "remove it; a write that no action declares is sent every time"

static const struct {
	const char *name, *replacement;
} retired[] = {
	{"without_token", USE_A_KEY},
	{"repeat_window", USE_FOR},
	{UPSTREAM_PREFIX "without_token", USE_A_KEY},
	{UPSTREAM_PREFIX "edits", USE_NO_KEY},
	{ACTION_PREFIX "without_token", USE_A_KEY},
	{ACTION_PREFIX "repeat_window", USE_FOR},
	{ACTION_PREFIX "repeatable", USE_NO_KEY},
};

int version_read(struct reading *reading)
{
	struct settings *settings = reading->settings;
	struct node *node = node_at(reading->root, "version");
	int r = node ? value_read(reading, setting_find(STR("version")), settings, node) : 0;

	if (settings_is_version_2(settings)) {
		settings->accounts.from = SETTINGS_ACCOUNTS_KEY;
		settings->client_mode = CLIENT_MODE_TRANSPARENT;
		settings->undeclared = SETTINGS_UNDECLARED_RECORD;
	}
	return r;
}

static const char *version_replacement(const struct setting *setting)
{
	for (size_t i = 0; i < sizeof(retired) / sizeof(retired[0]); i++) {
		if (strcmp(setting->name, retired[i].name) == 0)
			return retired[i].replacement;
	}
	return NULL;
}

bool version_admits(struct reading *reading, const struct setting *setting, struct node *key)
{
	bool is_version_2 = settings_is_version_2(reading->settings);
	const char *replacement = is_version_2 ? version_replacement(setting) : NULL;

	if (is_version_2 ? !replacement : !setting->needs_version_2)
		return true;
	key->value->is_refused = true;
	if (!is_version_2 && !check_is_refused(reading, "version"))
		value_report(
			reading, setting, key->place,
			"add `version: 2`; `counterfoil config upgrade FILE` shows what changes",
			"needs a version 2 file");
	else if (is_version_2 && !key->is_inherited && !reading->is_in_profile)
		value_report(reading, setting, key->place, replacement,
			     "does not exist in version 2");
	return false;
}
