/* Loads and saves the lost writes of runs (see lost_writes.h). */
#include "proxy/gateway/version_1/lost_writes.h"

#include "attach/record.h"

#include <endian.h>

#define LOST	 "lost-writes"
#define PRESUMED "presumed-reads"

enum { DOCUMENTS_MEMORY = 16 * 1024 * 1024 };

/* The document is an array of these, oldest first and little-endian. */
struct stored_write {
	uint64_t digest, run, until_ms;
	struct operation_id id;
};

static void add_all(struct str document, struct recent_ring *ring)
{
	struct stored_write stored;

	for (size_t at = 0; at + sizeof(stored) <= document.len; at += sizeof(stored)) {
		memcpy(&stored, document.at + at, sizeof(stored));
		recent_add(ring, &(struct recent_write){
					 .digest = (int64_t)le64toh(stored.digest),
					 .id = stored.id,
					 .run = (int64_t)le64toh(stored.run),
					 .until_ms = (int64_t)le64toh(stored.until_ms),
				 });
	}
	ring->has_changed = false;
}

void lost_writes_load(struct gate *gate, struct recent_writes *recent)
{
	struct arena mem;
	struct store_command kept = {
		.kind = STORE_KEPT, .mem = &mem, .kept.kind = DOCUMENT_SETTING};

	arena_init(&mem, DOCUMENTS_MEMORY);
	gate_ask_now(gate->store, &kept);
	for (size_t i = 0; kept.result == 0 && i < kept.kept.document_count; i++) {
		if (str_equal(kept.kept.documents[i].name, STR(LOST)))
			add_all(kept.kept.documents[i].value, &recent->lost);
		else if (str_equal(kept.kept.documents[i].name, STR(PRESUMED)))
			add_all(kept.kept.documents[i].value, &recent->presumed);
	}
	arena_fini(&mem);
}

static void save(struct attach_hub *hub, struct str name, struct recent_ring *ring)
{
	struct stored_write stored[RECENT_WRITES_MAX];
	size_t count = 0;

	if (!ring->has_changed)
		return;
	ring->has_changed = false;
	memset(stored, 0, sizeof(stored));
	for (size_t i = 0; i < RECENT_WRITES_MAX; i++) {
		const struct recent_write *write =
			&ring->writes[(ring->next + i) % RECENT_WRITES_MAX];

		if (write->digest)
			stored[count++] = (struct stored_write){
				htole64((uint64_t)write->digest), htole64((uint64_t)write->run),
				htole64((uint64_t)write->until_ms), write->id};
	}
	run_record_keep(hub, name, str_of((const char *)stored, count * sizeof(*stored)));
}

void lost_writes_save(struct attach_hub *hub, struct recent_writes *recent)
{
	save(hub, STR(LOST), &recent->lost);
	save(hub, STR(PRESUMED), &recent->presumed);
}
