/* Runs keep no copy of a shared audit log, so a command that reads it has their gateway make one.
 */
#ifndef CLI_AUDIT_AUDIT_FETCH_H
#define CLI_AUDIT_AUDIT_FETCH_H

#include "cli/data_place.h"

/* data_place_find(), and the log is then in place->data. Returns an exit status. */
[[nodiscard]] int audit_find_place(const char *config, const char *data, struct data_place *out);

#endif
