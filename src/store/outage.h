/* Why a store cannot record writes, for the causes that a user can fix. */
#ifndef STORE_OUTAGE_H
#define STORE_OUTAGE_H

enum store_outage { STORE_OUTAGE_NONE, STORE_OUTAGE_DELETED, STORE_OUTAGE_DISK_FULL };

struct store;

/* Any thread. It looks at the file system, so call it only after a failure or on request. */
enum store_outage store_find_outage(struct store *store);

/* The cause and the remedy, as sentences. NULL for STORE_OUTAGE_NONE. */
const char *store_outage_text(enum store_outage outage);

#endif
