/* Writes and verifies a task's markers (see task_marker.h). Anyone may have written the text. */
#include "core/rules/version_1/task_marker.h"

#include "base/base32.h"

#include <endian.h>
#include <sodium.h>

/* The time fills the first 50 bits. Sizes are in bytes. */
enum { TIME_DIGITS = 10, TIME_SHIFT = 14 };
enum { HEAD_SIZE = 10, CONTENT_SIZE = 10, CREDENTIAL_SIZE = 5, MAC_SIZE = 15 };

struct hash task_marker_mac(const struct hash *key, const char *use, const void *bytes, size_t len)
{
	crypto_auth_hmacsha256_state state;
	struct hash mac;

	crypto_auth_hmacsha256_init(&state, key->bytes, HASH_SIZE);
	crypto_auth_hmacsha256_update(&state, (const uint8_t *)use, strlen(use) + 1);
	crypto_auth_hmacsha256_update(&state, bytes, len);
	crypto_auth_hmacsha256_final(&state, mac.bytes);
	return mac;
}

static void sign(struct task_marker *marker, const struct hash *key)
{
	const char *use = marker->has_user ? "marker with user" : "marker";
	const struct hash mac = task_marker_mac(key, use, marker->text, TASK_MARKER_MAC_AT);

	base32_write(mac.bytes, MAC_SIZE, marker->text + TASK_MARKER_MAC_AT);
}

struct task_marker task_marker_of(const struct hash *key, const struct hash *content,
				  const struct hash *credential, int64_t user, int64_t at_ms,
				  uint32_t nonce)
{
	const uint64_t head[] = {
		htobe64((uint64_t)at_ms << TIME_SHIFT | nonce >> (32 - TIME_SHIFT)),
		htole64(nonce)};
	const struct hash digest = task_marker_mac(key, "content", content, HASH_SIZE);
	const struct hash sender = task_marker_mac(&digest, "credential", credential, HASH_SIZE);
	const struct hash name =
		task_marker_mac(key, "user", &(uint64_t){htobe64((uint64_t)user)}, sizeof(user));
	struct task_marker marker = {.at_ms = at_ms, .has_user = user != 0};

	base32_write((const uint8_t *)head, HEAD_SIZE, marker.text);
	base32_write(digest.bytes, CONTENT_SIZE, marker.text + TASK_MARKER_CONTENT_AT);
	base32_write(sender.bytes, CREDENTIAL_SIZE, marker.text + TASK_MARKER_CREDENTIAL_AT);
	if (user) /* the MAC overwrites its end */
		base32_write(name.bytes, CREDENTIAL_SIZE, marker.text + TASK_MARKER_USER_AT);
	sign(&marker, key);
	return marker;
}

enum task_likeness task_marker_compare(const struct task_marker *a, const struct task_marker *b)
{
	size_t end = a->has_user || b->has_user ? TASK_MARKER_USER_AT : TASK_MARKER_MAC_AT;

	if (a->has_user && b->has_user &&
	    memcmp(a->text + end, b->text + end, TASK_MARKER_MAC_AT - end) != 0)
		return LIKE_IN_NOTHING;
	for (size_t i = TASK_MARKER_CONTENT_AT; i < end; i++) {
		if (a->text[i] != b->text[i])
			return i < TASK_MARKER_CREDENTIAL_AT ? LIKE_IN_ROUTE : LIKE_IN_CONTENT;
	}
	return LIKE_IN_CREDENTIAL;
}

/* Only whole words count, so a long text costs at most two MACs for each 64 bytes. */
bool task_marker_next(struct str *text, const struct hash *key, struct task_marker *out)
{
	while (text->len) {
		struct str word = str_of(text->at, str_span(*text, BASE32_DIGITS));

		*text = str_from_index(*text, word.len + 1);
		if (word.len != TASK_MARKER_LENGTH)
			continue;
		out->at_ms = 0;
		for (size_t i = 0; i < TIME_DIGITS; i++)
			out->at_ms =
				out->at_ms * 32 + (int)str_find(STR(BASE32_DIGITS), word.at[i]);
		memcpy(out->text, word.at, TASK_MARKER_MAC_AT);
		for (int has_user = 0; has_user <= 1; has_user++) {
			out->has_user = has_user;
			sign(out, key);
			if (sodium_memcmp(out->text, word.at, TASK_MARKER_LENGTH) == 0)
				return true;
		}
	}
	return false;
}
