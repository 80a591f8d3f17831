/* The hosts that `counterfoil run` intercepts, and the upstreams that they lead to. */
#ifndef CONFIG_HOSTS_H
#define CONFIG_HOSTS_H

#include "config/settings.h"

enum {
	HOST_NAME_SIZE = 256,
	HOST_TEXT_SIZE = HOST_NAME_SIZE + 16, /* with a scheme, brackets and a port */
};

/* In canonical form, so that names compare with strcmp(). */
struct host {
	char name[HOST_NAME_SIZE]; /* lower case, without brackets or a final dot */
	uint16_t port;		   /* 0: none was given */
};

/* Reads NAME, NAME:PORT, an IPv4 or IPv6 address, or [IPv6]:PORT. False: it is none of these. */
[[nodiscard]] bool host_read(struct str text, struct host *out);

/* The same, but it may also be a URL without a path. */
[[nodiscard]] bool host_read_origin(struct str text, struct host *out);

/* The host and port of a URL. */
struct host host_of_url(const struct settings_url *url);

/* Writes it as host_read() reads it, leaving out `usual_port`. Returns `out`. */
const char *host_write(const struct host *host, uint16_t usual_port, char out[HOST_TEXT_SIZE]);
/* The same as an argument. The text lives until the end of the enclosing block or branch. */
#define FORMAT_HOST(host, usual_port) host_write(host, usual_port, (char[HOST_TEXT_SIZE]){})

static inline bool host_equal(const struct host *a, const struct host *b)
{
	return a->port == b->port && strcmp(a->name, b->name) == 0;
}

/* Whether they are equal, or are localhost, 127.0.0.1 or [::1] on one port. */
bool host_is_same(const struct host *a, const struct host *b);

/* Spelling `index` of a loopback host, on the same port. False past the end, or for other hosts. */
bool host_synonym(const struct host *host, size_t index, struct host *out);

enum { UPSTREAM_HOSTS_PER_ENTRY = 3 };

/*
 * The names and ports that entry `index` of an upstream's `hosts` stands for. An entry without a
 * port stands for 443, 80 and the port of the upstream's URL. Returns how many; 0 past the end.
 */
size_t upstream_hosts_at(const struct settings_upstream *upstream, size_t index,
			 struct host out[UPSTREAM_HOSTS_PER_ENTRY]);

/* Whether a run intercepts it without --host. `upstream` may be NULL. */
static inline bool upstream_has_hosts(const struct settings_upstream *upstream)
{
	return upstream && !upstream->is_implicit &&
	       (upstream->hosts.count || upstream->profile.len || upstream->has_url_host);
}

static inline bool upstream_lends_credential(const struct settings_upstream *upstream)
{
	return upstream->credential.secret.len || upstream->client_certificate.len;
}

/* The path that the URL of `inner` adds to that of `outer`; or empty. */
static inline struct str upstream_below(const struct settings_upstream *inner,
					const struct settings_upstream *outer)
{
	struct str rest = str_from_index(inner->url.base_path, outer->url.base_path.len);
	bool is_below = inner->url.port == outer->url.port &&
			str_equal(inner->url.host, outer->url.host) &&
			str_starts_with(inner->url.base_path, outer->url.base_path);

	return is_below && str_starts_with(rest, STR("/")) ? rest : STR("");
}

/* Whether its `hosts` include this name and port. */
bool upstream_lists_host(const struct settings_upstream *upstream, const struct host *host);

/* Whether the host of its URL is intercepted for it, even if `hosts` does not list that. */
static inline bool upstream_intercepts_url(const struct settings_upstream *upstream)
{
	return upstream_has_hosts(upstream) && (upstream->has_url_host || !upstream->hosts.count);
}

/* How the upstream's `hosts`, or else its URL, spell this host. Another host stays as it is. */
struct host upstream_spell_host(const struct settings_upstream *upstream, const struct host *host);

/* Whether this is one of its own hosts, in any spelling. */
bool upstream_intercepts(const struct settings_upstream *upstream, const struct host *host);

/* Whether the proxy listener intercepts this name and port, and whether it tunnels them. */
bool settings_intercepts(const struct settings *settings, const struct host *host);
bool settings_tunnels(const struct settings *settings, const struct host *host);

/* An entry of proxy.tunnel is a host, whose name may start with "*." to cover its subdomains. */
[[nodiscard]] bool tunnel_entry_read(struct str text, struct host *out);
bool tunnel_entry_covers(const struct host *entry, const struct host *host);

/* The upstream whose rules a tunnel to this host would bypass; or NULL. */
const char *tunnel_bypassed_upstream(const struct settings *settings, const struct host *host);

#define HOST_ADVICE                                                                                \
	"write a name or an IP address with an optional port, such as api.example.com or "         \
	"10.0.0.7:8443, without a scheme or wildcard"

struct reading;

/* While loading: sets has_url_host. */
void upstreams_claim_url_hosts(struct settings *settings);

/* While loading: reports invalid entries, and hosts that lead to two upstreams. */
void check_hosts(struct reading *reading);

/*
 * Appends an upstream for each URL to freshly loaded settings. It is named like its URL, which no
 * declared upstream can be. 0, FAIL_MEMORY.
 */
[[nodiscard]] int settings_add_implicit_upstreams(struct settings *settings, const struct str *urls,
						  size_t count);

/* upstreams_inherit() for the upstreams from index `first` on. */
[[nodiscard]] int upstreams_inherit_from(struct reading *reading, size_t first);

#endif
