/* Keeps a client from steering a stored credential to another virtual host or base path. */
#ifndef GATE_CREDENTIAL_CONFINEMENT_H
#define GATE_CREDENTIAL_CONFINEMENT_H

#include "config/settings.h"
#include "net/client.h"

/* NULL, or a constant text that says why the call must not carry the upstream's credential. */
const char *confinement_refusal(const struct settings_upstream *upstream, const struct call *call);

/* Whether a server might find a `..` segment in it. */
bool confinement_path_climbs(struct str path);

/* Whether a Host value names the upstream's URL or one of its `hosts`. */
bool confinement_allows_host(const struct settings_upstream *upstream, struct str authority);

#endif
