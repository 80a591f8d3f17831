/* Reads and writes all of a blocking descriptor's bytes, in spite of signals and short counts. */
#ifndef BASE_FILE_IO_H
#define BASE_FILE_IO_H

#include "base/buf.h"

/*
 * Appends the rest of the file. It leaves no other copy, so the file may be a secret.
 *   0            the file has ended
 *   FAIL_LIMIT   it has more than `out` can hold, which is now full
 *   FAIL_IO      see errno; not logged
 *   FAIL_MEMORY
 */
[[nodiscard]] int file_read_all(int fd, struct buf *out);

/* False: see errno. */
[[nodiscard]] bool file_write_all(int fd, struct str bytes);

/* For [[gnu::cleanup]]: closes *fd unless it is negative, and keeps errno. */
void file_close(const int *fd);

#endif
