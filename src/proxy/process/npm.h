/* npm's own CA setting, which replaces every other root. */
#ifndef PROXY_NPM_H
#define PROXY_NPM_H

#include "base/str.h"

/*
 * The run sets npm_config_cafile, which hides a `cafile` in .npmrc. So this first copies npm's
 * setting into both spellings of the variable, in this process. Call it before any thread starts.
 */
void npm_export_cafile(void);

/* The value of the last `cafile = VALUE` line, as a part of `text`; or empty. */
struct str npm_find_cafile(struct str text);

#endif
