/* Markers in the arguments of a GraphQL mutation. Pure. */
#ifndef CORE_REQUEST_MARKER_GRAPHQL_H
#define CORE_REQUEST_MARKER_GRAPHQL_H

#include "core/command/rule.h"

/*
 * Rewrite the rule's pointers, which lead into the arguments, to the variables of `request` that
 * hold them. False: an argument is written in the document or shares its variable, or `mem` is
 * full. `request` may be NULL.
 */
bool request_marker_aim_at_variables(struct rule_marker *rule, const struct json_value *request,
				     struct arena *mem);

#endif
