/* Reads and writes all of a blocking descriptor's bytes, in spite of signals and short counts. */
#ifndef BASE_FILE_IO_H
#define BASE_FILE_IO_H

#include "base/buf.h"

#include <dirent.h>

/*
 * Appends the rest of the file. It leaves no other copy, so the file may be a secret.
 *   0            the file has ended
 *   FAIL_LIMIT   it has more than `out` can hold, which is now full
 *   FAIL_IO      see errno; not logged
 *   FAIL_MEMORY
 */
[[nodiscard]] int file_read_all(int fd, struct buf *out);

/* Opens a small file, with O_RDONLY and `flags`, and reads once. `at` NULL: see errno. */
struct str file_read_start(int directory, const char *path, int flags, char *out, size_t size);

/* For [[gnu::cleanup]]. They accept -1 and NULL. Closing a descriptor keeps errno. */
void file_close(const int *fd);
void file_close_directory(DIR *const *directory);

/* False: see errno. */
[[nodiscard]] bool file_write_all(int fd, struct str bytes);

#endif
