/* How much disk the data directory uses, and how much is left. */
#ifndef ADMIN_DISK_USAGE_H
#define ADMIN_DISK_USAGE_H

#include <stdint.h>

struct disk_usage {
	uint64_t store_bytes, audit_bytes;	      /* allocated blocks */
	uint64_t free_bytes, size_bytes, free_inodes; /* of the file system */
};

struct disk_scan;

/* NULL without memory. */
struct disk_scan *disk_scan_new(void);
void disk_scan_free(struct disk_scan *scan);

/* Does a bounded amount of work. What cannot be measured is 0. */
struct disk_usage disk_scan_read(struct disk_scan *scan, const char *directory);

#endif
