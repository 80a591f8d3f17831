/*
 * Texts with {names} in them: "/v1/payments?reference={downstream_key}".
 */
#ifndef CORE_TEMPLATE_H
#define CORE_TEMPLATE_H

#include "base/buf.h"
#include "core/command/action.h"
#include "core/operation.h"

/*
 * Take the next piece off *text: literal characters, and the name in braces behind them (empty:
 * the text ended). False: nothing was left. A brace that does not pair up is literal.
 */
bool template_next(struct str *text, struct str *out_literal, struct str *out_name);

/* Names that an inquiry may have besides fields and parameters of its action. */
#define TEMPLATE_DOWNSTREAM_KEY "downstream_key"
#define TEMPLATE_OPERATION	"operation"
#define TEMPLATE_TOKEN		"token"

/* And those of an action with a marker or a scan. Other actions may have fields of these names. */
#define TEMPLATE_MARKER	    "marker"
#define TEMPLATE_SINCE	    "since"
#define TEMPLATE_SINCE_UNIX "since_unix"
bool template_is_marker_name(const struct action *action, struct str name);

/* Whether the action's probe can run only for a request that carries the marker. */
bool template_needs_marker(const struct action *action);

/*
 * What is known when a command is claimed: fields (by name or JSON pointer; texts, numbers and
 * booleans; money in its own unit), parameters of the route, the token; percent-encoded so that
 * each stays one value. The names of what only the operation knows stay in their braces. 0 and
 * *out_text in `mem`; FAIL_MEMORY; TEMPLATE_ABSENT: it cannot be asked with this command: a field
 * it names is not there, null or empty, is an object or array, makes dot segments of the path, or
 * is too long. For the action's own probe.get, probe.prefer is tried first.
 */
enum { TEMPLATE_ABSENT = 1 };
enum { TEMPLATE_FILLED_MAX = 8192 };

struct template_values {
	struct str path, token;
	const struct json_value *command;    /* or NULL */
	const struct json_value *response;   /* the body that accepted a job; or NULL */
	const struct json_value *const *key; /* of version 2: one for each part of `by`; or NULL */
};

/* Fills a template as described above. A part of the business key need not be a declared field. */
int template_fill_question(struct str text, const struct action *action,
			   const struct template_values *values, struct arena *mem,
			   struct str *out_text);

/* The index in `by` of the header or undeclared field that a placeholder names; or SIZE_MAX. */
size_t template_key_part(const struct action *action, struct str name);

/* Whether the template names the business key and nothing that only one operation has. */
bool template_searches_by_key(struct str text, const struct rule_unique *unique);

/*
 * template_fill_question() with a response. {response/pointer} and {reference} come from it, and
 * so does any other name or pointer that the action does not declare.
 */
int template_fill_from(struct str text, const struct action *action,
		       const struct template_values *values, struct arena *mem,
		       struct str *out_text);

/* Whether the template has the placeholder {name}. */
bool template_has(struct str text, struct str name);

/* Whether the template contains a value that only one operation has. */
bool template_names_operation(struct str text);

/* Puts `key`, unless it is empty, in place of {downstream_key} in a filled text. 0, FAIL_MEMORY. */
int template_set_key(struct str key, struct arena *mem, struct str *text);

/* The rest: a target to send. 0, FAIL_MEMORY. */
int template_finish(struct str text, const struct operation_id *id, struct arena *mem,
		    struct str *out_target);

#endif
