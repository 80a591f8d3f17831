/*
 * The full history of one operation, merged from the store and the audit log.
 *
 * The store is current, but keeps only 64 attempts and purges operations. The audit log keeps
 * everything, but lags until the next checkpoint.
 */
#ifndef CLI_EXPLANATION_H
#define CLI_EXPLANATION_H

#include "json/json.h"

/*
 * Writes the operation as the admin API shows it, with all its attempts, `purged`, and the counts
 * `requests`, `forwarded`, `not_executed`, `replayed`, `blocked` and `unlisted`. `stored` is NULL
 * if it was purged; `entries` is the array of its audit entries, oldest first.
 */
void explanation_write(const struct json_value *stored, const struct json_value *entries,
		       struct arena *mem, struct json_writer *json);

/* Whether the entries reach the stored operation's last client request, approval and state. */
bool explanation_is_logged(const struct json_value *stored, const struct json_value *entries);

#endif
