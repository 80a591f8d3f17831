/* Proxy variables, read as curl, Go, Python and Node.js read them (see egress.h). */
#include "proxy/egress.h"

#include "config/settings/values.h"

#include <arpa/inet.h>
#include <stdlib.h>

/* Copies the first variable that has a value. Returns its name if it does not fit. */
static const char *copy_first(const char *const *names, char *out, size_t size)
{
	for (; *names; names++) {
		const char *value = getenv(*names);

		if (value && value[0])
			return (size_t)snprintf(out, size, "%s", value) < size ? NULL : *names;
	}
	return NULL;
}

const char *egress_read(struct egress *egress)
{
	static const char *const https[] = {"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY",
					    NULL};
	static const char *const http[] = {"http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY",
					   NULL};
	static const char *const exempt[] = {"no_proxy", "NO_PROXY", NULL};
	const char *wrong = copy_first(https, egress->https_proxy, sizeof(egress->https_proxy));

	if (!wrong)
		wrong = copy_first(http, egress->http_proxy, sizeof(egress->http_proxy));
	return wrong ? wrong : copy_first(exempt, egress->no_proxy, sizeof(egress->no_proxy));
}

const char *egress_proxy(const struct egress *egress, const struct host *host, bool is_https)
{
	struct str list = str_from(egress->no_proxy), entry;

	while (no_proxy_next(&list, &entry)) {
		if (no_proxy_matches(entry, host))
			return "";
	}
	return is_https ? egress->https_proxy : egress->http_proxy;
}

bool egress_is_run(const struct egress *egress, uint16_t port)
{
	const char *at_sign = strrchr(egress->https_proxy, '@');
	char address[32];

	snprintf(address, sizeof(address), "@127.0.0.1:%u", (unsigned)port);
	return at_sign && strcmp(at_sign, address) == 0;
}

bool no_proxy_next(struct str *list, struct str *out_entry)
{
	while (list->len) {
		size_t comma = str_find(*list, ','), space = str_find(*list, ' ');

		*out_entry = str_of(list->at, comma < space ? comma : space);
		*list = str_from_index(*list, out_entry->len + 1);
		if (out_entry->len)
			return true;
	}
	return false;
}

void no_proxy_add(struct buf *list, struct str entry)
{
	if (!str_has_part(buf_str(list), ',', entry))
		buf_printf(list, "%s%.*s", list->len ? "," : "", STR_ARG(entry));
}

static bool is_in_range(struct str entry, const struct host *host)
{
	size_t slash = str_find(entry, '/');
	bool is_ipv6 = strchr(host->name, ':') != NULL;
	struct settings_network network;
	struct value_refusal unused;
	uint8_t address[16];
	uint64_t bits;

	/* The prefix is read apart, because clients accept 10.1.2.3/8. */
	if (value_network(str_of(entry.at, slash), &network, &unused) != 0 ||
	    !str_to_u64(str_from_index(entry, slash + 1), network.bits, &bits) ||
	    inet_pton(is_ipv6 ? AF_INET6 : AF_INET, host->name, address) != 1)
		return false;
	network.bits = (uint8_t)bits;
	return network_has(&network, is_ipv6, address);
}

static struct str without_wildcard(struct str entry)
{
	return str_from_index(entry, str_span(entry, "*."));
}

/* Where `suffix` starts in `name`; NULL unless the name ends in it. */
static const char *find_suffix(const char *name, const char *suffix)
{
	size_t len = strlen(name), suffix_len = strlen(suffix);

	return len >= suffix_len && strcmp(name + len - suffix_len, suffix) == 0
		       ? name + len - suffix_len
		       : NULL;
}

bool no_proxy_matches(struct str entry, const struct host *host)
{
	struct host listed;
	const char *start;

	if (str_equal(entry, STR("*")))
		return true;
	if (str_find(entry, '/') < entry.len)
		return is_in_range(entry, host);
	if (!host_read(without_wildcard(entry), &listed) ||
	    (listed.port && host->port && listed.port != host->port))
		return false;
	start = find_suffix(host->name, listed.name);
	return start && (start == host->name || start[-1] == '.');
}

bool no_proxy_may_match(struct str entry, const struct host *host)
{
	struct str name = str_from(host->name), bare = without_wildcard(entry);
	size_t star = str_find(bare, '*');
	struct host listed;

	if (no_proxy_matches(entry, host))
		return true;
	if (star < bare.len)
		return str_starts_with_nocase(name, str_of(bare.at, star));
	if (host_read(bare, &listed))
		return (!listed.port || !host->port || listed.port == host->port) &&
		       find_suffix(host->name, listed.name);
	return str_ends_with_nocase(name, bare);
}

/* The same settings as a proxy auto-configuration script. */

/* A proxy's password is left out. */
static void write_proxy(const char *url, struct buf *out)
{
	const char *scheme_end = strstr(url, "://"), *at_sign = strrchr(url, '@');
	struct str rest = str_from(at_sign ? at_sign + 1 : scheme_end ? scheme_end + 3 : url);
	bool is_socks = str_starts_with_nocase(str_from(url), STR("socks"));
	bool is_tls = str_starts_with_nocase(str_from(url), STR("https://"));
	const char *kind = is_socks ? "SOCKS5" : is_tls ? "HTTPS" : "PROXY";
	struct host host;

	if (host_read(str_before(rest, '/'), &host))
		buf_printf(out, "'%s %s'", kind, FORMAT_HOST(&host, 0));
	else
		buf_append_str(out, STR("'DIRECT'"));
}

static void write_exemption(struct str entry, struct buf *out)
{
	struct host host;

	if (str_equal(entry, STR("*")))
		buf_append_str(out, STR("true||"));
	if (host_read(without_wildcard(entry), &host))
		buf_printf(out, "('.'+h).endsWith('.%s')||", host.name);
}

void browser_write_route(const struct egress *egress, struct buf *out)
{
	struct str list = str_from(egress->no_proxy), entry;

	buf_append_str(out, STR(BROWSER_SCRIPT_START "function FindProxyForURL(u,h){return "));
	while ((egress->http_proxy[0] || egress->https_proxy[0]) && no_proxy_next(&list, &entry) &&
	       out->len < EGRESS_NO_PROXY_SIZE)
		write_exemption(entry, out);
	buf_append_str(out, STR("false?'DIRECT':u.startsWith('http:')?"));
	write_proxy(egress->http_proxy, out);
	buf_append_byte(out, ':');
	write_proxy(egress->https_proxy, out);
	buf_append_byte(out, '}');
}
