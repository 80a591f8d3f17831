/* Fuzzes what the proxy listener parses: a request's head and credentials, and its own CA. */
#include "base/err.h"
#include "gate/task_headers.h"
#include "net/x509.h"
#include "proxy/central/credentials.h"
#include "proxy/process/request.h"

#include <sodium.h>

enum { PAIR_MAX = 2048 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void check_credentials(struct str lines)
{
	struct proxy_credentials given;
	struct http_refusal refusal;

	if (!proxy_credentials_read(lines, &given, &refusal)) {
		require((refusal.status == 400 || refusal.status == 407) && refusal.detail);
		return;
	}
	require(!task_id_fault(str_from(given.attempt)));
	require(!given.task[0] || !task_id_fault(str_from(given.task)));
	require(!given.client[0] || !task_id_fault(str_from(given.client)));
	require(!str_contains(proxy_password(lines, (char[PROXY_PAIR_MAX]){0}), STR(":")));
}

/* Mutations rarely keep Base64 valid, so the input also stands for what it encodes. */
static void check_pair(const uint8_t *bytes, size_t size)
{
	char encoded[2 * PAIR_MAX], line[3 * PAIR_MAX];

	sodium_bin2base64(encoded, sizeof(encoded), bytes, size, sodium_base64_VARIANT_ORIGINAL);
	snprintf(line, sizeof(line), "Proxy-Authorization: Basic %s\r\n", encoded);
	check_credentials(str_from(line));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);
	struct proxy_request request, again;
	struct http_refusal refusal;
	struct x509_pair ca;

	if (size && size <= PAIR_MAX)
		check_pair(bytes, size);
	if (str_starts_with(input, STR("-----"))) {
		require(x509_read_ca(input, &ca) || (ca.certificate && ca.key));
		x509_pair_fini(&ca);
	}
	if (proxy_request_read(input, &request, &refusal) != 0)
		return 0;
	check_credentials(request.fields);

	/* A tunnel reads the admitted head again, and must find the same host. */
	require(proxy_request_read(str_of(input.at, request.head_len), &again, &refusal) == 0);
	require(host_equal(&again.host, &request.host));
	return 0;
}
