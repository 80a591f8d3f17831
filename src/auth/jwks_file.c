/*
 * Reading a key set from a file. It may be a link that is turned to another file, as such sets are
 * often delivered, so what is looked at is where the path leads.
 */
#include "auth/jwks_file.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/file_io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static struct jwks_stamp stamp_of(const struct stat *status)
{
	return (struct jwks_stamp){
		.modified_ns =
			status->st_mtim.tv_sec * INT64_C(1000000000) + status->st_mtim.tv_nsec,
		.size = status->st_size,
		.inode = status->st_ino,
		.device = status->st_dev,
	};
}

int jwks_read_file(const char *path, struct jwks **out_set, struct jwks_stamp *out_stamp,
		   char why[JWKS_WHY_MAX])
{
	/* Nor does a pipe hold us up. */
	[[gnu::cleanup(file_close)]] int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat status;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = JWKS_BYTES_MAX};
	int r = JWKS_REFUSED;

	*out_stamp = (struct jwks_stamp){0};
	if (file < 0 || fstat(file, &status) != 0) {
		snprintf(why, JWKS_WHY_MAX, "it cannot be read: %s", strerror(errno));
	} else if (!S_ISREG(status.st_mode)) {
		snprintf(why, JWKS_WHY_MAX, "it is not a regular file");
	} else {
		*out_stamp = stamp_of(&status);
		r = file_read_all(file, &text);
		if (r == FAIL_LIMIT)
			snprintf(why, JWKS_WHY_MAX, "it is larger than %d bytes", JWKS_BYTES_MAX);
		else if (r != 0)
			snprintf(why, JWKS_WHY_MAX, "it cannot be read: %s", strerror(errno));
	}
	return r == 0 ? jwks_read(buf_str(&text), out_set, why) : JWKS_REFUSED;
}

bool jwks_file_has_changed(const char *path, const struct jwks_stamp *stamp)
{
	struct jwks_stamp now = {0};
	struct stat status;

	if (stat(path, &status) == 0)
		now = stamp_of(&status);
	return now.modified_ns != stamp->modified_ns || now.size != stamp->size ||
	       now.inode != stamp->inode || now.device != stamp->device;
}
