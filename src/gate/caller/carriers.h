/*
 * Find a caller's credential wherever APIs carry one: in headers, cookies or the query.
 */
#ifndef GATE_CARRIERS_H
#define GATE_CARRIERS_H

#include "config/settings.h"
#include "core/caller.h"
#include "gate/caller/digest_format.h"
#include "net/server.h"

/*
 * Fill the account and evidence of `caller` for accounts.from: credential. Strings live in
 * exchange->mem. 0, FAIL_MEMORY.
 */
[[nodiscard]] int carriers_identify(const struct settings *settings, struct exchange *exchange,
				    struct caller *caller);

/* Could this header carry a credential? */
bool carrier_is_header(const struct settings *settings, struct str name);

/* Was it part of the account that carriers_identify() found with this `evidence`? */
bool carrier_is_account(const struct settings *settings, const struct caller_evidence *evidence,
			struct str name);

/* May a retry change it, where the account does not depend on it? */
bool carrier_is_renewable(enum digest_format format, const struct settings *settings,
			  struct str name);

/*
 * The header lines that may replace those of a stored request, in exchange->mem; empty without
 * memory, and where the credential is the account. `upstream` is that of a retried write. NULL
 * stands for a status request, whose signature would not be valid for the write.
 */
struct str carriers_renewal(const struct settings *settings,
			    const struct settings_upstream *upstream, struct exchange *exchange);

#endif
