/* Writes the user's proxy settings as a proxy auto-configuration script (see browser.h). */
#include "proxy/process/browser.h"

/* A proxy's password is left out. */
static void write_proxy(const char *url, struct buf *out)
{
	const char *scheme_end = strstr(url, "://"), *at_sign = strrchr(url, '@');
	struct str rest = str_from(at_sign ? at_sign + 1 : scheme_end ? scheme_end + 3 : url);
	bool is_socks = str_starts_with_nocase(str_from(url), STR("socks"));
	bool is_tls = str_starts_with_nocase(str_from(url), STR("https://"));
	const char *kind = is_socks ? "SOCKS5" : is_tls ? "HTTPS" : "PROXY";
	char text[HOST_TEXT_SIZE];
	struct host host;

	if (host_read(str_cut(rest, str_find(rest, '/')), &host))
		buf_printf(out, "'%s %s'", kind, host_write(&host, 0, text));
	else
		buf_append_str(out, STR("'DIRECT'"));
}

static void write_exemption(struct str entry, struct buf *out)
{
	struct host host;

	if (str_equal(entry, STR("*")))
		buf_append_str(out, STR("true||"));
	while (entry.len && (entry.at[0] == '*' || entry.at[0] == '.'))
		entry = str_from_index(entry, 1);
	if (host_read(entry, &host))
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
