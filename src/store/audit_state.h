/*
 * Operations recomputed from the audit log, held against the store of a gate that rests.
 */
#ifndef STORE_AUDIT_STATE_H
#define STORE_AUDIT_STATE_H

#include "core/operation.h"
#include "vault/vault.h"

#include <stdint.h>

struct audit_state {
	uint64_t operations; /* that the store has */
	uint64_t different;  /* of both together */
	uint64_t forgotten;  /* that had ended, and whose time is over: the log has them alone */
	uint64_t untold;     /* that entries told of which nobody can read any more */
};

enum { AUDIT_NUMBER_TEXT = 24 };

/* What an operation differs in, and what either side has there. */
struct audit_difference {
	const char *what;
	struct str in_log, in_store;
	char log_number[AUDIT_NUMBER_TEXT], store_number[AUDIT_NUMBER_TEXT];
};

struct audit_state_input {
	const char *data;    /* the data directory */
	const char *url;     /* of its PostgreSQL store; NULL: SQLite */
	struct vault *vault; /* NULL: it has none */
	void (*on_difference)(void *owner, const struct operation_id *id,
			      const struct audit_difference *difference);
	void *owner;
};

/* Calls on_difference for each operation that differs. 0 and *out_state; < 0 and `why`. */
int audit_state_compare(const struct audit_state_input *input, struct audit_state *out_state,
			char *why, size_t why_size);

#endif
