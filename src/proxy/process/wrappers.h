/*
 * Lets a run report the tool calls of wrappers that use another gateway, as all do under --gateway.
 *
 * A wrapper names its data directory on an abstract socket. The run then attaches there too,
 * without hosts, and that gateway keeps a further report for it. A failure loses only that report.
 */
#ifndef PROXY_WRAPPERS_H
#define PROXY_WRAPPERS_H

#include "proxy/process/link.h"

enum { WRAPPER_GATEWAYS_MAX = 4 };

struct run_wrappers {
	struct run_shared *run;
	const char *data; /* the run's own canonical directory; NULL under --gateway */
	int fd;
	atomic_size_t count;
	struct wrapper_gateway {
		char data[PATH_MAX];
		struct link link;
	} gateways[WRAPPER_GATEWAYS_MAX];
};

/* Answers in the background, until the process exits. Zero `wrappers` first. */
void wrappers_listen(struct run_wrappers *wrappers, struct run_shared *run, const char *data);

/* In a wrapper that has attached. Returns once its run, if any, can count its calls. */
void wrappers_announce(const struct attach_client *wrapper);

#endif
