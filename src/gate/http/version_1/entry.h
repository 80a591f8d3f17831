/* Where HTTP enters the guessing of version 1. No request under a version 2 file comes here. */
#ifndef GATE_HTTP_VERSION_1_ENTRY_H
#define GATE_HTTP_VERSION_1_ENTRY_H

#include "gate/flow/request.h"
#include "gate/report/recorder.h"

/* On the listener, a task's named writes get the defaults of a run. False: it is rejected. */
bool version_1_enter_task(const struct worker *worker, struct exchange *exchange,
			  const struct action *action, enum access access,
			  struct problem_facts *out_refusal);

/* Like declared_route(). `is_protected` is what the settings say of it before any guess. */
void version_1_route(struct worker *worker, struct exchange *exchange, const struct action *action,
		     enum access access, bool is_protected,
		     void (*route)(struct worker *, struct exchange *));

/* Gives a new request the face and the policy of version 1. */
void version_1_begin(struct request *request);

/* Once its caller and key are read: enters its task, and generates a key if it has none. */
void version_1_identify(struct request *request);

/*
 * Completes `write`, which may then point to `digests`. `large_body` has hashed a body that was too
 * large to keep, or is NULL.
 */
void version_1_record(struct request *request, const struct hasher *large_body,
		      struct store_digests *digests, struct recorded_write *write);

#endif
