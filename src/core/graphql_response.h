/* Decide what a GraphQL response says about the execution of its request. */
#ifndef CORE_GRAPHQL_RESPONSE_H
#define CORE_GRAPHQL_RESPONSE_H

#include "core/outcome.h"
#include "json/json.h"

/* Of one response or a batch. Errors beside data are a partial result, and no error here. */
enum rpc_result graphql_response_result(const struct json_value *response);

/*
 * Whether one response with errors leaves open that a mutation returned a result. `mutations` is
 * how many the request has; 0: that is not known.
 */
bool graphql_may_have_result(const struct json_value *response, size_t mutations);

/* Whether a JSON body is a GraphQL request or batch, judging by its shape alone. */
bool graphql_is_request(const struct json_value *body);

#endif
