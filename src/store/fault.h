/* Why a store cannot record writes, for the causes that a user can fix. */
#ifndef STORE_FAULT_H
#define STORE_FAULT_H

enum store_fault { STORE_FAULT_NONE, STORE_FAULT_DELETED, STORE_FAULT_DISK_FULL };

struct store;

/* Any thread. It looks at the file system, so call it only after a failure or on request. */
enum store_fault store_find_fault(struct store *store);

/* The cause and the remedy, as sentences. NULL for STORE_FAULT_NONE. */
const char *store_fault_text(enum store_fault fault);

#endif
