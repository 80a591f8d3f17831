/*
 * HTTP writes without an idempotency key (without_token). The gateway generates a key, and tells
 * the flow's repeat detection what makes two requests identical and which client got a response.
 */
#ifndef GATE_VERSION_1_KEYLESS_H
#define GATE_VERSION_1_KEYLESS_H

#include "core/token.h"
#include "gate/flow/face.h"
#include "gate/gate.h"
#include "gate/policy.h"

/*
 * exchange->keyless, which must outlive the exchange. With it, `without_token: auto` means
 * generate.
 */
struct keyless_options {
	bool observes;	 /* generate means observe */
	struct str host; /* part of a request's identity; or empty */
};

/* The setting in force. WITHOUT_TOKEN_AUTO: tokens.required decides. */
enum without_token keyless_mode(const struct policy *policy, const struct keyless_options *options);

/* The same whatever the action and --observe say. */
enum without_token keyless_upstream_mode(const struct policy *policy,
					 const struct keyless_options *options);

/* keyless_mode() outside `counterfoil run`. Always AUTO for tools and inbound webhooks. */
enum without_token keyless_mode_of(const struct settings *settings, const struct action *action);

static inline bool keyless_generates(enum without_token mode)
{
	return mode == WITHOUT_TOKEN_GENERATE || mode == WITHOUT_TOKEN_OBSERVE;
}

/* Could a write under this policy come between a keyless write and its retry? */
bool keyless_counts_writes(const struct policy *policy, const struct exchange *exchange);

/* The hooks of the HTTP face. */

/* After the key header was read. Generates a key if needed; `report` then gets the receipt. */
void keyless_begin(struct request *request, void (*report)(struct request *, bool is_missed));
void keyless_before_step(struct request *request);
int keyless_before_claim(struct request *request);
void keyless_repeat_facts(const struct request *request, struct repeat_facts *it);
void keyless_write_lines(const struct request *request, struct buf *out);

/* In a run: may its SDK have drawn the key, or just as well its caller? */
bool keyless_has_doubtful_key(const struct request *request);

/* A write passes through without a claim. */
void version_1_count_write(struct worker *worker, const struct policy *policy,
			   const struct exchange *exchange, struct str account);

/* Does a new call get a new key of this kind? Under --exact or --once, that is any random UUID. */
bool keyless_is_drawn(const struct request *request, struct str key);

#endif
