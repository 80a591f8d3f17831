/* Writing and verifying evidence (evidence.h). */
#include "audit/search/evidence.h"

#include "audit/format/summary_commitment.h"
#include "base/env.h"

#include <sodium.h>

enum { ITEM_FIELDS = 4, ITEM_MEMORY = 8 << 20, NONCE_TAIL = 8 };

static bool commits_to(const struct json_value *entry, const struct hash *digest)
{
	struct hash logged;

	return hex_read(json_member_str(entry, "summary_digest"), logged.bytes, HASH_SIZE) &&
	       hash_equal(&logged, digest);
}

static void write_summary(const struct json_value *entry, struct str summary,
			  const struct hash *salt, struct json_writer *json)
{
	struct hash digest;

	if (!summary.len || !json_member(entry, STR("summary_digest")) ||
	    !summary_commit(salt, summary, &digest) || !commits_to(entry, &digest))
		return;
	json_put_raw(json, "summary", summary);
	json_put_hex(json, "salt", salt->bytes, HASH_SIZE);
}

int evidence_write(struct prover *prover, const struct audit_record *entry, struct str summary,
		   const struct hash *salt, struct json_writer *json)
{
	uint8_t subkey[ENTRY_KEY_SIZE];
	[[gnu::cleanup(buf_fini)]] struct buf proof = {.max = PROOF_SIZE_MAX};
	int r;

	r = prover_write(prover, entry->entry.seq, entry->bytes, &proof);
	crypto_core_hchacha20(subkey, entry->entry.nonce, entry->key->secret, NULL);
	json_open_object(json);
	json_put_raw(json, "entry", entry->text);
	json_put_time(json, "time", (int64_t)entry->entry.time_ms);
	json_put_hex(json, "key", subkey, sizeof(subkey));
	json_pair(json, "proof", buf_str(&proof));
	write_summary(entry->value, summary, salt, json);
	json_close_object(json);
	return r;
}

static const char *check_summary(const struct json_value *item, struct arena *mem)
{
	const struct json_value *summary = json_member(item, STR("summary"));
	struct hash salt, digest;

	if (!summary || (hex_read(json_member_str(item, "salt"), salt.bytes, HASH_SIZE) &&
			 summary_commit_value(&salt, summary, mem, &digest) &&
			 commits_to(json_member(item, STR("entry")), &digest)))
		return NULL;
	return "its summary, with the amount and business key, is not the one in the log";
}

/* NULL if the item's readable fields are what the encrypted entry contains; or what differs. */
static const char *check_fields(const struct json_value *item, struct str bytes,
				const struct entry *entry, struct arena *mem)
{
	const struct json_value *claimed = json_member(item, STR("entry"));
	uint8_t subkey[ENTRY_KEY_SIZE], nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
	char *plain = arena_alloc(mem, entry->payload.len);
	struct json_value *actual;
	struct str a, b;

	memcpy(nonce + sizeof(nonce) - NONCE_TAIL, entry->nonce + ENTRY_NONCE_SIZE - NONCE_TAIL,
	       NONCE_TAIL);
	if (!claimed || !plain || !hex_read(json_member_str(item, "key"), subkey, sizeof(subkey)) ||
	    crypto_aead_chacha20poly1305_ietf_decrypt((uint8_t *)plain, NULL, NULL,
						      (const uint8_t *)entry->payload.at,
						      entry->payload.len, (const uint8_t *)bytes.at,
						      ENTRY_HEAD_SIZE, nonce, subkey) != 0)
		return "its key does not decrypt the logged entry";
	if (!str_equal(json_member_str(item, "time"),
		       str_from(FORMAT_TIME((int64_t)entry->time_ms))))
		return "its time is not that of the logged entry";
	if (!(actual = json_parse(str_of(plain, entry->payload.len - ENTRY_TAG_SIZE), mem)) ||
	    json_canonical_str(actual, mem, &a) != 0 || json_canonical_str(claimed, mem, &b) != 0 ||
	    !str_equal(a, b))
		return "its readable entry differs from the logged one";
	return check_summary(item, mem);
}

/* *next is the lowest index allowed, so that one entry cannot be shown twice. */
static enum proof_verdict check_item(const struct json_value *item, const struct note_verifier *key,
				     struct arena *mem, uint64_t *next, const char **out_why)
{
	size_t fields = ITEM_FIELDS + (json_member(item, STR("summary")) ? 2 : 0);
	enum proof_verdict verdict;
	struct proof proof;
	struct entry entry;
	struct hash leaf;
	const char *why;

	*out_why = "it lacks a field or has an unknown one";
	if (item->type != JSON_OBJECT || item->object.count != fields)
		return PROOF_MALFORMED;
	*out_why = "its inclusion proof cannot be read";
	if (!proof_read(json_member_str(item, "proof"), mem, &proof) ||
	    entry_read(proof.extra, &entry, &why) != 0 || !entry.is_encrypted)
		return PROOF_MALFORMED;
	tree_hash_leaf(proof.extra, &leaf);
	verdict = proof_check(&proof, &leaf, key);
	if (verdict == PROOF_HOLDS && entry.seq != proof.index)
		verdict = PROOF_FALSE;
	*out_why = proof_verdict_reason(verdict);
	if (verdict != PROOF_HOLDS)
		return verdict;
	*out_why = entry.seq < *next ? "it is repeated or out of order"
				     : check_fields(item, proof.extra, &entry, mem);
	*next = entry.seq + 1;
	return *out_why ? PROOF_FALSE : PROOF_HOLDS;
}

enum proof_verdict evidence_check(struct str file, const struct note_verifier *key,
				  struct evidence_report *report)
{
	enum proof_verdict verdict = PROOF_MALFORMED;
	struct json_value *root, *items = NULL;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = 4 * (size_t)EVIDENCE_SIZE_MAX};
	uint64_t next = 0;

	report->count = 0;
	report->why = NULL;
	if ((root = json_parse(file, &mem)) && root->type == JSON_OBJECT && root->object.count == 1)
		items = json_member(root, STR(EVIDENCE_NAME));
	for (; items && items->type == JSON_ARRAY && report->count < items->array.count;
	     report->count++) {
		const struct json_value *item = items->array.items[report->count];
		[[gnu::cleanup(arena_fini)]] struct arena item_mem = {.ceiling = ITEM_MEMORY};

		verdict = check_item(item, key, &item_mem, &next, &report->why);
		if (verdict != PROOF_HOLDS)
			break;
		if (report->on_item)
			report->on_item(report->state, item);
	}
	return verdict;
}
