/*
 * A commitment to an operation's summary, which its first audit entry holds as `summary_digest`:
 *
 *   SHA-256("counterfoil/summary/1", NUL, salt, the summary as canonical JSON)
 *
 * The log reveals nothing of the summary without the salt. A proof discloses both.
 */
#ifndef AUDIT_SUMMARY_COMMITMENT_H
#define AUDIT_SUMMARY_COMMITMENT_H

#include "base/hash.h"
#include "core/operation.h"
#include "vault/vault.h"
#include "json/json.h"

/* Derived from the vault's key, so that it need not be stored. */
void summary_salt(const struct vault *vault, const struct operation_id *id, struct hash *out_salt);

/* Both return false without memory, or if `json` is not JSON. */
[[nodiscard]] bool summary_commit(const struct hash *salt, struct str json,
				  struct hash *out_digest);
[[nodiscard]] bool summary_commit_value(const struct hash *salt, const struct json_value *summary,
					struct arena *mem, struct hash *out_digest);

#endif
