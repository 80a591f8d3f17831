/*
 * The form of a path that is logged or shown.
 *
 * A segment that holds a credential, as in a webhook URL, is replaced. Ordinary IDs stay, because
 * operators search by them. Matching and resending must use the original path.
 */
#ifndef CORE_PATH_MASK_H
#define CORE_PATH_MASK_H

#include "base/log.h"
#include "base/str.h"

#define PATH_MASK     "••••"
#define PATH_MASK_LOG "****" /* the log is ASCII */

/* A longer result is cut, and ends in "…". */
struct masked_path {
	char text[8192];
};

/*
 * `path` itself if it holds no secret, otherwise a masked copy in `room`. It may be a target with
 * a query, or a URL.
 */
struct str path_mask(struct str path, struct masked_path *room);

/* The same with another mark. */
struct str path_mask_with(struct str path, struct str mark, struct masked_path *room);

/* As path_mask(), for text that may also be a bare ID, which is returned as it is. */
struct str path_mask_url(struct str text, struct masked_path *room);

/* Calls `visit` for each part of `path` that path_mask() replaces, in order. */
void path_visit_secrets(struct str path, void (*visit)(void *context, struct str secret),
			void *context);

/* Is `part`, a piece of `path`, missing from the masked path? */
bool path_hides(struct str path, struct str part);

/* Adds the masked path to a log line, as "path". */
void path_mask_log(struct log_line *line, struct str path);

#endif
