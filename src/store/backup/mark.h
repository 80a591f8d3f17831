/* Marks a store as restored, which starts the restore hold. No master key is needed. */
#ifndef STORE_BACKUP_MARK_H
#define STORE_BACKUP_MARK_H

#include "vault/files.h"

/* The caller holds the data directory's lock. 0, or a failure and `why`. */
[[nodiscard]] int mark_sqlite(const char *database, const struct reason *why);

[[nodiscard]] int mark_postgres(const char *url, const struct reason *why);

#endif
