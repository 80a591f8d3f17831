/*
 * An index that lets a search of the audit log skip most bundles.
 *
 * audit-index/N in the data directory covers one segment of 32 published bundles. Each bundle has a
 * time range and a Bloom filter of its operation ids, idempotency keys and upstream references.
 * Both are authenticated with the epoch's data key and bound to the segment's last leaf, and the
 * filter's hashes are keyed. A record that is missing, damaged, from another log or without its key
 * is ignored and the bundle is read, so the index affects speed only and may be deleted.
 */
#ifndef AUDIT_INDEX_H
#define AUDIT_INDEX_H

#include "audit/files/log_reader.h"
#include "audit/format/entry.h"
#include "audit/format/tiles.h"
#include "vault/vault.h"

enum { INDEX_BUNDLES = 32, INDEX_ENTRIES = INDEX_BUNDLES * TILE_WIDTH };

struct index_query {
	struct str term;	/* an operation id, idempotency key or reference; empty: any */
	int64_t from_ms, to_ms; /* 0: unbounded */
};

struct audit_index;

/*
 * Records of the newest bundles, built while their entries are written, so that the indexer need
 * not decrypt them. A draft is used only if it ends in the published bundle's last leaf. Entries
 * are chained, so a draft with an entry that was rolled back is never used.
 */
struct index_drafts;

struct index_drafts *index_drafts_new(void); /* NULL: no memory */
void index_drafts_free(struct index_drafts *drafts);

/* Reads the entry's epoch, seq, time and prev. One writer; plaintext entries are left out. */
void index_drafts_add(struct index_drafts *drafts, const struct entry *entry,
		      const struct entry_key *key, struct str text, const struct hash *leaf);

/* NULL if there is no log or no memory. One thread at a time. */
struct audit_index *audit_index_open(const char *data, struct vault *vault);
void audit_index_close(struct audit_index *index);

/* True only if the bundle has no matching entry and no plaintext entry. `index` may be NULL. */
bool audit_index_skips(struct audit_index *index, const struct index_query *query, uint64_t bundle);

/*
 * Writes a published segment's file unless it is up to date. 0; LOG_ABSENT if the segment's entries
 * were pruned, and then its file is deleted; FAIL_IO. `drafts` may be NULL.
 */
[[nodiscard]] int audit_index_update(struct audit_index *index, uint64_t segment,
				     struct index_drafts *drafts);

#endif
