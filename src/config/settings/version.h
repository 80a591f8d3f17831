/*
 * What depends on a file's `version` while it is loaded. Invalid input is reported; functions that
 * return an int return 0 or FAIL_MEMORY.
 */
#ifndef CONFIG_VERSION_H
#define CONFIG_VERSION_H

#include "config/settings/table.h"

/* Reads `version` before all other settings, and applies its defaults. */
int version_read(struct reading *reading);

/* Does the file's version have this setting? One that a profile supplies is skipped silently. */
bool version_admits(struct reading *reading, const struct setting *setting, struct node *key);

#endif
