/*
 * A declared action: a kind of write of the API, described once.
 *
 * What the configuration says of it, as plain data: its route, the fields of its command and
 * the rules they keep. Filled by src/config, never changed afterwards; every string and tree
 * lives in the settings' memory.
 */
#ifndef CORE_ACTION_H
#define CORE_ACTION_H

#include "core/command/matcher.h"
#include "core/command/route.h"
#include "core/command/rule.h"
#include "core/outcome.h"
#include "json/json.h"

#include <stdint.h>

enum field_type {
	FIELD_STRING,
	FIELD_INTEGER,
	FIELD_DECIMAL,
	FIELD_BOOLEAN,
	FIELD_MONEY,	 /* an amount of the currency that another field names, or a fixed one */
	FIELD_REFERENCE, /* names one thing that never changes: a digest, a full commit id */
	FIELD_TIMESTAMP, /* an instant, RFC 3339 */
	FIELD_OBJECT,
	FIELD_ARRAY,
	FIELD_ANY,
	FIELD_TYPE_COUNT,
};

/* Which protocol the gateway speaks to a client. */
enum client_mode { CLIENT_MODE_AUTO, CLIENT_MODE_NATIVE, CLIENT_MODE_TRANSPARENT };

/* A currency for which an upstream uses a different number of decimal places than ISO 4217. */
struct currency_override {
	struct str code; /* upper case */
	int digits;
};

struct currency_digits {
	struct currency_override *overrides;
	size_t count;
};

struct action_field {
	struct str name; /* of the member; empty for an array's items */
	enum field_type type;
	bool is_required;	 /* it must be there, and not null */
	bool is_nullable;	 /* null is a value of it */
	bool is_server_assigned; /* left out of the fingerprint */
	bool is_secret;		 /* never in logs, errors, the console or the audit */
	bool is_searchable;	 /* operators can find the operation by its value */
	struct str text;	 /* description for people; may be empty */

	const struct json_value *default_value; /* filled in where it is absent; NULL: none */
	const struct json_value **choices;	/* enum: one of these; NULL: any */
	size_t choice_count;

	/* strings: lengths in characters (code points); arrays: items */
	bool has_minimum_length, has_maximum_length;
	size_t minimum_length, maximum_length;
	struct str pattern_text; /* as written; empty: none */
	struct matcher *pattern; /* compiled; matches anywhere unless anchored */

	/* integer, decimal, money (in the unit of the field) */
	const struct json_number *minimum, *maximum; /* NULL: none */

	/* money */
	struct str currency_field; /* the member beside it that holds the code; or empty */
	struct str currency;	   /* a fixed code; or empty */
	bool is_major;		   /* unit: major (49.00); else minor (4900) */
	bool lacks_unit;	   /* the file states neither */
	struct currency_digits currency_digits; /* of the action's upstream */

	/* object, and array (one: what each item is); NULL: whatever is in it */
	struct action_field *fields;
	size_t field_count;
	bool keeps_unknown; /* members that are not declared are kept, else refused */
};

/* Which second write the upstream rejects by itself. */
enum rejected_repeat { REJECTS_NO_REPEAT, REJECTS_SAME_MARKER, REJECTS_SAME_REQUEST };

/* What a tool result with isError means. */
enum tool_errors { TOOL_ERRORS_FINAL, TOOL_ERRORS_UNKNOWN };

/* How an action's writes are identified. It is resolved when the file is loaded. */
enum action_contract {
	CONTRACT_IDEMPOTENCY_KEY, /* by the client's key */
	CONTRACT_BUSINESS_KEY,	  /* by `unique` */
};

struct action {
	struct str name;    /* "payments.create" */
	struct str summary; /* with {field} in it, for people */
	struct str method;
	struct route route;
	struct str mutation;  /* the GraphQL mutation that it matches on that route; or empty */
	struct str operation; /* likewise, an AWS operation or JSON-RPC method */
	size_t upstream;      /* index into the settings' upstreams */
	struct currency_digits currency_digits; /* of that upstream */
	int client_mode; /* enum client_mode; already resolved against the top level */

	struct action_field *fields;
	size_t field_count;
	bool has_fields; /* a command is expected; else any body */
	bool keeps_unknown;
	bool has_rules;	       /* something besides validation depends on the request's values */
	bool forwards_invalid; /* what it would reject is handled as an undeclared write */
	bool is_body_optional;
	bool accepts_other_bodies; /* never with has_rules */
	bool is_lenient;	   /* never with has_rules */

