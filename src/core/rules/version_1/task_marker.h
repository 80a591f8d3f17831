/*
 * The marker of a task that has a secret, by which a later run recognises the task's items without
 * its store. Pure. Upstreams keep these values, so every format stays readable.
 */
#ifndef CORE_TASK_MARKER_H
#define CORE_TASK_MARKER_H

#include "base/hash.h"

/* In base32: a time and a nonce, keyed digests of the content and credential, and a MAC of all. */
enum {
	TASK_MARKER_CONTENT_AT = 16,
	TASK_MARKER_CREDENTIAL_AT = 32,
	TASK_MARKER_USER_AT = 36, /* with has_user, in place of the rest of the credential */
	TASK_MARKER_MAC_AT = 40,
	TASK_MARKER_LENGTH = 64,
};

struct task_marker {
	int64_t at_ms; /* Unix time, before the write was sent */
	bool has_user; /* shown by the MAC */
	char text[TASK_MARKER_LENGTH + 1];
};

/* HMAC-SHA-256. `use` keeps apart the digests and keys that one key yields. */
struct hash task_marker_mac(const struct hash *key, const char *use, const void *bytes, size_t len);

/* `key` is that of one route in one task. `user` is whom the credential names, or 0. */
struct task_marker task_marker_of(const struct hash *key, const struct hash *content,
				  const struct hash *credential, int64_t user, int64_t at_ms,
				  uint32_t nonce);

/* How much the writes of two markers have in common. Each level includes the one before it. */
enum task_likeness { LIKE_IN_NOTHING, LIKE_IN_ROUTE, LIKE_IN_CONTENT, LIKE_IN_CREDENTIAL };

enum task_likeness task_marker_compare(const struct task_marker *a, const struct task_marker *b);

/* Takes *text up to the end of the next marker that `key` signed. False: there is none. */
bool task_marker_next(struct str *text, const struct hash *key, struct task_marker *out);

#endif
