/*
 * Lets libcurl cache the trusted CA certificates.
 *
 * Parsing the system's bundle blocks the loop for tens of milliseconds. libcurl keeps the result
 * for a client's later connections, but not if it also has a certificate directory, as it does on
 * Debian. So the directory is taken from libcurl and added to the cached store instead, where
 * OpenSSL searches it on demand. The same certificates are trusted either way.
 */
#include "net/client_internal.h"

#include <openssl/ssl.h>

enum { ROOTS_CACHE_S = 60 };

/* Runs for each connection. Adding the same directory again changes nothing. */
static CURLcode add_directory(CURL *easy, void *context, void *directory)
{
	return X509_STORE_load_path(SSL_CTX_get_cert_store(context), directory)
		       ? CURLE_OK
		       : CURLE_SSL_CACERT_BADFILE;
}

static bool uses_openssl(void)
{
	const char *library = curl_version_info(CURLVERSION_NOW)->ssl_version;

	return str_starts_with(str_from(library), STR("OpenSSL/"));
}

bool client_cache_roots(CURL *easy, const struct client *client)
{
	char *directory = NULL; /* libcurl's built-in constant */

	(void)curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, (long)ROOTS_CACHE_S);
	if (*client->ca_file || !uses_openssl() ||
	    curl_easy_getinfo(easy, CURLINFO_CAPATH, &directory) != CURLE_OK || !directory)
		return true;
	return curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, add_directory) == CURLE_OK &&
	       curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, directory) == CURLE_OK &&
	       curl_easy_setopt(easy, CURLOPT_CAPATH, NULL) == CURLE_OK;
}
