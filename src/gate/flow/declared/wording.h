/* Texts of refusals that HTTP and MCP share. */
#ifndef GATE_DECLARED_WORDING_H
#define GATE_DECLARED_WORDING_H

#include "gate/flow/request.h"

/* A model is told first what became of the write, and then what its next call does. */
#define CALL_NOT_SENT " This call was not sent."
#define SAME_CALL     " The same call again"
#define CALL_RUNNING  "This write is still in progress." SAME_CALL " waits for its result."

/*
 * Gives the result's problem its lead, unless it has one, and appends the operator's command to its
 * detail, unless it refuses a tool call and ends by itself. The texts live in the request's memory.
 * A second call changes nothing.
 */
void wording_complete(const struct request *request, struct request_result *result);

/* Is the request's write unknown, and is its retry sent after the action's `hold`? */
bool wording_has_hold(const struct request *request);

/* The lead of a model's unknown write that needs no operator. */
const char *wording_lead_of_wait(const struct request *request,
				 const struct problem_facts *problem);

/* For `possible-repeat`: what a scan saw, and for an HTTP write its response. Lines begin with \n.
 */
struct str wording_evidence(const struct request *request);

/* How long a client can fetch an approved result under `per: content`, as in "3h"; or empty. */
struct str wording_fetch_time(const struct request *request);

/* A sentence in `mem` with the parser's reason and position. NULL unless `body` is invalid JSON. */
const char *wording_json_error(struct str body, struct arena *mem);

/* The whole refusal of an MCP message that is invalid JSON; or else `otherwise`. */
const char *wording_unreadable_message(struct str message, const char *otherwise,
				       struct arena *mem);

/* The status and body of the request's own HTTP response, or else of the stored one. */
struct store_answer wording_last_response(const struct request *request);

/* The denial_condition() of a response, if `failed_when` would apply to it; or empty. */
struct str wording_error_condition(const struct store_answer *answer, bool is_tool,
				   struct arena *mem);

/* Whether more than a success status, or a tool's result, shows that its write was made. */
bool wording_shows_effect(const struct request *request);

#endif
