/* Moves a SQLite data directory into PostgreSQL: docs/guide/postgresql.md. */
#ifndef STORE_MIGRATE_MIGRATE_H
#define STORE_MIGRATE_MIGRATE_H

#include "store/cluster/cluster.h"

#define MIGRATE_ARCHIVE "counterfoil.db.migrated"
/* Starts the text that takes the database's place. It is stored, so it never changes. */
#define MIGRATE_NOTE	"This store was migrated to PostgreSQL. Keep this file. Migration id: "

struct migration_report {
	bool was_copied; /* by an earlier run; the counts are then 0 */
	uint64_t operations, unknown, audit_entries, rows;
};

/* Shows progress on a terminal. 0, or a failure and `why`, which never contains the password. */
[[nodiscard]] int store_migrate(const struct cluster_options *options,
				struct migration_report *out_report, char *why, size_t why_size);

#endif
