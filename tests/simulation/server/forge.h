/* What the histories under a profile share. */
#ifndef SIMULATION_FORGE_H
#define SIMULATION_FORGE_H

#include "../world.h"

#define FILE_TEXT                                                                                  \
	"version: 2\nundeclared: record\nlog: {level: warning}\nmcp_servers: {git: {}}\n"          \
	"upstreams: {default: {url: 'http://" SECOND_HOST "'}}\n"

enum { DEADLINE_S = 590 };

extern struct forge {
	/* Checks a write as it arrives, and returns the options of its attempt. */
	const int *(*on_write)(struct str request);
	struct str comments;
	int count;	/* of those, and so the latest ID */
	int writes;	/* that it has made or will make */
	struct str key; /* the idempotency key of the latest of those; or empty */
	int64_t first_write_us;
	bool was_forbidden;
} forge;

bool forge_accept(struct socket *socket);
bool forge_proves_absence(void);
/* Sends the client's comment through its run, with its index as X-Request-Id. */
struct socket *forge_post(struct client *client, event_fn *on_response);

/* runs.c */
void runs_start(void);

#endif
