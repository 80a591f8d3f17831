/* Rings of recent writes (see recent_writes.h). */
#include "gate/http/recent_writes.h"

#include <string.h>

static bool has_id(const struct recent_write *write, const struct operation_id *id)
{
	return operation_id_equal(&write->id, id);
}

void recent_add(struct recent_ring *ring, const struct recent_write *write)
{
	ring->has_changed = true;
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		if (ring->writes[i].digest && has_id(&ring->writes[i], &write->id)) {
			ring->writes[i] = *write;
			return;
		}
	}
	ring->writes[ring->next] = *write;
	ring->next = (ring->next + 1) % RECENT_WRITES_MAX;
}

void recent_remove(struct recent_ring *ring, const struct operation_id *id)
{
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		if (ring->writes[i].digest && has_id(&ring->writes[i], id)) {
			ring->writes[i].digest = 0;
			ring->has_changed = true;
		}
	}
}

bool recent_matches(const struct recent_write *write, const struct recent_write *like,
		    int64_t now_ms)
{
	return write->digest == like->digest && !has_id(write, &like->id) &&
	       (write->run == like->run || now_ms < write->until_ms);
}

const struct recent_write *recent_find(const struct recent_ring *ring,
				       const struct recent_write *like, int64_t now_ms)
{
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		if (recent_matches(&ring->writes[i], like, now_ms))
			return &ring->writes[i];
	}
	return NULL;
}
