/* Opens the server side of a tunnel with libcurl (see tunnel.h). */
#include "proxy/process/tunnel.h"

#include "base/curl_setup.h"
#include "base/url.h"
#include "core/text.h"
#include "proxy/protocol.h"

enum { CONNECT_MS = 60000, URL_SIZE = HOST_TEXT_SIZE + 16 };

static void write_credentials(const struct url *url, struct buf *out)
{
	char pair[EGRESS_PROXY_SIZE];

	if (url->user.at) {
		snprintf(pair, sizeof(pair), "%s:%.*s", url->user.at, STR_ARG(url->password));
		buf_append_str(out, STR("Proxy-Authorization: Basic "));
		text_append_base64(out, str_from(pair));
		buf_append_str(out, STR("\r\n"));
	}
	buf_append_byte(out, '\0');
}

/* Proxies often refuse CONNECT to port 80, so a plain request goes to them as it came. */
static bool address_proxy(struct tunnel *tunnel, const char *proxy, char out_url[URL_SIZE])
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	struct url url;
	bool is_valid;

	is_valid = url_read(str_from(proxy), URL_GUESSES_SCHEME, &mem, &url);
	if (is_valid) {
		snprintf(out_url, URL_SIZE, "%s://%s:%u", url.is_https ? "https" : "http",
			 url.host.at, (unsigned)url.port);
		write_credentials(&url, &tunnel->proxy_lines);
	}
	return is_valid && !tunnel->proxy_lines.is_spoiled;
}

static const char *explain(CURL *server, CURLcode code)
{
	long status = 0;

	curl_easy_getinfo(server, CURLINFO_HTTP_CONNECTCODE, &status);
	if (status == 407)
		return "the proxy in HTTPS_PROXY or HTTP_PROXY rejected its credentials";
	return status >= 300 ? "the proxy in HTTPS_PROXY or HTTP_PROXY refused the connection"
			     : curl_easy_strerror(code);
}

/* libcurl leaves out a header without a value. */
static bool tell_outer_run(struct tunnel *tunnel, const struct proxy_request *request)
{
	char line[ADDRESSES_TEXT_SIZE + 32];

	snprintf(line, sizeof(line), "Counterfoil-Address: %s", request->addresses);
	tunnel->options = curl_slist_append(NULL, line);
	snprintf(line, sizeof(line), "Counterfoil-Client: %u", request->own_tls);
	return tunnel->options && curl_slist_append(tunnel->options, line) &&
	       curl_easy_setopt(tunnel->server, CURLOPT_PROXYHEADER, tunnel->options) == CURLE_OK;
}

/* An outer run may have rules for the host, so it decides for itself. */
static bool apply_client(struct tunnel *tunnel, const struct proxy_request *request,
			 const char *proxy)
{
	if (proxy_is_run(proxy))
		return tell_outer_run(tunnel, request);
	if (request->addresses[0])
		tunnel->options =
			addresses_apply(tunnel->server, request->addresses, request->host.port);
	return !request->addresses[0] || tunnel->options;
}

const char *tunnel_open(struct tunnel *tunnel, const struct proxy_request *request,
			const struct egress *egress, const char *roots_path)
{
	/* Node.js also sends http:// requests through CONNECT. */
	bool is_https = request->is_connect ? request->host.port != 80 : request->is_https;
	char url[URL_SIZE];
	struct curl_setup setup = {
		.url = url,
		.connect_timeout_ms = CONNECT_MS,
		.proxy = egress_proxy(egress, &request->host, is_https),
		.ca_file = roots_path,
	};
	CURL *server = curl_easy_init();
	CURLcode code;

	*tunnel = (struct tunnel){.server = server};
	buf_init(&tunnel->proxy_lines, (size_t)2 * EGRESS_PROXY_SIZE);
	snprintf(url, sizeof(url), "%s://%s", request->is_https ? "https" : "http",
		 FORMAT_HOST(&request->host, 0));
	tunnel->is_to_proxy = !request->is_connect && !request->is_https && setup.proxy[0] &&
			      !str_starts_with_nocase(str_from(setup.proxy), STR("socks"));
	if (tunnel->is_to_proxy && !address_proxy(tunnel, setup.proxy, url))
		return "HTTP_PROXY is not a valid URL";
	if (tunnel->is_to_proxy)
		setup.proxy = "";
	if (!server || !curl_setup_apply(server, &setup) ||
	    !apply_client(tunnel, request, setup.proxy) ||
	    curl_easy_setopt(server, CURLOPT_CONNECT_ONLY, 1L) != CURLE_OK ||
	    curl_easy_setopt(server, CURLOPT_TCP_KEEPALIVE, 1L) != CURLE_OK ||
	    curl_easy_setopt(server, CURLOPT_HTTPPROXYTUNNEL, setup.proxy[0] ? 1L : 0L) !=
		    CURLE_OK ||
	    (roots_path[0] &&
	     curl_easy_setopt(server, CURLOPT_PROXY_CAINFO, roots_path) != CURLE_OK))
		return "out of memory";
	code = curl_easy_perform(server);
	return code == CURLE_OK ? NULL : explain(server, code);
}

void tunnel_close(struct tunnel *tunnel)
{
	curl_easy_cleanup(tunnel->server);
	curl_slist_free_all(tunnel->options);
	buf_fini_wiped(&tunnel->proxy_lines);
}
