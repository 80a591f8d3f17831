/* Fuzzes what `counterfoil run` parses: HTTP heads, TLS records, NO_PROXY, .npmrc and /proc. */
#include "base/err.h"
#include "proxy/egress.h"
#include "proxy/process/procfs.h"
#include "proxy/process/program.h"
#include "proxy/process/request.h"
#include "proxy/process/roots.h"
#include "proxy/process/tls_records.h"

enum { OUT_MAX = 16 * 1024 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* A host has one written form, and the secret's header is never forwarded. */
static void check_request(const struct proxy_request *request, struct buf *out)
{
	char text[HOST_TEXT_SIZE];
	struct http_field unused;
	struct host again;

	require(request->host.port);
	require(host_read(str_from(host_write(&request->host, 0, text)), &again));
	require(host_equal(&again, &request->host));
	if (request->is_connect)
		return;
	proxy_request_forward(request, NULL, out);
	require(!http_line_find(buf_str(out), STR("Proxy-Authorization"), &unused));
}

static void check_process(struct str input)
{
	const struct program program = {STR("python3"), input, input, input};
	struct process_status status;
	struct host host;

	require(!procfs_parse_status(input, &status) || status.parent >= 0);
	require(program_route(&program) != PROGRAM_PROXIED);
	require(program_script(input).len <= input.len);
	while (program_next_url(&input, &host))
		require(host.port);
}

/* The result does not depend on how the bytes arrive. */
static void check_records(struct str input)
{
	struct tls_records whole = {0}, split = {0};

	tls_records_add(&whole, input);
	for (size_t i = 0; i < input.len; i++)
		tls_records_add(&split, str_of(input.at + i, 1));
	require(tls_records_had_data(&whole) == tls_records_had_data(&split));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct host hosts[] = {
		{"git.example.test", 443}, {"10.0.0.7", 0}, {"::1", 80}};
	struct str input = str_of((const char *)bytes, size), list = input, entry;
	struct http_refusal refusal = {0};
	struct proxy_request request;
	struct buf out;
	int r = proxy_request_read(input, &request, &refusal), status;

	buf_init(&out, OUT_MAX);
	check_records(input);
	check_process(input);
	entry = npm_find_cafile(input);
	require(str_find(entry, '\n') == entry.len);
	require(r != HTTP_MORE || size < PROXY_HEAD_MAX);
	require(r != HTTP_REFUSED || (refusal.status >= 400 && refusal.detail));
	require(r != 0 || request.head_len <= size);
	if (r == 0)
		check_request(&request, &out);
	require(proxy_response_forward(input, &status, &out) <= size);
	while (no_proxy_next(&list, &entry)) {
		for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++)
			require(no_proxy_may_match(entry, &hosts[i]) ||
				!no_proxy_matches(entry, &hosts[i]));
	}
	buf_fini(&out);
	return 0;
}
