/*
 * Histories with business rules: business keys, budgets, locks, approvals, expiry and purging.
 *
 * These clients follow no advice. Each attempt line of a script sends one request, which may differ
 * from the last, and a step ends with one more. The upstream enforces no rule. The checks compare
 * what it executes with what was declared, and have no exceptions.
 */
#ifndef SIMULATION_BUSINESS_H
#define SIMULATION_BUSINESS_H

#include "world.h"

/* The configuration. Everything can expire within a history. */
enum {
	ACTION_TIMEOUT_MS = 300,
	SETTLE_MS = 1500,
	APPROVAL_MS = 2000,
	UPSTREAM_KEY_MS = 2500,
	RETENTION_MS = 3000,
	TOMBSTONE_MS = 4000,
	BUDGET_MS = 10000,
};
enum { THRESHOLD = 50, NEW_THRESHOLD = 10 }; /* of an approval, before and after NEW_POLICY */
enum { IN_TRANSIT_MS = 50 }; /* from the gateway's last check to the upstream, without a fault */
enum { SHOP_COUNT = 10, TOKEN_COUNT = 3, PERSON_COUNT = 11, RESPONSE_MAX = 1024 };

enum approval_condition {
	NO_APPROVAL,
	OVER_THRESHOLD,
	ALWAYS_BY_TWO_OPERATORS,
	ALWAYS_BY_ACCOUNT,
	ON_FIRST_USE,
	ON_FIRST_USE_BY_TWO,
	ON_FIRST_USE_OR_OVER,
	AFTER_NEW_POLICY,
};

/* What NEW_POLICY changes, besides `new_unique_ms`. */
enum reload { NO_RELOAD, MORE_APPROVALS, OTHER_URL, TWO_APPROVERS, ONLY_OPERATORS };

struct business_action {
	struct endpoint route;
	bool is_undeclared, has_outbox;
	bool is_job;	   /* the upstream returns 202, and the gateway polls */
	int unique_ms;	   /* of the business key, which is the shop and the item; 0: it has none */
	bool is_global;	   /* its business key or lock */
	bool omits_fields; /* under `undeclared: record` */
	int new_unique_ms; /* after NEW_POLICY; or 0 */
	bool opens_budget, spends_budget, allows_unknown_budget;
	bool reopens_budget; /* its response has the ID of an earlier payment */
	const char *lock;    /* a resource type, of which each shop has one; or NULL */
	bool queues, has_version;
	enum approval_condition approval;
};

/* What a request asks for. The option CHANGE counts these from 1. */
enum part {
	PART_AMOUNT,
	PART_ITEM,
	PART_MEMO,
	PART_CURRENCY,
	PART_SKU,  /* in an array of objects */
	PART_SHOP, /* in the path */
	PART_QUERY,
	PART_TENANT,
	PART_REGION, /* a declared header */
	PART_METHOD,
	PART_VERSION,
	PART_PAYMENT, /* the number of the request that made it */
	PART_COUNT
};

/* One request of a client, and all that was seen of it. Times are 0 until then. */
struct sent {
	int number; /* from 1 */
	struct client *client;
	const struct line *attempt;
	const struct business_action *action;
	int part[PART_COUNT];
	int run;   /* of its client */
	int owner; /* the gateway's account for it */
	const char *method;
	struct str key, target, body;
	struct str retry_of; /* an operation; or empty */
	int64_t at, left;    /* `left`: its client stopped waiting */

	/* at the upstream */
	int arrivals, in_progress, fence;
	struct str upstream_key;
	bool has_large_response;
	int64_t arrived; /* first */
	int64_t executed, searchable, undone;
	int64_t revealed; /* when the gateway could first know that it has executed */

	/* in responses */
	int64_t answered;
	struct str operation, state, outcome, problem;
	const struct sent *result; /* whose effect its client got; or NULL */
	int64_t acknowledged;	   /* when a client first got its effect */
	int64_t seen_wall;	   /* on the wall clock, when its operation was first seen */
	int64_t cancelled;	   /* or denied */
	int64_t forbidden;	   /* when it was resolved with --no-retry */
	bool has_freed_key, has_freed_lock; /* by an operator */
};

