/*
 * Callers by tokens that somebody else issues, and by headers that something in front of the gate
 * sets. For gate/caller.c.
 */
#ifndef GATE_CALLER_JWT_H
#define GATE_CALLER_JWT_H

#include "gate/caller/caller.h"

/*
 * As caller_identify(), for accounts.from: jwt. The account is a claim, so a renewed token is the
 * same account's; the credential's id is made of who was named, never of the token.
 */
enum problem caller_by_token(struct worker *worker, struct exchange *exchange,
			     struct caller *out_caller, struct problem_facts *out_refusal);

struct token_check {
	struct gate *gate;
	const struct settings_jwt *settings;
	struct str token;
	const char *peer;  /* a failure counts against this address */
	struct arena *mem; /* for the caller's strings or the refusal's detail */
};

/* The same without an exchange. Any thread. */
enum problem caller_check_token(const struct token_check *check, struct caller *out_caller,
				struct problem_facts *out_refusal);

/* For a token that was verified before a reload: does accounts.jwt.require reject it now? */
bool caller_token_is_excluded(const struct settings *settings, struct str token);

/* The same for the caller of an exchange, by the newest settings. False if it has no token. */
bool caller_is_excluded(const struct worker *worker, const struct exchange *exchange,
			const struct caller *caller);

/* False: a newer JWKS may have the token's key. Any thread. */
bool caller_knows_signing_key(struct gate *gate, struct str token);

/* As caller_identify(), for accounts.from: header. */
enum problem caller_by_headers(struct worker *worker, struct exchange *exchange,
			       struct caller *out_caller, struct problem_facts *out_refusal);

/* Is the field one that names a caller, and its sender not one that may? It goes no further. */
bool caller_is_false_header(const struct settings *settings, const struct exchange *exchange,
			    struct str name);

/*
 * Does the exchange show a token whose key is not known yet? Then the keys are looked at anew, and
 * `then` is called when that has been done, whatever came of it; until then it is not to be
 * touched. False: go on with it now.
 */
bool caller_waits_for_keys(struct worker *worker, struct exchange *exchange,
			   void (*then)(struct worker *worker, struct exchange *exchange));

#endif
