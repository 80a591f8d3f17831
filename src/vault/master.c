/*
 * Getting the master key, and what it is for.
 *
 * A key is 32 bytes, or 64 hexadecimal digits and perhaps a line's end, since not every place for
 * secrets keeps bytes. A passphrase is stretched by Argon2id with what vault.json says; 64 MiB and
 * three passes for a new one, some tenths of a second once at each start.
 */
#include "vault/master.h"

#include "base/err.h"
#include "base/text_file.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	MASTER_TEXT_MAX = 4096,
	PASSPHRASE_MIN = 12,
	PASSES = 3,
	MEMORY_KIB = 64 * 1024,
	PATH_SIZE = 4096,
};
static_assert((int)VAULT_SECRET_SIZE == (int)crypto_aead_xchacha20poly1305_ietf_KEYBYTES, "key");
static_assert((int)VAULT_NONCE_SIZE == (int)crypto_aead_xchacha20poly1305_ietf_NPUBBYTES, "nonce");
static_assert((int)VAULT_TAG_SIZE == (int)crypto_aead_xchacha20poly1305_ietf_ABYTES, "tag");
static_assert((int)VAULT_SALT_SIZE == (int)crypto_pwhash_argon2id_SALTBYTES, "salt");

const char master_own_name[] = "master.key", master_next_name[] = "master.key.next";

bool master_is_own(const struct vault_master *master)
{
	return !master->key && !master->file.len && !master->credential.len &&
	       !master->passphrase_file.len;
}

int master_make_own(int fd, const char *folder, const struct env *env, const struct reason *why)
{
	uint8_t secret[VAULT_SECRET_SIZE];
	char shown[PATH_SIZE];
	int r;

	snprintf(shown, sizeof(shown), "%s/%s", folder, master_own_name);
	env_random(env, secret, sizeof(secret));
	r = files_make(fd, master_own_name, shown, str_of((const char *)secret, sizeof(secret)),
		       why);
	sodium_memzero(secret, sizeof(secret));
	return r == FILES_TAKEN ? 0 : r;
}

/* -- texts ------------------------------------------------------------------------- */

static struct str without_end(struct str text)
{
	if (text.len && text.at[text.len - 1] == '\n')
		text.len--;
	if (text.len && text.at[text.len - 1] == '\r')
		text.len--;
	return text;
}

static int key_of(struct str text, const char *shown, uint8_t out[VAULT_SECRET_SIZE],
		  const struct reason *why)
{
	if (text.len == VAULT_SECRET_SIZE) {
		memcpy(out, text.at, VAULT_SECRET_SIZE);
		return 0;
	}
	if (hex_read(text_file_secret(text), out, VAULT_SECRET_SIZE))
		return 0;
	if (text_file_is_utf16(text))
		return reason_put(why, "%s " TEXT_FILE_UTF16 "; " TEXT_FILE_UTF16_FIX, shown);
	return reason_put(why,
			  "%s is not a master key (32 bytes, or 64 hexadecimal digits): restore it "
			  "from a backup",
			  shown);
}

static int stretch(struct str text, const char *shown, const struct box *box,
		   uint8_t out[VAULT_SECRET_SIZE], const struct reason *why)
{
	if (text.len < PASSPHRASE_MIN)
		return reason_put(why, "the passphrase in %s is too short: use at least %d bytes",
				  shown, PASSPHRASE_MIN);
	if (crypto_pwhash_argon2id(out, VAULT_SECRET_SIZE, text.at, text.len, box->salt,
				   box->passes, (size_t)box->memory_kib * 1024,
				   crypto_pwhash_argon2id_ALG_ARGON2ID13) == 0)
		return 0;
	reason_put(why, "not enough memory (%u KiB) to derive a key from the passphrase",
		   box->memory_kib);
	return FAIL_MEMORY;
}

/* Earlier versions removed only one line end, so an existing vault may need the untrimmed text. */
static int derive(struct str text, const char *shown, const struct box *box,
		  uint8_t out[VAULT_SECRET_SIZE], const struct reason *why)
{
	struct str passphrase = text_file_secret(text), untrimmed = without_end(text);

	if (box->count > 0 && untrimmed.len != passphrase.len) {
		uint8_t key[VAULT_SECRET_SIZE];
		int r = stretch(untrimmed, shown, box, out, why);
		bool opens = r == 0 && master_unwrap(out, &box->keys[0], key);

		sodium_memzero(key, sizeof(key));
		if (r != 0 || opens)
			return r;
	}
	return stretch(passphrase, shown, box, out, why);
}

