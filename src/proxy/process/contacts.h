/* The hosts that a run's command contacted without being intercepted. */
#ifndef PROXY_CONTACTS_H
#define PROXY_CONTACTS_H

#include "config/hosts.h"

#include <pthread.h>

enum { CONTACTS_MAX = 256 };

struct contacts {
	pthread_mutex_t lock;		 /* of the rest */
	struct host hosts[CONTACTS_MAX]; /* by first contact; port 0 stands for 80 and 443 */
	size_t count;
	bool has_more;
};

/* Any thread. */
void contacts_add(struct contacts *contacts, const struct host *host);

#endif
