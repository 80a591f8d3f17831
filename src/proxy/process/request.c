/*
 * Reads proxy requests (see request.h).
 *
 * It checks only what routing needs. The gateway reads an intercepted request again, strictly, and
 * any other request is its server's business.
 */
#include "proxy/process/request.h"

#include "core/text.h"
#include "http/proxied_method.h"

static const struct http_limits limits = {PROXY_HEAD_MAX - 1, PROXY_HEAD_MAX / 2, 0};

static int refuse(struct http_refusal *out, const char *detail)
{
	*out = (struct http_refusal){400, detail};
	return HTTP_REFUSED;
}

static int read_url(struct proxy_request *request, struct http_refusal *refusal)
{
	struct str rest;
	size_t end;

	request->is_https = str_starts_with_nocase(request->url, STR("https://"));
	if (!request->is_https && !str_starts_with_nocase(request->url, STR("http://")))
		return refuse(refusal, "This is a proxy: send CONNECT, or a request with a full "
				       "http:// or https:// URL.");
	rest = str_from_index(request->url, strlen("http://") + request->is_https);
	end = text_span_until(rest, STR("/?"));
	if (!host_read(str_of(rest.at, end), &request->host))
		return refuse(refusal, "The host in the URL is invalid.");
	if (!request->host.port)
		request->host.port = request->is_https ? 443 : 80;
	request->path = str_from_index(rest, end);
	return 0;
}

static int read_framing(struct proxy_request *request, struct http_refusal *refusal)
{
	struct str lines = request->fields;
	struct http_field field;

	while (http_next_line(&lines, &field)) {
		bool is_length = str_equal_nocase(field.name, STR("Content-Length"));

		request->is_upgrade |= str_equal_nocase(field.name, STR("Upgrade"));
		if (!is_length && !str_equal_nocase(field.name, STR("Transfer-Encoding")))
			continue;
		if (request->framing != HTTP_NO_BODY ||
		    (is_length && !str_to_u64(field.value, INT64_MAX, &request->length)))
			return refuse(refusal,
				      "Send one valid Content-Length or Transfer-Encoding.");
		request->framing = is_length ? HTTP_LENGTH : HTTP_CHUNKED;
	}
	return 0;
}

static int read_hook_fields(struct proxy_request *request, struct http_refusal *refusal)
{
	struct str fields = request->fields;
	struct str addresses = http_line_value(fields, STR("Counterfoil-Address"));
	struct str check = http_line_value(fields, STR("Counterfoil-Check"));
	struct addresses unused;
	uint64_t own_tls;

	request->is_silent =
		str_equal(http_line_value(fields, STR("Counterfoil-Tunnel")), STR("silent"));
	request->checks_port = str_equal(check, STR("reachable"));
	request->checks_direct = str_equal(check, STR("direct"));
	if (str_to_u64(http_line_value(fields, STR("Counterfoil-Client")), PROXY_OWN_ALL, &own_tls))
		request->own_tls = (unsigned)own_tls;
	if (!addresses_read(addresses, &unused))
		return refuse(
			refusal,
			"Counterfoil-Address takes up to 8 IP addresses, separated by commas.");
	if (addresses.len)
		memcpy(request->addresses, addresses.at, addresses.len);
	return 0;
}

static int read_line(struct str line, struct proxy_request *request, struct http_refusal *refusal)
{
	if (!str_split(&line, ' ', &request->method) || !str_split(&line, ' ', &request->url) ||
	    !http_is_token(request->method) || !http_is_field_value(request->url) ||
	    !(str_equal(line, STR("HTTP/1.1")) || str_equal(line, STR("HTTP/1.0"))))
		return refuse(refusal, "The request line must be METHOD TARGET HTTP/1.1.");
	request->version = line;
	request->is_connect = str_equal(request->method, STR("CONNECT"));
	if (!request->is_connect)
		return read_url(request, refusal);
	if (!host_read(request->url, &request->host) || !request->host.port)
		return refuse(refusal,
			      "CONNECT takes host:port, with an IPv6 address in brackets.");
	return 0;
}

int proxy_request_read(struct str bytes, struct proxy_request *out, struct http_refusal *refusal)
{
	struct proxy_request request = {0};
	size_t scanned = 0, line_len;
	struct str head;
	int r = http_head_end(bytes, &limits, &scanned, &request.head_len, refusal);

	if (r != 0)
		return r;
	head = str_of(bytes.at, request.head_len);
	line_len = str_find(head, '\r');
	request.fields = str_from_index(head, line_len + 2);
	request.authorization = http_line_value(request.fields, STR("Proxy-Authorization"));
	r = read_line(str_of(head.at, line_len), &request, refusal);
	if (r == 0)
		r = request.is_connect ? read_hook_fields(&request, refusal)
				       : read_framing(&request, refusal);
	request.method = http_proxied_method(request.method,
					     http_line_value(request.fields, STR("User-Agent")),
					     request.framing);
	if (r == 0)
		*out = request;
	return r;
}

static bool is_persistence(struct str name)
{
	return str_equal_nocase(name, STR("Connection")) ||
	       str_equal_nocase(name, STR("Proxy-Connection")) ||
	       str_equal_nocase(name, STR("Keep-Alive"));
}

/* Copies header lines as they are, up to the empty one. */
static void copy_fields(struct str lines, bool keeps_connection, struct buf *out)
{
	struct str line;

	while (str_split(&lines, '\n', &line) && line.len > 1) {
		struct str name = str_before(line, ':');

		if (str_equal_nocase(name, STR("Proxy-Authorization")) ||
		    (is_persistence(name) &&
		     !(keeps_connection && str_equal_nocase(name, STR("Connection")))))
			continue;
		buf_append_str(out, line);
		buf_append_byte(out, '\n');
	}
	buf_append_str(out, keeps_connection ? STR("\r\n") : STR("Connection: close\r\n\r\n"));
}

void proxy_request_forward(const struct proxy_request *request, const char *proxy_lines,
			   struct buf *out)
{
	struct str target = proxy_lines ? request->url : request->path;
	bool needs_slash = !proxy_lines && !str_starts_with(target, STR("/"));

	buf_printf(out, "%.*s %s%.*s %.*s\r\n%s", STR_ARG(request->method), needs_slash ? "/" : "",
		   STR_ARG(target), STR_ARG(request->version), proxy_lines ? proxy_lines : "");
	copy_fields(request->fields, request->is_upgrade, out);
}

size_t proxy_response_forward(struct str bytes, int *out_status, struct buf *out)
{
	size_t first = str_find(bytes, '\n') + 1, at = first;
	struct str code = str_from_index(bytes, str_find(bytes, ' ') + 1);
	uint64_t status = 0;
	bool is_complete = false;

	while (at < bytes.len && !is_complete) {
		size_t line_len = str_find(str_from_index(bytes, at), '\n');

		at += line_len + 1;
		is_complete = at <= bytes.len && line_len <= 1;
	}
	if (!is_complete)
		return 0;
	if (code.len < 3 || !str_to_u64(str_of(code.at, 3), 999, &status))
		status = 0;
	*out_status = (int)status;
	if (status / 100 == 1) {
		buf_append(out, bytes.at, at);
		return at;
	}
	buf_append(out, bytes.at, first);
	copy_fields(str_of(bytes.at + first, at - first), false, out);
	return at;
}
