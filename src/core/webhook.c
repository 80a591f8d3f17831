/*
 * Checking the signature of an event, and signing one.
 *
 * The time is judged first: it is cheap, and an old event that is sent again is refused whoever
 * signed it. Then one HMAC for each secret (there are several while one is being replaced), held
 * against every signature of the list. Only one version of each scheme is known; others may stand
 * beside it and are passed over.
 *
 * A signature is compared as its text, all characters in constant time, so a forger learns
 * nothing from how long a refusal takes. The sentences do not say how near it was.
 */
#include "core/webhook.h"

#include "base/base64.h"
#include <sodium.h>

enum {
	SIGNATURE_TEXT = 64, /* at most: hex of 32 bytes */
	KEY_MIN = 16,
	SECOND_MS = 1000,
};

#define MISSING(headers)                                                                           \
	"A header is missing or repeated: send " headers                                           \
	", or set inbox.scheme to match the sender."

static const struct webhook_scheme schemes[] = {
	[INBOX_STANDARD] =
		{.headers = {"webhook-id", "webhook-timestamp", "webhook-signature"},
		 .prefix = "v1,",
		 .separator = ' ',
		 .signs_time = true,
		 .missing = MISSING(
			 "webhook-id, webhook-timestamp and webhook-signature (or svix-*)")},
	[INBOX_STRIPE] = {.headers = {.signature = "Stripe-Signature"},
			  .id_pointer = "/id",
			  .prefix = "v1=",
			  .separator = ',',
			  .is_hex = true,
			  .signs_time = true,
			  .missing = MISSING("Stripe-Signature with t= and v1=")},
	[INBOX_GITHUB] = {.headers = {.id = "X-GitHub-Delivery",
				      .signature = "X-Hub-Signature-256"},
			  .delivery_header = "X-GitHub-Hook-ID",
			  .prefix = "sha256=",
			  .is_hex = true,
			  .missing = MISSING("X-Hub-Signature-256")},
	[INBOX_SHOPIFY] = {.headers = {.id = "X-Shopify-Event-Id",
				       .signature = "X-Shopify-Hmac-Sha256"},
			   .delivery_header = "X-Shopify-Webhook-Id",
			   .prefix = "",
			   .missing = MISSING("X-Shopify-Hmac-Sha256")},
	[INBOX_SLACK] = {.headers = {.timestamp = "X-Slack-Request-Timestamp",
				     .signature = "X-Slack-Signature"},
			 .id_pointer = "/event_id",
			 .prefix = "v0=",
			 .is_hex = true,
			 .signs_time = true,
			 .missing = MISSING("X-Slack-Request-Timestamp and X-Slack-Signature")},
};

const struct webhook_scheme *webhook_scheme(int scheme)
{
	return &schemes[scheme];
}

/* Take the next item of a signature header that starts with `prefix`. */
static bool next_item(struct str *list, char separator, struct str prefix, struct str *out_value)
{
	struct str item;

	while (str_split(list, separator, &item)) {
		if (str_starts_with(item, prefix)) {
			*out_value = str_from_index(item, prefix.len);
			return true;
		}
	}
	return false;
}

static struct str timestamp_of(int scheme, const struct webhook *webhook)
{
	struct str list = webhook->signature, timestamp;

	if (scheme != INBOX_STRIPE)
		return webhook->timestamp;
	return next_item(&list, ',', STR("t="), &timestamp) ? timestamp : STR("");
}

static bool is_in_time(struct str timestamp, int64_t tolerance_ms, int64_t now_ms)
{
	uint64_t seconds;
	int64_t at_ms, apart_ms;

	if (!str_to_u64(timestamp, INT64_MAX / (2 * SECOND_MS), &seconds))
		return false;
	at_ms = (int64_t)seconds * SECOND_MS;
	apart_ms = at_ms > now_ms ? at_ms - now_ms : now_ms - at_ms;
	return apart_ms <= tolerance_ms;
}

static void add(crypto_auth_hmacsha256_state *state, struct str text)
{
	if (text.len)
		(void)crypto_auth_hmacsha256_update(state, (const unsigned char *)text.at,
						    text.len);
}

