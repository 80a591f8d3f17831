/*
 * The marker of a task that has a secret, by which a later run recognises the task's items without
 * its store. Pure. Upstreams keep these values, so the format never changes.
 */
#ifndef CORE_TASK_MARKER_H
#define CORE_TASK_MARKER_H

#include "base/hash.h"

/* In base32: a time and a nonce, a keyed digest of the content, and a MAC of all that. */
enum { TASK_MARKER_CONTENT_AT = 16, TASK_MARKER_MAC_AT = 40, TASK_MARKER_LENGTH = 64 };

struct task_marker {
	int64_t at_ms; /* Unix time, before the write was sent */
	char text[TASK_MARKER_LENGTH + 1];
};

/* HMAC-SHA-256. `use` keeps apart the digests and keys that one key yields. */
struct hash task_marker_mac(const struct hash *key, const char *use, const void *bytes, size_t len);

/* `key` is that of one route in one task. */
struct task_marker task_marker_of(const struct hash *key, const struct hash *content, int64_t at_ms,
				  uint32_t nonce);

/* Takes *text up to the end of the next marker that `key` signed. False: there is none. */
bool task_marker_next(struct str *text, const struct hash *key, struct task_marker *out);

#endif
