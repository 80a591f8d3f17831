/* Answers a run's queries about a host (see proxy/protocol.h). It runs on the control loop. */
#ifndef PROXY_QUERIES_H
#define PROXY_QUERIES_H

#include "proxy/protocol.h"

struct settings_hold;

struct run_queries {
	struct loop *loop;
	const struct egress *egress;
	bool is_limited; /* the run's API key may call only some actions */
	bool has_key;
	struct list open; /* those that are connecting */
};

/* Takes `fd`, and closes it once it has sent the answer, or has none. */
void run_queries_answer(struct run_queries *queries, struct settings_hold *hold,
			const struct run_handover *query, int fd);

void run_queries_cancel(struct run_queries *queries);

#endif
