/* The run's proxy listener, on loopback. Each connection has a thread. */
#ifndef PROXY_LISTENER_H
#define PROXY_LISTENER_H

#include "config/hosts.h"
#include "proxy/process/direct.h"
#include "proxy/process/link.h"
#include "proxy/process/remote.h"

#include <pthread.h>

enum { PROXY_SECRET_BYTES = 24 };

enum { CONTACTS_MAX = 256 };

/* The hosts that the command contacted. */
struct contacts {
	pthread_mutex_t lock;		 /* of the rest */
	struct host hosts[CONTACTS_MAX]; /* by first contact; port 0 stands for 80 and 443 */
	size_t count;
	bool has_more;
};

/* Any thread. */
void contacts_add(struct contacts *contacts, const struct host *host);

struct proxy_listener {
	struct link *link;
	struct remote *remote; /* or NULL. With it, `link` never attaches, and `data` is empty */
	void (*report)(const char *format, ...); /* tells the user; any thread */
	int fd;
	char data[PATH_MAX]; /* canonical; set before the command's environment is built */
	char secret[2 * PROXY_SECRET_BYTES + 1];
	char url[128];	       /* for the proxy variables; it holds the secret */
	char credentials[128]; /* the same secret, as Basic authentication encodes it */
	atomic_uint connections, greeting_checks;
	atomic_bool has_reported, has_reported_silence, has_reported_greeting;
	struct contacts contacts; /* without being intercepted */
	struct contacts intercepted;
	atomic_bool is_contacted[RUN_TARGETS_MAX]; /* by target, even if that failed */
	struct direct direct;
};

/* Listens, and sets the run's port. Set `link` and `report` first. False: see errno. */
[[nodiscard]] bool proxy_listener_open(struct proxy_listener *listener);

/* Serves in the background until the process exits. 0, or an errno value. */
[[nodiscard]] int proxy_listener_start(struct proxy_listener *listener);

/* Waits briefly for the connections that the command opened just before it exited. */
void proxy_listener_settle(struct proxy_listener *listener);

/* Starts a detached thread with a stack of 1 MiB. 0, or an errno value. */
[[nodiscard]] int proxy_start_thread(void *(*run)(void *), void *argument);

#endif
