/* The time of a restore exceeds earlier ones, whatever the clock says (see restore_mark.h). */
#include "store/postgres/restore_mark.h"

#define MARK_POSTGRES                                                                              \
	"UPDATE counterfoil.store SET location = counterfoil.location(), restored_ms ="            \
	" greatest(counterfoil.clock_ms(), restored_ms + 1, acknowledged_ms + 1) WHERE id = 1"

void mark_postgres_in(struct pg_connection *db)
{
	pg_send(db, MARK_POSTGRES, NULL);
}

void mark_postgres_if_copied(struct pg_connection *db)
{
	pg_send(db, MARK_POSTGRES " AND location <> counterfoil.location()", NULL);
}
