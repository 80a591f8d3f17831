/* Whole reads and writes (see file_io.h). */
#include "base/file_io.h"

#include "base/err.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum { PIECE_SIZE = 16 * 1024 };

int file_read_all(int fd, struct buf *out)
{
	char piece[PIECE_SIZE];
	ssize_t len;
	int r = 0;

	while (r == 0 && (len = read(fd, piece, sizeof(piece))) != 0) {
		size_t room = out->max - out->len;

		if (len < 0) {
			r = errno == EINTR ? 0 : FAIL_IO;
			continue;
		}
		r = buf_append(out, piece, MIN((size_t)len, room));
		if (r == 0 && (size_t)len > room)
			r = FAIL_LIMIT;
	}
	explicit_bzero(piece, sizeof(piece));
	return r;
}

bool file_write_all(int fd, struct str bytes)
{
	while (bytes.len) {
		ssize_t len = write(fd, bytes.at, bytes.len);

		if (len < 0 && errno != EINTR)
			return false;
		bytes = str_from_index(bytes, len < 0 ? 0 : (size_t)len);
	}
	return true;
}

struct str file_read_start(int directory, const char *path, int flags, char *out, size_t size)
{
	[[gnu::cleanup(file_close)]] int fd = openat(directory, path, O_RDONLY | O_CLOEXEC | flags);
	ssize_t len = fd < 0 ? -1 : read(fd, out, size);

	return len < 0 ? (struct str){0} : str_of(out, (size_t)len);
}

void file_close(const int *fd)
{
	int error = errno;

	if (*fd >= 0)
		close(*fd);
	errno = error;
}

void file_close_directory(DIR *const *directory)
{
	if (*directory)
		closedir(*directory);
}
