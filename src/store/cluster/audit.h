/*
 * One audit log for all gateways, in the format of the embedded store's.
 *
 *   audit_queue.c      each transaction inserts its entries as one pending row
 *   audit_sequencer.c  pending rows become log entries, by compare-and-swap on the tip
 *   audit_epochs.c     keys, rotation, erasure and pruning
 *   audit_mirror.c     every gateway copies the log into its data directory and signs it
 *   audit_thread.c     runs the last three, and holds the leader's lease
 *
 * Functions return 0, or a failure with its reason in db.why. FAIL_BUSY: reload and try again.
 */
#ifndef STORE_CLUSTER_AUDIT_H
#define STORE_CLUSTER_AUDIT_H

#include "audit/files/keys.h"
#include "audit/format/tip.h"
#include "store/cluster/cluster.h"
#include "store/postgres/postgres.h"
#include "store/publish/sealer.h"

#include <limits.h>

/* A row of audit_epoch. */
struct audit_epoch {
	uint32_t number;
	uint64_t first, pruned_to;
	int64_t begun_ms;
	int64_t erased; /* index of the entry that says so; -1: not erased */
	bool prunes;
	struct note_verifier verifier;
};

/* A row of audit_pending. */
struct audit_pending {
	int64_t stream, epoch, number;
	struct str body;
};

/* The store thread's part. */
struct audit_queue {
	int64_t stream, committed;
	bool has_sent;
	struct buf entries, body;
};

/* Entries that follow the tip and are not stored yet. */
struct audit_draft {
	struct tip tip;
	struct buf text;
	struct buf entries, leaves; /* of the unfinished chunk */
	bool has_plaintext;
	struct pg_array firsts, plaintexts, chunk_leaves, chunk_entries;
	int failure;
};

struct audit_mirror {
	struct sealer *sealer;
	struct sealer_slice slice;
	uint32_t epoch;	     /* of the newest key that the sealer has */
	uint64_t turn_first; /* where it changes to that key; 0: it began with it */
	uint32_t next_prune; /* the first epoch that may still need local pruning */
	bool has_anchors;
	bool is_broken;			    /* signing failed, and has not succeeded since */
	uint64_t published;		    /* entries that were signed at the last update */
	int64_t signed_ms, anchor_retry_ms; /* monotonic; the second is 0 unless they conflict */
};

struct shared_audit {
	struct cluster *cluster;
	char keys_path[PATH_MAX], log_path[PATH_MAX];
	struct poller poller;
	struct audit_queue queue;

	pthread_mutex_t lock; /* the audit thread writes these three, and others read them */
	struct cluster_status status;
	uint32_t epoch;
	struct entry_key data_key;

	/* The audit thread's. What it has loaded is known to be replicated. */
	struct pg_connection db;
	struct tip tip;
	int64_t epoch_revision, backlog_ms, opened_ms, polled_ms;
	bool has_pending, is_open, is_failing, may_lead;
	struct audit_epoch *epochs; /* 0 to `epoch`; NULL until the first one exists */
	struct note_signer signer;
	int64_t term, renew_ms; /* term 0: not the leader */
	struct audit_draft draft;
	struct audit_mirror mirror;
};

/* audit_thread.c */
[[nodiscard]] int shared_audit_open(struct cluster *cluster, char *why, size_t why_size);
void shared_audit_close(struct shared_audit *audit);
/* Set db.why and return FAIL_CONFIG. */
[[nodiscard]] int audit_refuse(struct shared_audit *audit, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* audit_queue.c */
struct pg_hooks audit_queue_hooks(struct shared_audit *audit);
/* Add a pending row's entries to the draft. False: the row is not authentic. */
[[nodiscard]] bool audit_queue_unpack(struct shared_audit *audit, const struct audit_pending *row,
				      const struct entry_key *key);

/* audit_sequencer.c */
/* Read the tip and epochs. If they may not be replicated, make sure of it or fail with FAIL_BUSY.
 */
[[nodiscard]] int audit_load(struct shared_audit *audit, bool may_write);
/* Append some pending rows to the log, and reload. Returns 1 if more were waiting. */
[[nodiscard]] int audit_sequence(struct shared_audit *audit);
void audit_draft_begin(struct shared_audit *audit);
void audit_draft_add(struct shared_audit *audit, enum entry_type type, int64_t time_ms,
		     struct str text);
/* Begin a transaction that stores the draft. Queue more statements, then audit_commit(). */
[[nodiscard]] int audit_draft_send(struct shared_audit *audit, bool changes_epochs);
[[nodiscard]] int audit_commit(struct shared_audit *audit);
void audit_draft_fini(struct audit_draft *draft);

/* audit_epochs.c */
/* Load all epochs as of `revision`, and bring the local key files up to date. */
[[nodiscard]] int audit_epochs_load(struct shared_audit *audit, int64_t revision);
/* Queue writing an epoch. Without `seed` it has ended; without `data_key` it is erased. */
[[nodiscard]] int audit_epoch_put(struct shared_audit *audit, const struct audit_epoch *epoch,
				  const uint8_t *seed, const struct entry_key *data_key);
[[nodiscard]] int audit_epochs_create(struct shared_audit *audit);
/* STORE_ROTATE or STORE_ERASE: the command's result. */
[[nodiscard]] int audit_epochs_change(struct shared_audit *audit, struct store_command *command);
/* One step of what audit.rotate, audit.keep and pruning require. */
[[nodiscard]] int audit_epochs_maintain(struct shared_audit *audit);

/* audit_mirror.c: copy entries for up to `budget_ms`, and sign if due. Returns 1 if still behind.
 */
[[nodiscard]] int audit_mirror_update(struct shared_audit *audit, bool must_sign,
				      int64_t budget_ms);
/* Before closing: wait until every local prune that is due has finished. */
void audit_mirror_finish_pruning(struct shared_audit *audit);

#endif
