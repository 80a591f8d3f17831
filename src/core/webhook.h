/*
 * Webhook signatures. Inbound events use one of several HMAC-SHA256 schemes; outbound ones
 * use Standard Webhooks.
 */
#ifndef CORE_WEBHOOK_H
#define CORE_WEBHOOK_H

#include "base/arena.h"
#include "base/buf.h"
#include "core/command/rule.h"

/* Header names. NULL where a scheme has no such header. */
struct webhook_headers {
	const char *id, *timestamp, *signature;
};

struct webhook_scheme {
	struct webhook_headers headers;
	const char *id_pointer; /* the event id, if it is in the body */
	/* Tells apart the deliveries of one event, and is the same on a redelivery; or NULL. */
	const char *delivery_header;
	const char *prefix; /* of each signature */
	char separator;	    /* between signatures */
	bool is_hex;	    /* otherwise base64 */
	bool signs_time;
	const char *missing; /* the message for a missing header */
};

/* `scheme` is an enum inbox_scheme. */
const struct webhook_scheme *webhook_scheme(int scheme);

/* The values of the scheme's headers, and the body. */
struct webhook {
	struct str id;
	struct str timestamp; /* seconds */
	struct str signature;
	struct str body; /* exactly as it came */
};

/*
 * True: one signature is by one of the secrets, and the time is within the tolerance of
 * `now_ms`. Else *out_why, a constant sentence that gives no hint at the right one. Compared in
 * constant time. An inbox without secrets takes everything.
 */
bool webhook_is_genuine(const struct rule_inbox *inbox, const struct webhook *webhook,
			int64_t now_ms, const char **out_why);

/* What `webhook` (its signature aside) is signed with, by each of the keys: "v1,… v1,…". */
void webhook_signatures(const struct str *keys, size_t count, const struct webhook *webhook,
			struct buf *out);

/*
 * The key in the text of a secret: "whsec_" or "v1,whsec_" and base64, or any other text as its
 * bytes. The vendors' schemes always use the text. False: base64 that cannot be read, or fewer than
 * 16 bytes.
 */
bool webhook_secret_read(int scheme, struct str text, struct arena *mem, struct str *out_key);

#endif
