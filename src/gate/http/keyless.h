/*
 * HTTP writes without an idempotency key (without_token). The gateway generates a key, and tells
 * the flow's repeat detection what makes two requests identical and which client got a response.
 */
#ifndef GATE_HTTP_KEYLESS_H
#define GATE_HTTP_KEYLESS_H

#include "core/token.h"
#include "gate/flow/face.h"
#include "gate/gate.h"
#include "gate/policy.h"

/* How repeat detection stopped a request. */
enum keyless_result {
	KEYLESS_REPLAYED, /* it got the earlier response */
	KEYLESS_HELD,	  /* it was rejected as a possible repeat */
	KEYLESS_RUNNING,  /* the earlier request is in progress */
	KEYLESS_UNKNOWN,  /* the earlier outcome is unknown */
};

static inline const char *keyless_result_name(enum keyless_result result)
{
	static const char *const names[METRICS_REPEAT_RESULTS] = {"replayed", "held", "running",
								  "unknown"};

	return names[result];
}

struct keyless_repeat {
	enum keyless_result result;
	bool is_observed; /* it was only reported, and the write ran */
	struct operation_id earlier;
};

/*
 * exchange->keyless, which must outlive the exchange. With it, `without_token: auto` means
 * generate.
 */
struct keyless_options {
	bool observes;	 /* generate means observe */
	struct str host; /* part of a request's identity; or empty */
};

/* keyless_route.c */

/* The setting in force. WITHOUT_TOKEN_AUTO: tokens.required decides. */
enum without_token keyless_mode(const struct policy *policy, const struct keyless_options *options);

/* The same outside `counterfoil run`. Always AUTO for tools and inbound webhooks. */
enum without_token keyless_mode_of(const struct settings *settings, const struct action *action);

static inline bool keyless_generates(enum without_token mode)
{
	return mode == WITHOUT_TOKEN_GENERATE || mode == WITHOUT_TOKEN_OBSERVE;
}

/* Could a write under this policy come between a keyless write and its retry? */
bool keyless_counts_writes(const struct policy *policy, const struct exchange *exchange);

/*
 * Starts a request that has no idempotency key header, if without_token affects it. False: route
 * it as usual. `route` is called again once a part of the body is known.
 */
bool keyless_route(struct worker *worker, struct exchange *exchange, const struct action *action,
		   enum access access, void (*route)(struct worker *, struct exchange *));

/* The same for a run's request with a key and no action, if it may be too large to protect. */
bool keyless_route_oversized(struct worker *worker, struct exchange *exchange, enum access access,
			     void (*route)(struct worker *, struct exchange *));

/* The same for a request that `undeclared: record` leaves alone, with or without a key. */
bool keyless_route_recorded(struct worker *worker, struct exchange *exchange,
			    const struct action *action, enum access access,
			    void (*route)(struct worker *, struct exchange *));

/* A push names the commit that each ref must be at, so it cannot take effect twice. */
bool keyless_is_git_push(const struct http_request *request);

/* keyless.c: the hooks of the HTTP face. */

/* After the key header was read. Generates a key if the request needs one. */
void keyless_begin(struct request *request);
void keyless_before_step(struct request *request);
int keyless_before_claim(struct request *request);
void keyless_repeat_facts(const struct request *request, struct repeat_facts *it);
void keyless_write_lines(const struct request *request, struct buf *out);

/* In a run: may its SDK have drawn the key, or just as well its caller? */
bool keyless_has_doubtful_key(const struct request *request);

/* A write passes through without a claim. */
void keyless_count_write(struct worker *worker, const struct policy *policy,
			 const struct exchange *exchange, struct str account);

/* keyless_report.c */

/* Before a keyless request is answered: explains its problem to a client that has no key. */
void keyless_explain(struct request *request);

/* Once it is answered: logs and counts it, if it matched an earlier write. */
void keyless_report(const struct request *request);

/* Once the request has its result. False: it was not stopped, and would not have been. */
bool keyless_find_repeat(const struct request *request, struct keyless_repeat *out);

/* Once it has its result: is it a blocked retry that --idempotent would let run? */
bool keyless_suggests_idempotent(const struct request *request);

/* Once the request has its result: did it start a write that takes effect, or may? */
bool keyless_may_take_effect(const struct request *request);

/* Does a new call get a new key of this kind? Under --exact or --once, that is any random UUID. */
bool keyless_is_drawn(const struct request *request, struct str key);

#endif
