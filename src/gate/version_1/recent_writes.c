/* Rings of recent writes (see recent_writes.h). */
#include "gate/version_1/recent_writes.h"

#include "net/receipt.h"

static struct recent_write *find_id(struct recent_ring *ring, const struct operation_id *id)
{
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		if (ring->writes[i].digest && operation_id_equal(&ring->writes[i].id, id))
			return &ring->writes[i];
	}
	return NULL;
}

void recent_add(struct recent_ring *ring, const struct recent_write *write)
{
	struct recent_write *slot = find_id(ring, &write->id);

	if (!slot) {
		slot = &ring->writes[ring->next];
		ring->next = (ring->next + 1) % RECENT_WRITES_MAX;
	}
	*slot = *write;
	ring->has_changed = true;
}

void recent_remove(struct recent_ring *ring, const struct operation_id *id)
{
	struct recent_write *slot = find_id(ring, id);

	if (slot) {
		slot->digest = 0;
		ring->has_changed = true;
	}
}

static bool matches(const struct recent_write *write, const struct recent_write *like,
		    int64_t now_ms)
{
	return write->digest == like->digest && !operation_id_equal(&write->id, &like->id) &&
	       (write->run == like->run || now_ms < write->until_ms);
}

const struct recent_write *recent_find(const struct recent_ring *ring,
				       const struct recent_write *like, int64_t now_ms)
{
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		if (matches(&ring->writes[i], like, now_ms))
			return &ring->writes[i];
	}
	return NULL;
}

size_t recent_find_lost(struct recent_writes *recent, const struct recent_write *like,
			int64_t now_ms, size_t max, struct operation_id *out)
{
	size_t count = 0;

	for (size_t i = 0; count < max && i < RECENT_WRITES_MAX; i++) {
		if (matches(&recent->lost.writes[i], like, now_ms))
			out[count++] = recent->lost.writes[i].id;
	}
	list_for_each_entry (const struct sending_write, other, &recent->sending, link) {
		if (count < max && other->write->digest == like->digest &&
		    receipt_has_left(other->exchange))
			out[count++] = other->write->id;
	}
	return count;
}
