/* The files that exist only for one run. They can be restored after something has deleted them. */
#ifndef PROXY_RUN_FILES_H
#define PROXY_RUN_FILES_H

#include "base/str.h"

#include <limits.h>
#include <sys/types.h>

enum { RUN_FILES_MAX = 32 };

struct run_files {
	char directory[PATH_MAX]; /* empty until it exists */
	int lock;		  /* the directory, locked while the run needs it */
	struct run_file {
		const char *path;
		int fd; /* keeps the contents */
	} files[RUN_FILES_MAX];
	size_t count;
};

/* Creates the directory in `parent`. False: see errno. */
[[nodiscard]] bool run_files_open(struct run_files *files, const char *parent, const char *run_id);

/* Creates a file, and keeps `path`. Returns a descriptor that stays with `files`, or -1. */
[[nodiscard]] int run_files_add(struct run_files *files, const char *path, mode_t mode);

/* Appends to each file whose name ends in `suffix`. A client reads it either before or after. */
void run_files_append(const struct run_files *files, struct str suffix, struct str text);

/* Likewise gives one file longer contents. False: see errno. */
[[nodiscard]] bool run_files_rewrite(const struct run_files *files, int fd, struct str contents);

bool run_files_are_intact(const struct run_files *files);

/* The directory's parent must exist, and be this user's. */
void run_files_restore(struct run_files *files);

/* Deletes the directory. */
void run_files_close(struct run_files *files);

/* Deletes the directory `name` of another run, unless that run still needs it. True if it did. */
bool run_files_sweep(int parent, const char *name);

#endif
