/*
 * A log's files in a folder.
 *
 * What is no regular file is not there: a pipe under the name of a tile would hold verification
 * up for ever.
 */
#include "audit/files/log_reader.h"

#include "audit/format/checkpoint.h"
#include "base/err.h"
#include "base/file_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int folder_read(void *state, const char *path, struct buf *out)
{
	struct log_folder *folder = state;
	[[gnu::cleanup(file_close)]] int fd =
		openat(folder->fd, path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat stat;
	int r;

	if (fd < 0 && (errno == ENOENT || errno == ENOTDIR))
		return LOG_ABSENT;
	if (fd < 0 || fstat(fd, &stat) != 0)
		return fail_errno(FAIL_IO, errno);
	r = S_ISREG(stat.st_mode) ? file_read_all(fd, out) : LOG_ABSENT;
	if (r == FAIL_IO)
		return fail_errno(FAIL_IO, errno);
	return r == FAIL_LIMIT ? LOG_TOO_LARGE : r;
}

static int folder_list(void *state, int (*visit)(void *visitor, struct str name), void *visitor)
{
	struct log_folder *folder = state;
	int fd = openat(folder->fd, "checkpoints", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct dirent *item;
	DIR *names;
	int r = 0;

	if (fd < 0)
		return errno == ENOENT || errno == ENOTDIR ? 0 : fail_errno(FAIL_IO, errno);
	names = fdopendir(fd);
	if (!names) {
		r = fail_errno(FAIL_IO, errno);
		close(fd);
		return r;
	}
	while (r == 0) {
		errno = 0;
		item = readdir(names);
		if (!item) {
			r = errno ? fail_errno(FAIL_IO, errno) : 0;
			break;
		}
		r = visit(visitor, str_from(item->d_name));
	}
	closedir(names);
	return r;
}

int log_folder_open(struct log_folder *folder, const char *path)
{
	folder->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder->fd < 0 && (errno == ENOENT || errno == ENOTDIR))
		return LOG_ABSENT;
	if (folder->fd < 0)
		return fail_errno(FAIL_IO, errno);
	folder->reader = (struct log_reader){folder_read, folder_list, folder};
	return 0;
}

void log_folder_close(struct log_folder *folder)
{
	if (folder && folder->fd >= 0)
		close(folder->fd);
	if (folder)
		folder->fd = -1;
}

int log_read(const struct log_reader *log, const char *path, struct buf *out)
{
	buf_clear(out);
	return log->read(log->state, path, out);
}

int log_read_tile(const struct log_reader *log, const struct tile *tile, struct buf *out)
{
	char path[TILE_PATH_MAX];

	tile_path(tile, path);
	return log_read(log, path, out);
}

int log_folder_read_tile(void *folder, const struct tile *tile, struct buf *out)
{
	const struct log_reader *log = &((struct log_folder *)folder)->reader;
	const struct tile whole = {tile->is_entries, tile->level, tile->index, TILE_WIDTH};
	int r = log_read_tile(log, &whole, out);

	return r != LOG_ABSENT || tile->width == TILE_WIDTH ? r : log_read_tile(log, tile, out);
}

/* Any other name is a file that is being written, or somebody's own. */
static int note_size(void *sizes, struct str name)
{
	uint64_t size;

	return checkpoint_number_read(name, &size) ? buf_append(sizes, &size, sizeof(size)) : 0;
}

static int compare_sizes(const void *a, const void *b)
{
	uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

	return left < right ? -1 : left > right;
}

int log_list_sizes(const struct log_reader *log, struct buf *out)
{
	int r = log->list(log->state, note_size, out);

	if (out->len)
		qsort(out->at, out->len / sizeof(uint64_t), sizeof(uint64_t), compare_sizes);
	return r;
}
