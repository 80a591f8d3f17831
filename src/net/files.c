/* The ranges of descriptor numbers (see files.h). */
#include "net/files.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

enum { STORE_FILES = 64, ADMIN_FILES = 256, UPSTREAM_FILES = 2048 };

uint64_t files_limit(void)
{
	struct rlimit limit = {.rlim_cur = RLIM_INFINITY};

	getrlimit(RLIMIT_NOFILE, &limit);
	return MIN(limit.rlim_cur, INT_MAX);
}

static uint64_t store_files(uint64_t limit)
{
	return MIN(limit / 8, STORE_FILES);
}

static uint64_t upstreams_end(uint64_t limit)
{
	return limit - store_files(limit) - MIN(limit / 16, ADMIN_FILES);
}

uint64_t files_clients_end(uint64_t limit)
{
	return upstreams_end(limit) - MAX(limit / 8, MIN(limit / 4, UPSTREAM_FILES));
}

size_t files_share(unsigned divisor, size_t max)
{
	uint64_t share = files_limit() / divisor;

	return share ? (size_t)MIN(share, max) : 1;
}

bool files_admit(int fd)
{
	return (uint64_t)fd < files_clients_end(files_limit());
}

/* Closes `fd`, and returns a copy from `start` to below `end`; or -1. */
static int move(int fd, uint64_t start, uint64_t end)
{
	int copy = fcntl(fd, F_DUPFD_CLOEXEC, (int)start);

	close(fd);
	if (copy < 0 || (uint64_t)copy < end)
		return copy;
	close(copy);
	return -1;
}

int files_admit_moved(int fd)
{
	return move(fd, 0, files_clients_end(files_limit()));
}

/* While files are plentiful, a low number keeps the tables of the kernel and libuv small. */
int files_reserve(bool is_first)
{
	uint64_t limit = files_limit(), start = files_clients_end(limit);
	uint64_t end = upstreams_end(limit) + (is_first ? store_files(limit) / 2 : 0);
	int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0 || (uint64_t)fd < start / 4 || ((uint64_t)fd >= start && (uint64_t)fd < end))
		return fd;
	return move(fd, start, end);
}
