/* Starts the restore hold on PostgreSQL. */
#ifndef STORE_POSTGRES_RESTORE_MARK_H
#define STORE_POSTGRES_RESTORE_MARK_H

#include "store/postgres/connection.h"

/* Marks the store as restored, in the caller's transaction. */
void mark_postgres_in(struct pg_connection *db);

/* In a transaction: mark the store if pg_restore has recreated its tables. */
void mark_postgres_if_copied(struct pg_connection *db);

#endif
