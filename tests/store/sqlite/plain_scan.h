/* Compares the SQLite store's look-ups by reference, task, run and term with plain scans. */
#ifndef TESTS_PLAIN_SCAN_H
#define TESTS_PLAIN_SCAN_H

#include "store/sqlite/ledger.h"

/* Tries every stored value among `keys`. Returns the first statement that differs; or NULL. */
const char *plain_scan_find_difference(struct sqlite_ledger *ledger, struct key_range keys);

#endif
