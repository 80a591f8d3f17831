/*
 * Content negotiation for problem responses in transparent mode.
 */
#ifndef GATE_PROBLEM_FORMAT_H
#define GATE_PROBLEM_FORMAT_H

#include "http/http.h"

enum { SDK_WAIT_MAX_S = 60 }; /* SDKs ignore a longer Retry-After */

enum problem_syntax { SYNTAX_JSON, SYNTAX_AWS_JSON, SYNTAX_XML, SYNTAX_SOAP, SYNTAX_TEXT };

struct problem_format {
	const char *media_type;
	enum problem_syntax syntax;
	const char *xml_open, *xml_close; /* elements around <Error>; NULL: none */
	const char *fault_open; /* SYNTAX_SOAP: what precedes the message, which xml_open follows */
};

/* RFC 9457, the only format in native mode. */
extern const struct problem_format problem_format_native;

/* The format that this client is most likely to parse. Never NULL. */
const struct problem_format *problem_format_for(const struct http_request *request);

#endif
