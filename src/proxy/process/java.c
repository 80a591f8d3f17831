/* Reads the user's system properties, and writes the run's (see java.h). */
#include "proxy/process/java.h"

#include "core/text.h"
#include "proxy/process/java_roots.h"

#include <fnmatch.h>
#include <stdlib.h>

enum { OPTIONS_MAX = 3 * 128 * 1024 };

static const char *const later_variables[] = {JAVA_LATER_VARIABLES};

bool java_is_later_variable(struct str name)
{
	return str_equal(name, str_from(later_variables[0])) ||
	       str_equal(name, str_from(later_variables[1]));
}

bool java_may_conflict(struct str options)
{
	return text_contains_nocase(options, STR("proxy")) ||
	       str_contains(options, STR("trustStore")) || str_contains(options, STR("@"));
}

void java_write_later_options(struct str options, struct buf *out)
{
	buf_append_str(out, str_cut(options, str_index(options, STR(" " JAVA_FIRST))));
	buf_append_str(out, str_after(str_after(options, STR(" " JAVA_FIRST)), STR(JAVA_LAST)));
}

void java_write_users_options(struct str options, struct buf *out)
{
	struct str before = str_trim(str_cut(options, str_index(options, STR(JAVA_FIRST))));
	struct str after = str_trim(str_after(str_after(options, STR(JAVA_FIRST)), STR(JAVA_LAST)));

	buf_printf(out, "%.*s%s%.*s", STR_ARG(before), before.len && after.len ? " " : "",
		   STR_ARG(after));
}

/* White space separates options, except between quotes. */
static void cut_option(struct str *options, char out[PATH_MAX])
{
	size_t len = 0, at = 0;

	for (char quote = 0; at < options->len && (quote || (uint8_t)options->at[at] > ' '); at++) {
		char byte = options->at[at];

		if (quote ? byte == quote : byte == '"' || byte == '\'')
			quote = quote ? '\0' : byte;
		else if (len < PATH_MAX - 1)
			out[len++] = byte;
	}
	out[len] = '\0';
	*options = str_from_index(*options, at + 1);
}

bool java_property(const char *name, char out[PATH_MAX])
{
	char option[PATH_MAX], start[PATH_MAX];
	size_t len = (size_t)snprintf(start, sizeof(start), "-D%s=", name);
	bool is_set = false;
	[[gnu::cleanup(buf_fini)]] struct buf users = {.max = OPTIONS_MAX};

	out[0] = '\0';
	java_write_users_options(str_from(getenv(JAVA_VARIABLE)), &users);
	for (size_t i = 0; i < sizeof(later_variables) / sizeof(later_variables[0]); i++) {
		buf_append_byte(&users, ' ');
		java_write_later_options(str_from(getenv(later_variables[i])), &users);
	}
	for (struct str rest = buf_str(&users); rest.len;) {
		cut_option(&rest, option);
		if (strncmp(option, start, len) != 0)
			continue;
		snprintf(out, PATH_MAX, "%s", option + len);
		is_set = true;
	}
	return is_set;
}

/* Java adds loopback to any list of hosts without a proxy, except to an empty one. */
static bool is_exempt(const char *patterns, const struct host *host)
{
	char list[2 * PATH_MAX], *rest = list;

	snprintf(list, sizeof(list), "%s|localhost|127.*|::1|0.0.0.0", patterns);
	while (patterns[0] && rest) {
		if (fnmatch(strsep(&rest, "|"), host->name, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}

/* Loopback stays direct if it can, because a proxy cannot pass on a refused connection. */
static bool needs_loopback(const struct run_shared *shared)
{
	char own[PATH_MAX];

	for (size_t i = 0; i < shared->target_count; i++) {
		if (is_exempt("localhost", &shared->targets[i].host))
			return true;
	}
	return !shared->target_count || proxy_is_run(shared->egress.https_proxy) ||
	       (java_property("http.nonProxyHosts", own) && !own[0]);
}

void java_write_options(const struct run_shared *shared, const char *trust_store, struct buf *out)
{
	char unused[PATH_MAX];

	buf_append_str(out, STR(JAVA_FIRST));
	if (trust_store)
		buf_printf(out, " -Djavax.net.ssl.trustStore='%s'", trust_store);
	if (trust_store && java_property(JAVA_PASSWORD_PROPERTY, unused))
		buf_append_str(out, STR(" -D" JAVA_PASSWORD_PROPERTY "=" JAVA_PASSWORD));
	buf_printf(out,
		   " -Dhttp.nonProxyHosts=%s -Dhttp.proxyPort=%u -Dhttps.proxyPort=%u "
		   "-Dhttp.proxyHost=127.0.0.1 " JAVA_LAST,
		   needs_loopback(shared) ? "" : "localhost", shared->port, shared->port);
}

/* Leaves `out` as it is unless the user has set PREFIXHost. */
static void read_proxy(const char *prefix, const char *scheme, const char *usual_port,
		       char out[EGRESS_PROXY_SIZE])
{
	char name[32], host[PATH_MAX], port[PATH_MAX];

	snprintf(name, sizeof(name), "%sHost", prefix);
	if (!java_property(name, host) || !host[0])
		return;
	snprintf(name, sizeof(name), "%sPort", prefix);
	snprintf(out, EGRESS_PROXY_SIZE, "%s://%.255s:%.5s", scheme, host,
		 java_property(name, port) ? port : usual_port);
}

const struct egress *java_egress(const struct egress *usual, const struct host *host,
				 struct egress *room)
{
	char patterns[PATH_MAX];

	if (proxy_is_run(usual->https_proxy)) /* the outer run may name the host */
		return usual;
	room->http_proxy[0] = room->https_proxy[0] = room->no_proxy[0] = '\0';
	if (is_exempt(java_property("http.nonProxyHosts", patterns) ? patterns : "localhost", host))
		return room;
	read_proxy("socksProxy", "socks5h", "1080", room->http_proxy);
	read_proxy("socksProxy", "socks5h", "1080", room->https_proxy);
	read_proxy("http.proxy", "http", "80", room->http_proxy);
	read_proxy("https.proxy", "http", "443", room->https_proxy);
	return room->http_proxy[0] || room->https_proxy[0] ? room : usual;
}
