/* Read what an upstream's error response asks its client to do. Pure. */
#ifndef CORE_REFUSAL_H
#define CORE_REFUSAL_H

#include "base/str.h"

/* Can a client get past this status with another CSRF token, precondition or header? */
bool refusal_is_correctable(int status);

/* Does the body ask for the text of a persisted GraphQL query? */
bool refusal_asks_for_query(struct str body);

/*
 * Does `text` name the header? Error bodies echo request IDs and dates, so a header that
 * `is_per_attempt` counts only where the text complains about it.
 */
bool refusal_names_header(struct str text, struct str name, bool is_per_attempt);

/* Is it an AWS throttling code, perhaps with a namespace before it or details after it? */
bool refusal_is_aws_throttling_code(struct str code);

/* Is the body an AWS error with such a code, in JSON or XML? */
bool refusal_is_aws_throttling(struct str body);

/* Is the body a SOAP 1.1 or 1.2 envelope that holds a fault? */
bool refusal_is_soap_fault(struct str body);

#endif
