/* Responses whose `ok` or `success` is false, and the `failed_when` condition for their error. */
#ifndef CORE_DENIAL_H
#define CORE_DENIAL_H

#include "base/arena.h"
#include "base/str.h"

/* Whether a tool result's structured content, or its only text, is such a response. */
bool denial_is_in_result(struct str result);

/*
 * A condition in YAML that matches this response's error, such as {at: /error, is: "no_channel"}.
 * For a tool, a result with `isError` has one too. Lives in `mem`; empty for any other response.
 */
struct str denial_condition(struct str body, bool is_tool_result, struct arena *mem);

#endif
