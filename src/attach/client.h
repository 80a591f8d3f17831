/* A command's end of the control socket. Blocking, and for single-threaded callers. */
#ifndef ATTACH_CLIENT_H
#define ATTACH_CLIENT_H

#include "attach/control.h"

struct attach_client {
	const char *data; /* an existing directory */
	bool may_start;	  /* a background gateway, with hello.config or else its last one */
	struct attach_hello hello;
	const int *pipes; /* for a session */

	struct attach_reply reply;
	int fd; /* after ATTACH_OK: the connection, which the caller closes */
};

/* Sends the hello to the directory's gateway, and returns reply.status. */
enum attach_status attach_connect(struct attach_client *attach);

/*
 * Reads the config and upstream of the directory's last background gateway. True if it ran at this
 * very path: a directory that was moved aside or restored on trial must not start by accident.
 */
bool attach_background_config(const char *data, struct attach_hello *out);

#endif