	struct str token_pointer; /* JSON pointer to the token in the body; empty: the header */
	struct str token_header;  /* used if the request has no tokens.header; or empty */
	bool is_token_scoped;	  /* a key from either place is prefixed with the action's name */
	struct str *headers;	  /* names that are part of the fingerprint */
	size_t header_count;
	bool is_natural; /* the service's own id makes it idempotent: no token needed */

	bool has_statuses; /* else the settings' own */
	struct status_classes statuses;
	int64_t timeout_ms;	       /* 0: the upstream's */
	size_t max_body, max_response; /* bytes; 0: the settings' */
	int64_t retention_ms;	       /* 0: the settings' */

	enum action_contract contract;
	bool is_key_optional; /* a profile's without an added rule: undeclared without a key */
	/* Or NULL. A copy with `per: content`, which gets the requests without a key instead. */
	const struct action *without_key;
	bool is_implicit; /* it is such a copy */
	struct rule_unique unique;
	struct {
		struct str *pointers; /* JSON pointers, in which a segment may be "*" */
		size_t count;
	} may_differ;
	struct rule_lock lock;
	struct rule_budget budget;
	struct rule_opens_budget opens_budget;
	const struct cap *caps; /* see cap.h */
	size_t cap_count;
	struct rule_response response;
	struct rule_downstream_key downstream_key; /* its own, or its upstream's */
	struct rule_marker marker;
	int rejects_repeat;	   /* enum rejected_repeat */
	struct str profile_digest; /* of what a profile says about its recovery; or empty */
	bool is_inherited;	   /* from a profile, and the user's file does not name it */
	struct str undeclared_as;  /* see core/fingerprint/earlier.h; or empty */
	struct rule_inquiry probe;
	int64_t finish_ms; /* how long after its first attempt the gateway sends it; 0: never */
	struct rule_inquiry lookup;
	struct rule_job job;
	struct rule_inbox inbox;
	struct rule_approval approval;
	bool is_outbox; /* dispatch: outbox; sent by the dispatcher, whoever waits */

	/* MCP */
	struct str server, tool; /* the wrapped tool that it matches; empty: it has an HTTP route */
	struct str own_tool;	 /* its name among the gateway's own tools; or empty */
	const char *collides_with; /* another action or tool with that name; or NULL */
	int errors;		   /* enum tool_errors */
	bool has_errors;	   /* the file sets `errors` */

	struct str realm, lock_realm; /* see realm_account() */
	struct {
		bool is_recorded; /* in a background gateway; otherwise the rest is false */
		bool shares_name; /* another server has the action's name */
		bool shares_host; /* and may differ only in its base path */
		bool is_new;	  /* the realm is named after its present URL */
	} keys;			  /* see gate/server/realms.c */
};

/* Whether an empty result of its probe can show that a write was not made. */
bool action_can_prove_absence(const struct action *action);

/* Can its probe resolve a write? A scan without a marker only informs a model. NULL has none. */
bool action_has_deciding_probe(const struct action *action);

/* The field of that name; NULL: none is declared. */
const struct action_field *action_field(const struct action_field *fields, size_t count,
					struct str name);

/*
 * The field of the first step of *pointer, a JSON pointer that is not empty; NULL: none is
 * declared. Of an array that is what its items are, whichever it is. *pointer goes on behind the
 * step.
 */
const struct action_field *action_field_enter(const struct action_field *fields, size_t count,
					      struct str *pointer);

/*
 * The field that {name} stands for in a summary; NULL if there is none. For a JSON pointer it is
 * the first secret field on the way, or else the last declared one.
 */
const struct action_field *action_summary_field(const struct action *action, struct str name);

/* May the same operation be sent again without a second effect, once it is unknown? */
bool action_may_resend(const struct action *action);

/* May the gate have to send it, or ask after it, when its caller has gone? Its request is kept. */
bool action_keeps_request(const struct action *action);

/*
 * Is `name` one that a method could have? An action's name stands in the fingerprint where
 * undeclared requests have their method, so it must not be.
 */
bool action_is_named_like_method(struct str name);

const char *field_type_name(enum field_type type);

/* Is the JSON pointer `field` at or below a part of its `unique.by`? */
bool action_key_has_field(const struct action *action, struct str field);

#endif
