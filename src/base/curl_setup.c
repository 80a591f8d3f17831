/*
 * Shared libcurl set-up.
 *
 * A request is sent as written, over HTTP/1.1, to the URL given: no redirects, no path
 * normalisation, no .netrc, no content decoding, and no proxy unless the caller asks for one.
 */
#include "base/curl_setup.h"

#include "base/ca_roots.h"

#include <strings.h>

#define SET(easy, option, value) (curl_easy_setopt((easy), (option), (value)) == CURLE_OK)

static bool is_set(const char *text)
{
	return text && *text;
}

static bool set_path(CURL *easy, CURLoption option, const char *path)
{
	CURLcode code = curl_easy_setopt(easy, option, path);

	return code == CURLE_OK || code == CURLE_NOT_BUILT_IN;
}

/* Without any roots, libcurl keeps its built-in file, and its error names that file. */
static bool set_system_roots(CURL *easy, CURLoption file, CURLoption directory)
{
	struct ca_roots roots = ca_roots_find();

	return (!roots.file && !roots.directory) ||
	       (set_path(easy, file, roots.file) && set_path(easy, directory, roots.directory));
}

static bool set_roots(CURL *easy, const struct curl_setup *setup)
{
	if ((is_set(setup->proxy) || setup->uses_proxy_environment) &&
	    !set_system_roots(easy, CURLOPT_PROXY_CAINFO, CURLOPT_PROXY_CAPATH))
		return false;
	/* libcurl would also trust its built-in directory of system roots. */
	if (is_set(setup->ca_file))
		return set_path(easy, CURLOPT_CAPATH, NULL) &&
		       SET(easy, CURLOPT_CAINFO, setup->ca_file);
	return (setup->url && strncasecmp(setup->url, "http:", 5) == 0) ||
	       set_system_roots(easy, CURLOPT_CAINFO, CURLOPT_CAPATH);
}

static bool set_tls(CURL *easy, const struct curl_setup *setup)
{
	return SET(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) &&
	       SET(easy, CURLOPT_SSL_VERIFYPEER, setup->is_insecure ? 0L : 1L) &&
	       SET(easy, CURLOPT_SSL_VERIFYHOST, setup->is_insecure ? 0L : 2L) &&
	       set_roots(easy, setup) &&
	       (!is_set(setup->certificate) || SET(easy, CURLOPT_SSLCERT, setup->certificate)) &&
	       (!is_set(setup->key) || SET(easy, CURLOPT_SSLKEY, setup->key));
}

static bool set_proxy(CURL *easy, const struct curl_setup *setup)
{
	if (setup->uses_proxy_environment)
		return SET(easy, CURLOPT_PROXY, setup->proxy);
	return SET(easy, CURLOPT_PROXY, setup->proxy ? setup->proxy : "") &&
	       SET(easy, CURLOPT_NOPROXY, "");
}

bool curl_setup_apply(CURL *easy, const struct curl_setup *setup)
{
	return SET(easy, CURLOPT_URL, setup->url) &&
	       SET(easy, CURLOPT_PROTOCOLS_STR, "http,https") &&
	       SET(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	       SET(easy, CURLOPT_NOSIGNAL, 1L) && SET(easy, CURLOPT_FOLLOWLOCATION, 0L) &&
	       SET(easy, CURLOPT_PATH_AS_IS, 1L) && SET(easy, CURLOPT_HTTP_CONTENT_DECODING, 0L) &&
	       SET(easy, CURLOPT_NETRC, (long)CURL_NETRC_IGNORED) &&
	       SET(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L) &&
	       SET(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)setup->connect_timeout_ms) &&
	       SET(easy, CURLOPT_TIMEOUT_MS, (long)setup->timeout_ms) && set_tls(easy, setup) &&
	       set_proxy(easy, setup);
}
