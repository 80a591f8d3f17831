/* How the command would have reached the network without the run: its proxies and extra roots. */
#ifndef PROXY_EGRESS_H
#define PROXY_EGRESS_H

#include "base/buf.h"
#include "config/hosts.h"

enum { EGRESS_PROXY_SIZE = 4096, EGRESS_NO_PROXY_SIZE = 32768 };

struct egress {
	/* Empty: none. They may hold a password, so never print them. */
	char https_proxy[EGRESS_PROXY_SIZE], http_proxy[EGRESS_PROXY_SIZE];
	char no_proxy[EGRESS_NO_PROXY_SIZE];
	int64_t roots; /* digest of the trusted roots; 0: they are the system's */
};

/* Reads the proxy variables. Returns the name of one that is too long, or NULL. */
const char *egress_read(struct egress *egress);

/* The proxy for this host and port; empty for a direct connection. */
const char *egress_proxy(const struct egress *egress, const struct host *host, bool is_https);

/* Whether its HTTPS proxy is the listener of a run on this port. */
bool egress_is_run(const struct egress *egress, uint16_t port);

/* Cuts the next entry off a NO_PROXY list. False at its end. */
bool no_proxy_next(struct str *list, struct str *out_entry);

/* The entries that a run adds to NO_PROXY, unless they could exempt a named host. */
#define NO_PROXY_LOOPBACK "localhost,127.0.0.1,::1,0.0.0.0,127.0.0.0/8"

/* The value with which a run makes Perl's clients read the proxy variables. */
#define SWITCH_VALUE "counterfoil"

/* Appends an entry unless the list has it. */
void no_proxy_add(struct buf *list, struct str entry);

/* Whether an entry exempts the host. Port 0 stands for every port. */
bool no_proxy_matches(struct str entry, const struct host *host);

/* The same for the client that reads it most broadly, as a plain suffix or prefix. */
bool no_proxy_may_match(struct str entry, const struct host *host);

/*
 * Chromium reads the proxy variables but ignores their password, so the run would refuse every
 * page. It prefers `auto_proxy`, which other clients do not read.
 */
#define BROWSER_SCRIPT_START "data:application/x-ns-proxy-autoconfig,/*counterfoil*/"

/* Appends a value for `auto_proxy` that gives a browser the route it had without the run. */
void browser_write_route(const struct egress *egress, struct buf *out);

#endif
