/*
 * Fuzz the derivation of account, principal and tenant from a request head.
 *
 * Only a request without any credential may land in the anonymous account.
 */
#include "base/err.h"
#include "gate/caller/account.h"
#include "gate/caller/carriers.h"
#include "gate/caller/random_key.h"
#include "gate/caller/tenant.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct settings settings;
	static const struct settings_upstream upstream = {.preserve_host = true};
	struct str text = str_of((const char *)bytes, size);
	const char *end = size ? memmem(bytes, size, "\r\n\r\n", 4) : NULL;
	struct http_refusal refusal = {0};
	struct exchange exchange = {0};
	struct caller caller = {0};

	require(!key_has_random_uuid(text) || size >= 32);
	if (!end || end == text.at)
		return 0;
	text.len = (size_t)(end - text.at) + 4; /* the reader takes exactly one complete head */
	arena_init(&exchange.mem, (size_t)16 * 1024 * 1024);
	if (http_request_read(text, &http_limits_default, &exchange.mem, &exchange.request,
			      &refusal) == 0) {
		require(carriers_identify(&settings, &exchange, &caller) == 0);
		require(caller.evidence.is_anonymous ==
			str_equal(caller.account, STR(ACCOUNT_ANONYMOUS)));
		require(caller.evidence.query.len <= exchange.request.parts.query.len);
		tenant_identify(&settings, &upstream, &exchange.request, &caller);
		require(caller.tenant > 0);
	}
	arena_fini(&exchange.mem);
	return 0;
}
