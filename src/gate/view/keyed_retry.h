/* What to advise the client of an unknown write that `undeclared: keyed` protects. */
#ifndef GATE_VIEW_KEYED_RETRY_H
#define GATE_VIEW_KEYED_RETRY_H

#include "config/settings.h"
#include "store/store.h"

/* Would a retry resend the operation that `find` found? False for any other kind of write. */
bool keyed_retry_resends(const struct store_command *find, const struct settings *settings);

#endif
