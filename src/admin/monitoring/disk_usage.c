/*
 * An audit log can have millions of files, so one walk over it is spread across several readings.
 * Meanwhile they report the last complete total, or the running one if that is larger.
 */
#include "admin/monitoring/disk_usage.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { FILES_PER_READING = 8192, BLOCK_BYTES = 512, DEPTH_MAX = 8 };

struct disk_scan {
	DIR *open[DEPTH_MAX]; /* from the root to the directory being read */
	size_t depth;	      /* 0 between two walks */
	uint64_t running, complete;
};

struct disk_scan *disk_scan_new(void)
{
	return calloc(1, sizeof(struct disk_scan));
}

void disk_scan_free(struct disk_scan *scan)
{
	while (scan && scan->depth)
		closedir(scan->open[--scan->depth]);
	free(scan);
}

static uint64_t file_bytes(const char *directory, const char *name)
{
	char path[FILENAME_MAX];
	struct stat facts;

	if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path) ||
	    stat(path, &facts) != 0)
		return 0;
	return (uint64_t)facts.st_blocks * BLOCK_BYTES;
}

/* Counts a file, or counts and enters a directory. */
static void visit(struct disk_scan *scan, int parent, const char *name, int flags)
{
	struct stat facts;
	DIR *listing;
	int fd;

	if (fstatat(parent, name, &facts, flags) != 0)
		return;
	if (S_ISREG(facts.st_mode) || S_ISDIR(facts.st_mode))
		scan->running += (uint64_t)facts.st_blocks * BLOCK_BYTES;
	if (!S_ISDIR(facts.st_mode) || scan->depth == DEPTH_MAX)
		return;
	fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	listing = fd >= 0 ? fdopendir(fd) : NULL;
	if (listing)
		scan->open[scan->depth++] = listing;
	else if (fd >= 0)
		close(fd);
}

static uint64_t audit_bytes(struct disk_scan *scan, const char *directory)
{
	char path[FILENAME_MAX];

	if (!scan->depth && snprintf(path, sizeof(path), "%s/audit", directory) < (int)sizeof(path))
		visit(scan, AT_FDCWD, path, 0);
	for (int i = 0; scan->depth && i < FILES_PER_READING; i++) {
		DIR *listing = scan->open[scan->depth - 1];
		const struct dirent *entry = readdir(listing);

		if (!entry)
			closedir(scan->open[--scan->depth]);
		else if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			visit(scan, dirfd(listing), entry->d_name, AT_SYMLINK_NOFOLLOW);
	}
	if (!scan->depth)
		*scan = (struct disk_scan){.complete = scan->running};
	return scan->running > scan->complete ? scan->running : scan->complete;
}

struct disk_usage disk_scan_read(struct disk_scan *scan, const char *directory)
{
	struct disk_usage usage = {
		.store_bytes = file_bytes(directory, "counterfoil.db") +
			       file_bytes(directory, "counterfoil.db-wal"),
		.audit_bytes = scan ? audit_bytes(scan, directory) : 0,
	};
	struct statvfs volume;

	if (statvfs(directory, &volume) == 0) {
		usage.free_bytes = (uint64_t)volume.f_bavail * volume.f_frsize;
		usage.size_bytes = (uint64_t)volume.f_blocks * volume.f_frsize;
		usage.free_inodes = volume.f_favail;
	}
	return usage;
}
