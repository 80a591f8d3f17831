/* The run's GIT_SSL_CAINFO, which overrides Git's http.sslCAInfo and so must hold those roots. */
#ifndef PROXY_GIT_ROOTS_H
#define PROXY_GIT_ROOTS_H

#include "base/str.h"

#define GIT_ROOTS_VARIABLE "GIT_SSL_CAINFO"

struct git_roots {
	const char *path; /* NULL: the file is not needed */
	int usual;	  /* a file with the roots that it always has; borrowed */
	int fd;		  /* the file that is now at `path` */
	bool is_leased;
};

/*
 * Creates the file. From then on, a process that opens it waits for git_roots_serve(), and this one
 * gets CHILD_FILE_SIGNAL. False: see errno.
 */
[[nodiscard]] bool git_roots_open(struct git_roots *roots, const char *path, int usual);

/* Completes the file if a process waits for it. May block for a few seconds. */
void git_roots_serve(struct git_roots *roots);

/* Creates the file again, after the usual roots have changed. */
void git_roots_renew(struct git_roots *roots);

/* Creates the file again if it was deleted. */
void git_roots_restore(struct git_roots *roots);

#endif
