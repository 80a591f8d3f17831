/* The control thread takes a slot, and the thread that serves it frees it (see slots.h). */
#include "proxy/central/slots.h"

#include "proxy/central/admission.h"

#include <stdlib.h>

struct central_slot *central_slot_take(struct central_slots *slots, size_t limit,
				       const struct central_agent *agent, struct str lines)
{
	char pair[PROXY_PAIR_MAX];
	struct str password = proxy_password(lines, pair);
	struct central_slot *slot = calloc(1, sizeof(*slot) + password.len + 1);
	bool has_room;

	pthread_mutex_lock(&slots->lock);
	has_room = slot && fair_connect(&slots->pool, &slot->ticket,
					fair_account(str_from(agent->account)), limit);
	pthread_mutex_unlock(&slots->lock);
	if (!has_room) {
		free(slot);
		return NULL;
	}
	slot->all = slots;
	slot->expires_ms = agent->expires_ms;
	memcpy(slot->key_id, agent->key_id, sizeof(slot->key_id));
	memcpy(slot->password, password.at, password.len);
	return slot;
}

void central_slot_free(struct central_slot *slot)
{
	if (!slot)
		return;
	pthread_mutex_lock(&slot->all->lock);
	fair_leave(&slot->all->pool, &slot->ticket);
	pthread_mutex_unlock(&slot->all->lock);
	explicit_bzero(slot->password, strlen(slot->password));
	free(slot);
}

bool central_slot_is_valid(const struct central_slot *slot, const struct gate *gate,
			   int64_t wall_ms)
{
	return slot->expires_ms ? wall_ms < slot->expires_ms
				: callers_holds(gate->callers, str_from(slot->key_id), wall_ms);
}
