/* What depends on a file's `version` while it is loaded. Invalid input is reported. */
#ifndef CONFIG_SETTINGS_VERSION_H
#define CONFIG_SETTINGS_VERSION_H

#include "config/settings/table.h"

/* False after a report: the file lacks `version: 2`, so none of its settings may be read. */
bool version_is_supported(const struct node *root, struct settings_report *report);

/* For the manual: a setting's default in version 2. NULL: it is the one in its row. */
const char *version_2_default(const char *name);

/* False for a keyword that only version 1 allows in this setting. */
bool version_2_has_value(const struct setting *setting, struct str value);

/* Does the file's version have this setting? One that a profile supplies is skipped silently. */
bool version_admits(struct reading *reading, const struct setting *setting, struct node *key);

/* The rules of version 2 for the file as a whole, once its actions are checked. */
void version_check(struct reading *reading);

#endif
