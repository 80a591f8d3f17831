/* Notices when a change of `by` frees business keys. Control thread; both wait for the store. */
#ifndef GATE_SERVER_KEY_CHANGES_H
#define GATE_SERVER_KEY_CHANGES_H

#include "gate/gate.h"

/* Stores the declarations that are new. A failure loses only a later notice. */
void key_changes_record(struct gate *gate, const struct settings *settings);

/* Appends a line for each earlier declaration whose keys these settings no longer find, once. */
void key_changes_announce(struct gate *gate, const struct settings *settings, struct buf *out);

/* A declaration that a version 1 run or wrapper recorded. */
struct recorded_key {
	int64_t term; /* of its writes */
	uint64_t host, port;
	struct str base_path, operation, by;
	bool is_cut; /* `by` may be incomplete */
};

/* Control thread; waits for the store. 0, or a failure. */
int key_changes_list(struct gate *gate, struct arena *mem, struct recorded_key **out_keys,
		     size_t *out_count);

bool recorded_key_is_at(const struct recorded_key *recorded, const struct settings_url *url);

/* `name` ends in NUL. An empty one stands for all. */
bool recorded_key_has_operation(const struct recorded_key *recorded, struct str name);

#endif
