/*
 * Divides the process's limit of open files, so that no burst of connections can exhaust it.
 *
 *   0                        clients' end          upstreams' end        limit
 *   | files from the start,  | upstream            | admin listener,     |
 *   | client connections     | connections         | store, audit log    |
 *
 * A new descriptor gets the lowest free number. So refusing a client whose number is too high keeps
 * the numbers above it free, without a count that every thread and library would have to maintain.
 * Any thread may call these. Each reads the limit again, so a change takes effect at once.
 */
#ifndef NET_FILES_H
#define NET_FILES_H

#include <stddef.h>
#include <stdint.h>

uint64_t files_limit(void);

/* Under that limit, client connections get the numbers below this one. */
uint64_t files_clients_end(uint64_t limit);

/* That part of the limit, but from 1 to `max`. */
size_t files_share(unsigned divisor, size_t max);

/* May a client keep this descriptor? */
bool files_admit(int fd);

/* Moves a client's descriptor to a number that it may keep. -1: there is none, and it is closed. */
[[nodiscard]] int files_admit_moved(int fd);

/*
 * Opens a placeholder, to be closed just before an upstream's socket takes its number. -1: none is
 * free. The first connection of a pool may go further, so that slow upstreams starve no other one.
 */
[[nodiscard]] int files_reserve(bool is_first);

#endif
