/* Converts a configuration file to version 2. */
#ifndef CONFIG_UPGRADE_H
#define CONFIG_UPGRADE_H

#include "config/settings.h"

enum { UPGRADE_UNFINISHED = 2 };

/* The caller initialises and frees the buffers. */
struct config_upgrade {
	const char *name; /* of the file */
	bool may_read_profiles;
	struct buf text;      /* the version 2 form */
	struct buf changes;   /* a line for each behaviour that changes */
	struct buf questions; /* a line for each write that needs a key */
};

/*
 *   0                   done; without changes if it had version 2 already
 *   SETTINGS_WRONG      `text` has something that version 2 rejects: see the report
 *   UPGRADE_UNFINISHED  the result needs the corrections in the report
 *   FAIL_MEMORY
 */
int config_upgrade(struct str text, struct config_upgrade *upgrade, struct settings_report *report);

#endif