/* Read a file as a key; as a passphrase where `box` is given. Its text is wiped. */
static int read_file(int fd, const char *name, const char *shown, const struct box *box,
		     uint8_t out[VAULT_SECRET_SIZE], const struct reason *why)
{
	[[gnu::cleanup(buf_fini_wiped)]] struct buf text = {.max = MASTER_TEXT_MAX};
	int r;

	if (!buf_reserve(&text, MASTER_TEXT_MAX)) /* so that no growing leaves a copy behind */
		return fail(FAIL_MEMORY);
	r = files_read(fd, name, shown, &text, why);
	if (r == 0)
		r = box ? derive(buf_str(&text), shown, box, out, why)
			: key_of(buf_str(&text), shown, out, why);
	return r;
}

/* -- where ------------------------------------------------------------------------- */

int master_read_own(int fd, const char *folder, const char *name, uint8_t out[VAULT_SECRET_SIZE],
		    const struct reason *why)
{
	char shown[PATH_SIZE];

	snprintf(shown, sizeof(shown), "%s/%s", folder, name);
	return read_file(fd, name, shown, NULL, out, why);
}

static int read_path(struct str path, const struct box *box, uint8_t out[VAULT_SECRET_SIZE],
		     const struct reason *why)
{
	char name[PATH_SIZE];

	if (snprintf(name, sizeof(name), "%.*s", STR_ARG(path)) >= (int)sizeof(name))
		return reason_put(why, "the path of the master key is too long");
	return read_file(AT_FDCWD, name, name, box, out, why);
}

static int read_credential(struct str name, uint8_t out[VAULT_SECRET_SIZE],
			   const struct reason *why)
{
	const char *folder = getenv("CREDENTIALS_DIRECTORY");
	char path[PATH_SIZE];

	if (!folder || !*folder)
		return reason_put(
			why,
			"master_key.credential is set but CREDENTIALS_DIRECTORY is not: start "
			"counterfoil from a systemd unit with LoadCredentialEncrypted=%.*s",
			STR_ARG(name));
	if (str_find(name, '/') < name.len ||
	    snprintf(path, sizeof(path), "%s/%.*s", folder, STR_ARG(name)) >= (int)sizeof(path))
		return reason_put(why, "master_key.credential must be a name without slashes");
	return read_path(str_from(path), NULL, out, why);
}

int master_read(int fd, const char *folder, const struct vault_master *master,
		const struct box *box, uint8_t out[VAULT_SECRET_SIZE], const struct reason *why)
{
	if (master->key) {
		memcpy(out, master->key, VAULT_SECRET_SIZE);
		return 0;
	}
	if (box->has_passphrase != (master->passphrase_file.len > 0))
		return reason_put(why,
				  "%s/vault.json is wrapped by a %s, but the configuration names a "
				  "%s: restore the previous master_key setting (change it with "
				  "counterfoil vault rewrap)",
				  folder, box->has_passphrase ? "passphrase" : "key",
				  box->has_passphrase ? "key" : "passphrase");
	if (master->file.len)
		return read_path(master->file, NULL, out, why);
	if (master->credential.len)
		return read_credential(master->credential, out, why);
	if (master->passphrase_file.len)
		return read_path(master->passphrase_file, box, out, why);
	return master_read_own(fd, folder, master_own_name, out, why);
}

void master_describe(const struct vault_master *master, const struct env *env, struct box *box)
{
	box->has_passphrase = master->passphrase_file.len > 0;
	if (!box->has_passphrase)
		return;
	box->passes = PASSES;
	box->memory_kib = MEMORY_KIB;
	env_random(env, box->salt, sizeof(box->salt));
}

/* -- wrapping ---------------------------------------------------------------------- */

enum { BOUND_SIZE = 32 };

static size_t bind(uint32_t number, uint8_t out[BOUND_SIZE])
{
	static const char label[] = "counterfoil/vault/wrap/1"; /* with its NUL */

	memcpy(out, label, sizeof(label));
	for (size_t i = 0; i < 4; i++)
		out[sizeof(label) + i] = (uint8_t)(number >> (24 - 8 * i));
	return sizeof(label) + 4;
}

void master_wrap(const uint8_t master[VAULT_SECRET_SIZE], const uint8_t secret[VAULT_SECRET_SIZE],
		 const struct env *env, struct box_key *key)
{
	uint8_t bound[BOUND_SIZE];
	size_t bound_size = bind(key->number, bound);

	env_random(env, key->wrapped, VAULT_NONCE_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(key->wrapped + VAULT_NONCE_SIZE, NULL, secret,
						   VAULT_SECRET_SIZE, bound, bound_size, NULL,
						   key->wrapped, master);
}

bool master_unwrap(const uint8_t master[VAULT_SECRET_SIZE], const struct box_key *key,
		   uint8_t out[VAULT_SECRET_SIZE])
{
	uint8_t bound[BOUND_SIZE];
	size_t bound_size = bind(key->number, bound);

	return crypto_aead_xchacha20poly1305_ietf_decrypt(out, NULL, NULL,
							  key->wrapped + VAULT_NONCE_SIZE,
							  VAULT_SECRET_SIZE + VAULT_TAG_SIZE, bound,
							  bound_size, key->wrapped, master) == 0;
}
