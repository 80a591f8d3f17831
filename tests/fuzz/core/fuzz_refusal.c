/*
 * Fuzz the readers of refusals and of the retries that follow them. A resolved location is a
 * target without dot segments, and a CSRF field changes only the digest of the tokens.
 */
#include "base/err.h"
#include "core/fingerprint/intent.h"
#include "core/name.h"
#include "core/redirect.h"
#include "core/refusal.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 14, CEILING = 1 << 24 };

static void check_location(struct str location, struct arena *mem)
{
	struct redirect_target next;
	struct str path;

	require(redirect_resolve(location, STR("/a/b?c"), mem, &next) == 0);
	path = str_of(next.target.at, str_find(next.target, '?'));
	require(str_starts_with(path, STR("/")));
	require(!memmem(path.at, path.len, "/../", 4));
	require(str_starts_with(redirect_without_base(next.target, STR("/a"), mem), STR("/")));
}

static void check_intent(struct str content_type, struct str text)
{
	struct intent_request request = {
		.method = STR("POST"),
		.target = STR("/"),
		.content_type = content_type,
		.body = text,
		.max_body = INPUT_MAX,
	};
	struct intent plain, with_token;

	require(intent_of(&request, &plain) == 0);
	request.target = STR("/?_csrf=1");
	require(intent_of(&request, &with_token) == 0);
	require(hash_equal(&plain.target, &with_token.target));
	require(hash_equal(&plain.content, &with_token.content));
	require(!hash_equal(&plain.csrf, &with_token.csrf));
	intent_of_target(text, &plain.target);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size);
	struct arena mem;

	if (size > INPUT_MAX)
		return 0;
	arena_init(&mem, CEILING);
	require(!refusal_is_soap_fault(text) || memmem(bytes, size, "Fault", 5));
	require(refusal_names_header(text, STR("X-Id"), false) ||
		!refusal_names_header(text, STR("X-Id"), true));
	(void)refusal_is_aws_throttling(text);
	(void)refusal_is_aws_throttling_code(text);
	(void)name_is_csrf_token(text);
	(void)intent_may_be_adjustable(text);
	check_location(text, &mem);
	check_intent(STR("application/json"), text);
	check_intent(STR("application/x-www-form-urlencoded"), text);
	check_intent(STR("multipart/form-data; boundary=b"), text);
	arena_fini(&mem);
	return 0;
}
