/* The declarations of business keys that version 1's runs and wrappers recorded in a document. */
#ifndef GATE_SERVER_STORED_V1_RECORDED_KEYS_H
#define GATE_SERVER_STORED_V1_RECORDED_KEYS_H

#include "gate/gate.h"

#define DECLARATIONS_DOCUMENT "key-declarations"

/* The document is an array of these, oldest first. Numbers are little-endian, and texts are cut. */
struct declaration_entry {
	uint64_t term, fields;
	uint64_t host, port; /* a digest of its name; 0 for a tool */
	uint64_t unused;
	char base_path[80], operation[48], by[48];
};

static_assert(sizeof(struct declaration_entry) == 216, "earlier releases stored this layout");

/* A declaration that a version 1 run or wrapper recorded. */
struct recorded_key {
	int64_t term; /* of its writes */
	uint64_t host, port;
	struct str base_path, operation, by;
	bool is_cut; /* `by` may be incomplete */
};

/* Control thread; waits for the store. 0, or a failure. */
[[nodiscard]] int recorded_keys_list(struct gate *gate, struct arena *mem,
				     struct recorded_key **out_keys, size_t *out_count);

bool recorded_key_is_at(const struct recorded_key *recorded, const struct settings_url *url);

/* `name` ends in NUL. An empty one stands for all. */
bool recorded_key_has_operation(const struct recorded_key *recorded, struct str name);

#endif
