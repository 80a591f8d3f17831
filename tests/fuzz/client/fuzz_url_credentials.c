/*
 * Fuzz the redaction of credentials in URLs.
 *
 * A URL without credentials is unchanged, and redacting twice changes nothing more.
 */
#include "base/err.h"
#include "client/credentials.h"
#include "client/identity.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str url = str_of((const char *)bytes, size);
	struct url_credentials once, twice;
	struct arena mem;

	if (size > STEP_URL_MAX)
		return 0;
	arena_init(&mem, (size_t)64 * STEP_URL_MAX);
	require(credentials_split_url(url, &mem, &once) == 0);
	require(once.query.len > 0 || str_equal(once.redacted, url));
	require(credentials_split_url(once.redacted, &mem, &twice) == 0);
	require(str_equal(once.redacted, twice.redacted));
	arena_fini(&mem);
	return 0;
}
