/*
 * Evidence: readable audit entries that can be verified with the log's public key alone.
 *
 *   {"counterfoil_evidence": [{"entry": {…}, "time": "…", "key": "…", "proof": "…"}, …]}
 *
 * `proof` is the tlog-proof of the encrypted entry. `key` is the XChaCha20 subkey of that entry, in
 * hex. It is derived from the first 16 bytes of the entry's nonce, which are random, so it decrypts
 * no other entry. Entries are in log order. Nothing proves that the selection is complete.
 */
#ifndef AUDIT_EVIDENCE_H
#define AUDIT_EVIDENCE_H

#include "audit/search/page.h"
#include "audit/search/prover.h"

#define EVIDENCE_NAME "counterfoil_evidence"

enum { EVIDENCE_SIZE_MAX = 64 << 20 };

/* Writes one item of the list, for an entry that was decrypted. Returns as prover_write(). */
int evidence_write(struct prover *prover, const struct audit_entry *entry,
		   struct json_writer *json);

/* Verifies a whole file. *out_count items were valid. */
enum proof_verdict evidence_check(struct str file, const struct note_verifier *key,
				  size_t *out_count);

#endif
