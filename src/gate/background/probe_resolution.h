/* Resolves an unknown operation by its present probe, for an operator. It resends nothing. */
#ifndef GATE_PROBE_RESOLUTION_H
#define GATE_PROBE_RESOLUTION_H

#include "gate/gate.h"

enum { RESOLUTION_REASON_SIZE = 512 };

struct probe_resolution {
	/* in */
	struct operation_id id;
	bool is_dry_run;
	void *owner;
	void (*done)(struct probe_resolution *resolution);

	/* out */
	enum operation_state state; /* that it has, or would have; queued if the write is absent */
	char reason[RESOLUTION_REASON_SIZE];

	/* private */
	struct gate *gate;
	struct loop_post post;
};

/*
 * From the control thread, on which `done` is called later. `resolution` is borrowed until then.
 * False: the gateway is shutting down, and `done` is not called.
 */
[[nodiscard]] bool probe_resolution_start(struct gate *gate, struct probe_resolution *resolution);

#endif
