/* A store URL, and libpq connections to each of its hosts. */
#ifndef STORE_POSTGRES_HOSTS_H
#define STORE_POSTGRES_HOSTS_H

#include <libpq-fe.h>

/* How many hosts the URL lists, and at least 1. 0: it is malformed, and must not be quoted. */
int pg_host_count(const char *url);

/* Connect to one of them, which may be a standby. Check the result with PQstatus(). Blocks. */
PGconn *pg_host_open(const char *url, int index);

#endif
