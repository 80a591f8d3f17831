/*
 * Encrypts the secrets in a stored path or URL. Only rows have the encrypted form, which is a
 * stored format: see docs/internals/storage.md.
 *
 * Equal secrets get equal texts, because the engines compare paths. A text that only imitates that
 * form counts as a secret too, so a client cannot have a copied one decrypted.
 */
#include "store/logic/ledger.h"

#include "base/base64.h"
#include "base/err.h"
#include "core/path_mask.h"
#include "core/text.h"
#include "vault/vault.h"

#include <sodium.h>

enum {
	NONCE_SIZE = crypto_secretbox_NONCEBYTES,
	OVERHEAD = NONCE_SIZE + crypto_secretbox_MACBYTES
};

struct path_keys {
	uint8_t cipher[crypto_secretbox_KEYBYTES], nonce[crypto_generichash_KEYBYTES];
};

/* Returns the replacement for a secret; `at` is NULL without memory. */
typedef struct str (*converter)(const struct path_keys *keys, struct str secret, struct arena *mem);

struct conversion {
	const struct vault *vault;
	converter convert;
	struct arena *mem;
	struct str rest; /* of the text, after its last secret so far */
	struct buf out;
};

static struct str encrypt_secret(const struct path_keys *keys, struct str secret, struct arena *mem)
{
	constexpr int variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
	const uint8_t *plain = (const uint8_t *)secret.at;
	size_t size = OVERHEAD + secret.len, text_size = sodium_base64_encoded_len(size, variant);
	uint8_t *box = arena_alloc(mem, size + text_size);

	if (!box)
		return (struct str){};
	crypto_generichash(box, NONCE_SIZE, plain, secret.len, keys->nonce, sizeof(keys->nonce));
	crypto_secretbox_easy(box + NONCE_SIZE, plain, secret.len, box, keys->cipher);
	return arena_printf(mem, PATH_MASK "%s",
			    sodium_bin2base64((char *)box + size, text_size, box, size, variant));
}

/* Release 0.11.0 and earlier ones stored it as it is. */
static struct str decrypt_secret(const struct path_keys *keys, struct str stored, struct arena *mem)
{
	struct str box;
	uint8_t *bytes;

	if (!str_starts_with(stored, STR(PATH_MASK)))
		return stored;
	box = base64_decode(str_after(stored, STR(PATH_MASK)), BASE64_URL, mem);
	bytes = (uint8_t *)box.at;
	if (!box.at && mem->has_hit_ceiling)
		return box;
	if (box.len <= OVERHEAD ||
	    crypto_secretbox_open_easy(bytes + OVERHEAD, bytes + NONCE_SIZE, box.len - NONCE_SIZE,
				       bytes, keys->cipher) != 0)
		return stored;
	return str_from_index(box, OVERHEAD);
}

static void replace_secret(void *context, struct str secret)
{
	struct conversion *it = context;
	struct str before = str_of(it->rest.at, (size_t)(secret.at - it->rest.at)), converted;
	struct path_keys keys;

	vault_derive(it->vault, "pathsec1", (uint8_t *)&keys, sizeof(keys));
	converted = it->convert(&keys, secret, it->mem);
	sodium_memzero(&keys, sizeof(keys));
	it->out.is_spoiled |= !converted.at;
	buf_append_str(&it->out, before);
	buf_append_str(&it->out, converted);
	it->rest = str_from_index(it->rest, before.len + secret.len);
}

/* False: there is no memory. As in path_mask_url(), a bare ID is no secret. */
static bool convert_text(struct ledger *ledger, converter convert, struct arena *mem,
			 struct str *text)
{
	struct conversion it = {ledger->vault, convert, mem, *text};

	if (!ledger->vault || str_find(*text, '/') == text->len)
		return true;
	buf_init(&it.out, INT32_MAX);
	path_visit_secrets(*text, replace_secret, &it);
	if (it.rest.len == text->len)
		return true;
	buf_append_str(&it.out, it.rest);
	*text = text_take(&it.out, mem);
	return text->at != nullptr;
}

int ledger_encrypt_path(struct ledger *ledger, struct arena *mem, struct str *path)
{
	return convert_text(ledger, encrypt_secret, mem, path) ? 0 : FAIL_MEMORY;
}

int ledger_decrypt_path(struct ledger *ledger, struct arena *mem, struct str *path)
{
	return !str_contains(*path, STR(PATH_MASK)) ||
			       convert_text(ledger, decrypt_secret, mem, path)
		       ? 0
		       : FAIL_MEMORY;
}

int ledger_decrypt_paths(struct ledger *ledger, struct arena *mem, struct store_operation *record)
{
	int r = ledger_decrypt_path(ledger, mem, &record->path);

	return r == 0 ? ledger_decrypt_path(ledger, mem, &record->resource) : r;
}

int ledger_put_operation(struct ledger *ledger, const struct store_operation *record)
{
	struct store_operation row = *record;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r;

	r = ledger_encrypt_path(ledger, &mem, &row.resource);
	if (r == 0)
		r = ledger->rows->operation_put(ledger, &row);
	return r;
}
