/*
 * Searches the usual places for CA certificates (see ca_roots.h).
 *
 * libcurl's built-in paths come first, so that the gateway trusts what the system's curl trusts.
 * The environment is not read: a background gateway serves runs with different environments.
 */
#include "base/ca_roots.h"

#include <curl/curl.h>
#include <dirent.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ENTRIES_MAX = 4096, HASH_DIGITS = 8 };

static const char *const bundles[] = {
	"/etc/ssl/certs/ca-certificates.crt",		     /* Debian, Ubuntu, Arch, Alpine */
	"/etc/pki/tls/certs/ca-bundle.crt",		     /* Fedora, RHEL, Amazon Linux */
	"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* their newer releases */
	"/etc/ssl/ca-bundle.pem",			     /* SUSE */
	"/var/lib/ca-certificates/ca-bundle.pem",
	"/etc/ssl/certs/ca-bundle.crt", /* NixOS */
	"/etc/pki/tls/cacert.pem",	/* OpenELEC */
	"/etc/pki/tls/cert.pem",
	"/etc/ssl/cert.pem", /* Alpine, macOS, the BSDs */
	NULL,
};

static const char *const directories[] = {"/etc/ssl/certs", "/etc/pki/tls/certs", NULL};

static bool is_bundle(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_size > 0 &&
	       access(path, R_OK) == 0;
}

static bool has_hashed_certificate(const char *path)
{
	DIR *directory = opendir(path);
	const struct dirent *entry;
	bool has_one = false;

	if (!directory)
		return false;
	for (size_t i = 0; !has_one && i < ENTRIES_MAX && (entry = readdir(directory)); i++)
		has_one = strspn(entry->d_name, "0123456789abcdef") == HASH_DIGITS &&
			  strcmp(entry->d_name + HASH_DIGITS, ".0") == 0;
	closedir(directory);
	return has_one;
}

static const char *first(const char *built_in, const char *const *others,
			 bool (*is_usable)(const char *path))
{
	if (built_in && is_usable(built_in))
		return built_in;
	while (*others && !is_usable(*others))
		others++;
	return *others;
}

struct ca_roots ca_roots_find(void)
{
	const curl_version_info_data *libcurl = curl_version_info(CURLVERSION_NOW);
	struct ca_roots roots = {.file = first(libcurl->cainfo, bundles, is_bundle)};

	/* The static program's libcurl has no paths, and trusts what Debian's would. */
	if (!roots.file || (!libcurl->cainfo && !libcurl->capath))
		roots.directory = first(libcurl->capath, directories, has_hashed_certificate);
	else if (libcurl->capath && access(libcurl->capath, X_OK) == 0)
		roots.directory = libcurl->capath;
	return roots;
}
