/* Computing the commitment to a summary (summary_commitment.h). */
#include "audit/format/summary_commitment.h"

#include <sodium.h>

enum { SUMMARY_MEMORY = 4 << 20 };

void summary_salt(const struct vault *vault, const struct operation_id *id, struct hash *out_salt)
{
	uint8_t key[crypto_generichash_KEYBYTES];

	vault_derive(vault, "summary1", key, sizeof(key));
	crypto_generichash(out_salt->bytes, HASH_SIZE, id->bytes, OPERATION_ID_SIZE, key,
			   sizeof(key));
	sodium_memzero(key, sizeof(key));
}

bool summary_commit_value(const struct hash *salt, const struct json_value *summary,
			  struct arena *mem, struct hash *out_digest)
{
	static const char tag[] = "counterfoil/summary/1";
	struct hasher hasher;
	struct str canonical;

	if (json_canonical_str(summary, mem, &canonical) != 0)
		return false;
	hasher_init(&hasher);
	hasher_add(&hasher, tag, sizeof(tag));
	hasher_add(&hasher, salt->bytes, HASH_SIZE);
	hasher_add(&hasher, canonical.at, canonical.len);
	hasher_end(&hasher, out_digest);
	return true;
}

bool summary_commit(const struct hash *salt, struct str json, struct hash *out_digest)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SUMMARY_MEMORY};
	struct json_value *summary = json_parse(json, &mem);

	/* They come last. A proof must disclose all that is committed to, and operators see none.
	 */
	if (json_member(summary, STR("values")))
		summary->object.count--;
	return summary && summary_commit_value(salt, summary, &mem, out_digest);
}