/* What one secret would have signed it with. */
static void sign(int scheme, struct str key, const struct webhook *webhook,
		 char out[SIGNATURE_TEXT + 1])
{
	unsigned char digest[crypto_auth_hmacsha256_BYTES];
	crypto_auth_hmacsha256_state state;

	(void)crypto_auth_hmacsha256_init(&state, (const unsigned char *)key.at, key.len);
	if (schemes[scheme].signs_time) {
		struct str separator = scheme == INBOX_SLACK ? STR(":") : STR(".");

		if (scheme != INBOX_STRIPE) {
			add(&state, scheme == INBOX_SLACK ? STR("v0") : webhook->id);
			add(&state, separator);
		}
		add(&state, timestamp_of(scheme, webhook));
		add(&state, separator);
	}
	add(&state, webhook->body);
	(void)crypto_auth_hmacsha256_final(&state, digest);
	if (schemes[scheme].is_hex)
		(void)sodium_bin2hex(out, SIGNATURE_TEXT + 1, digest, sizeof(digest));
	else
		(void)sodium_bin2base64(out, SIGNATURE_TEXT + 1, digest, sizeof(digest),
					sodium_base64_VARIANT_ORIGINAL);
}

/* Is one of the list the right one? All are looked at. */
static bool is_listed(const struct webhook_scheme *scheme, struct str list,
		      const char right[SIGNATURE_TEXT + 1])
{
	bool is_found = false;
	struct str one;

	while (next_item(&list, scheme->separator, str_from(scheme->prefix), &one)) {
		if (one.len == strlen(right))
			is_found |= sodium_memcmp(one.at, right, one.len) == 0;
	}
	return is_found;
}

bool webhook_is_genuine(const struct rule_inbox *inbox, const struct webhook *webhook,
			int64_t now_ms, const char **out_why)
{
	const struct webhook_scheme *scheme = &schemes[inbox->scheme];
	struct str timestamp = timestamp_of(inbox->scheme, webhook);
	char right[SIGNATURE_TEXT + 1];
	bool is_genuine = false;

	if (inbox->secret_count == 0)
		return true;
	*out_why = scheme->missing;
	if (!webhook->signature.len || (scheme->signs_time && !timestamp.len) ||
	    (inbox->scheme == INBOX_STANDARD && !webhook->id.len))
		return false;
	*out_why =
		"The signature's timestamp is not a Unix time in seconds within inbox.tolerance.";
	if (scheme->signs_time && !is_in_time(timestamp, inbox->tolerance_ms, now_ms))
		return false;
	*out_why = "The signature does not match any configured secret.";
	for (size_t i = 0; i < inbox->secret_count; i++) {
		sign(inbox->scheme, inbox->secrets[i], webhook, right);
		is_genuine |= is_listed(scheme, webhook->signature, right);
	}
	sodium_memzero(right, sizeof(right));
	return is_genuine;
}

void webhook_signatures(const struct str *keys, size_t count, const struct webhook *webhook,
			struct buf *out)
{
	char signature[SIGNATURE_TEXT + 1];

	for (size_t i = 0; i < count; i++) {
		sign(INBOX_STANDARD, keys[i], webhook, signature);
		buf_printf(out, "%sv1,%s", i ? " " : "", signature);
	}
	sodium_memzero(signature, sizeof(signature));
}

/* With its padding or without: secrets are copied by people. */
static bool decode(struct str text, struct arena *mem, struct str *out_bytes)
{
	*out_bytes = base64_decode(text, text.len % 4 ? BASE64_UNPADDED : BASE64_PADDED, mem);
	return out_bytes->at != NULL;
}

bool webhook_secret_read(int scheme, struct str text, struct arena *mem, struct str *out_key)
{
	static const struct str prefix = {"whsec_", 6};
	struct str key;

	if (scheme == INBOX_STANDARD && str_starts_with(text, STR("v1,whsec_"))) /* Supabase */
		text = str_from_index(text, strlen("v1,"));
	if (scheme == INBOX_STANDARD && str_starts_with(text, prefix)) {
		if (!decode(str_from_index(text, prefix.len), mem, &key))
			return false;
	} else {
		key = arena_str(mem, text);
	}
	if (!key.at || key.len < KEY_MIN)
		return false;
	*out_key = key;
	return true;
}
