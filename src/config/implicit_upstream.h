/* The upstreams behind `counterfoil run --host`, which no file declares. */
#ifndef CONFIG_IMPLICIT_UPSTREAM_H
#define CONFIG_IMPLICIT_UPSTREAM_H

#include "config/settings.h"

/*
 * Appends an upstream for each URL to freshly loaded settings. It is named like its URL, which no
 * declared upstream can be. 0, FAIL_MEMORY.
 */
int settings_add_implicit_upstreams(struct settings *settings, const struct str *urls,
				    size_t count);

struct reading;

/* upstreams_inherit() for the upstreams from index `first` on. */
int upstreams_inherit_from(struct reading *reading, size_t first);

#endif
