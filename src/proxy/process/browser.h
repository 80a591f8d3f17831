/*
 * Chromium reads the proxy variables but ignores their password, so the run would refuse every
 * page. It prefers `auto_proxy`, which other clients do not read.
 */
#ifndef PROXY_BROWSER_H
#define PROXY_BROWSER_H

#include "base/buf.h"
#include "proxy/egress.h"

#define BROWSER_SCRIPT_START "data:application/x-ns-proxy-autoconfig,/*counterfoil*/"

/* Appends a value for `auto_proxy` that gives a browser the route it had without the run. */
void browser_write_route(const struct egress *egress, struct buf *out);

#endif
