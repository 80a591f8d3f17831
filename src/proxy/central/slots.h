/*
 * Shares the proxy's connections among accounts. Each connection holds a slot from its admission to
 * its end. The slot also keeps its password, since those of one run may have different JWTs.
 */
#ifndef PROXY_CENTRAL_SLOTS_H
#define PROXY_CENTRAL_SLOTS_H

#include "gate/gate.h"

struct central_agent;

enum { CENTRAL_CREDENTIAL_SIZE = 40 };

struct central_slots {
	pthread_mutex_t lock;
	struct fair_pool pool;
};

struct central_slot {
	struct central_slots *all;
	struct fair_ticket ticket;
	char key_id[CENTRAL_CREDENTIAL_SIZE];
	int64_t expires_ms; /* of a JWT; 0 for an API key */
	char password[];
};

/* All from any thread. `lines` authenticated the agent. NULL: its account may have no more. */
struct central_slot *central_slot_take(struct central_slots *slots, size_t limit,
				       const struct central_agent *agent, struct str lines);
void central_slot_free(struct central_slot *slot);

/* False once its password has expired or was revoked. */
bool central_slot_is_valid(const struct central_slot *slot, const struct gate *gate,
			   int64_t wall_ms);

#endif
