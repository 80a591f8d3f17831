/*
 * What an answer says beyond its status: references, what was made, failure in a 200.
 */
#ifndef CORE_RESPONSE_H
#define CORE_RESPONSE_H

#include "core/command/action.h"

enum { RESPONSE_TEXT_MAX = 1024 }; /* bytes of a reference, a resource, an id; longer: none */

/* Any state that the action does not list as final is pending. */
enum job_phase { JOB_PENDING, JOB_COMPLETED, JOB_FAILED, JOB_CANCELLED };

struct response_facts {
	struct str reference; /* empty: none; numbers by their canonical text */
	struct str resource;
	struct str budget_id; /* where the action opens a budget; empty: none */
	bool has_failed;      /* failed_when */
	bool names_failure; /* by a listed text or number, rather than by a flag or mere presence */
	bool is_unclear; /* no failure is shown, but failed_when or job.state cannot be evaluated */
	bool is_unknown; /* unknown_when; sets is_unclear, as does the next */
	bool exists;	 /* exists_when */
	uint32_t confirms;	  /* bit N: the body satisfies condition N of succeeded_when */
	bool contradicts_success; /* it satisfies none, and has another value for one */
	bool has_job_field;	  /* job.state exists, even as null */
	enum job_phase job;	  /* only for an action with a job */
	struct str job_state;	  /* the value at job.state; empty: none */
};

static inline bool response_shows_failure(const struct response_facts *facts)
{
	return facts->has_failed || facts->job == JOB_FAILED || facts->job == JOB_CANCELLED;
}

/* Does the action look into its answers at all? */
bool response_is_read(const struct action *action);

/*
 * A body as JSON, read leniently, by its media type; where that says something else (services often
 * do) or nothing, an object or array by its text. NULL: it is not JSON, or cannot be read in `mem`.
 * *out_is_declared is whether its media type says JSON; may be NULL.
 */
struct json_value *response_json(struct str content_type, struct str body, struct arena *mem,
				 bool *out_is_declared);

/*
 * Read a whole body. One that is not JSON (by response_json()), or too deep or too large for `mem`,
 * says nothing: all empty and false, but unclear if it is declared as JSON and the action has
 * failed_when or a job. Texts live in `mem`. Never fails.
 */
void response_read(const struct action *action, struct str content_type, struct str body,
		   struct arena *mem, struct response_facts *out_facts);

/* The same of a value that has been read. */
void response_read_value(const struct action *action, const struct json_value *value,
			 struct arena *mem, struct response_facts *out_facts);

/* Whether there is a value other than null, false, "", [] and {}. NULL is no value. */
bool response_is_set(const struct json_value *value);

/*
 * Is the condition true of `value`? Numbers compare by value; choices are texts, numbers, booleans
 * or null, nothing with something inside. Without choices, any set value but zero counts. NULL is
 * no value.
 */
bool condition_holds(const struct rule_condition *condition, const struct json_value *value);

/* Could another reader of `value` come to another result? */
bool condition_is_undecidable(const struct rule_condition *condition,
			      const struct json_value *value);

/* Does a condition with `rpc_error` match this JSON-RPC error? They hold for nothing else. */
bool conditions_match_rpc_error(const struct rule_conditions *conditions, struct str error);

#define FUNCTION_ERROR_HEADER "X-Amz-Function-Error"

/* "/ok" or "/success", if that member is false; otherwise NULL. `response` may be NULL. */
const char *response_denial(const struct json_value *response);

/* Whether a body is an HTML page. Its first bytes are enough. */
bool response_is_page(struct str content_type, struct str body);

/* `response` is NULL unless the body is JSON. `function_error` is that header's value. */
enum response_error response_error_of(const struct json_value *response, struct str function_error);

/* Rules address the result by the mutation's name, whichever alias the client chose. */
void response_undo_alias(const struct json_value *response, struct str mutation);

#endif