extern struct business_world {
	struct sent requests[LINES_MAX];
	int request_count;
	bool has_api_keys, has_tools, is_project, records;
	int64_t policy_changed, outage_until;
	enum reload reload;
	int64_t gained, lost; /* by the wall clock's small steps forward, and by its steps back */
	int64_t regained;     /* of `lost`, by a later jump */
	bool has_jumped;      /* so far forward that `serve` doubts it */
	int64_t leapt, leap;  /* when the clock last jumped or the machine slept, and how far */
	bool has_short_jump;  /* one that a restart believes */
	int doubted_ms;	      /* how far the clock is still ahead after such a jump */
} declared;

#define for_each_sent(each)                                                                        \
	for (struct sent * (each) = declared.requests;                                             \
	     (each) < declared.requests + declared.request_count; (each)++)

/* actions.c */

const struct endpoint *business_route_named(struct str name); /* or NULL */
bool script_is_business(const struct script *script);
const char *business_configuration(void);
bool is_tool(const struct business_action *action);

/* generate.c */

void business_generate(uint64_t seed, struct script *out);

/* outlines.c */

void outline_draw(uint64_t *state, struct script *out);

/* requests.c */

enum format { FORMAT_JSON, FORMAT_FORM, FORMAT_TEXT, FORMAT_MULTIPART };

extern const struct shop {
	const char *in_path, *in_json;
	int identity; /* equal if they differ only in case */
	bool needs_approval;
} shops[SHOP_COUNT];

void sent_change(struct sent *request, enum part part);
struct str sent_json(const struct sent *request);
/* Sets the method, target and body, and returns the last headers and the body. */
struct str sent_compose(struct sent *request);

/* clients.c */

/* Starts the gateway and the clients of world.script. */
void business_start(void);
/* Adds the task of the client's run, which changes no result. */
void business_describe(const struct client *client, struct attach_hello *hello);
/* Sends a request without a body to the gateway, with the client's credential. */
void business_ask(struct client *client, struct str method_and_path, event_fn *on_ready,
		  void *owner);
/* The request whose effect the text names; or NULL. */
struct sent *effect_in(struct str text);

/* tools.c: the MCP form of requests and responses */

#define TOOLS_PATH "/.counterfoil/mcp/bank"

/* The last headers and the body of a tool call. */
struct str tools_request(const struct sent *request);
/* Reads the gateway's additions to a result, and returns the equivalent HTTP status. */
int tools_read_response(struct sent *request, struct str body);
/* The upstream's side. False: the message is a tool call. */
bool tools_answer_handshake(struct socket *socket, struct str body);
void tools_respond(struct socket *socket, struct str call, int status, const char *body);

/* bank.c, the upstream */

enum { ERROR_CHOICES = 14, REFUSAL_CHOICES = 7 }; /* of the status */

bool bank_accept(struct socket *socket);
void bank_reveal(struct sent *effect);
/* The number of executed writes under the request's lock. */
int bank_version(const struct sent *request);

/* interventions.c: approvals, cancellations and an operator's other commands */

void interventions_start(struct sent *request);

/* approvals.c */

struct vote {
	const struct sent *request;
	int person;
	int64_t reviewed, cast_wall;
	bool is_void; /* it is refused or not allowed, or names another fingerprint */
	struct vote *next;
};

void approvers_start(void);
const char *approver_name(int person);
const char *approver_key(int person);
void approver_revoke(int person);
void vote_cast(struct vote *vote);
void check_review(const struct sent *request, struct str shown);
void check_approved(const struct sent *request);

/* keys.c */

int64_t wall_now(void);
/* Can that long have passed on the gateway's clock? Must it have, between two times? */
bool may_have_passed(int64_t since, int duration_ms);
bool has_passed(int64_t since, int64_t until, int duration_ms);
bool has_same_content(const struct sent *a, const struct sent *b);
bool is_unnamed(const struct sent *request);
void check_key_arrival(const struct sent *request, struct str message);
void check_key_effect(const struct sent *request);
void check_response(const struct sent *request, int status);
void check_reader(const struct client *client, const struct sent *effect);
/* Whatever was reported as refused, failed or cancelled has no effect. */
void check_failures(void);

/* rules.c */

bool has_same_business_key(const struct sent *a, const struct sent *b);
bool has_same_lock(const struct sent *a, const struct sent *b);
bool may_have_freed_key(const struct sent *effect);
void check_lock(const struct sent *request, int fence);
void check_rule_effect(const struct sent *request);
void check_rule_refusal(const struct sent *request);

#endif
