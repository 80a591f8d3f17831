/* The method that a client means when it sends a request to a proxy. */
#ifndef HTTP_PROXIED_METHOD_H
#define HTTP_PROXIED_METHOD_H

#include "http/http.h"

/*
 * Through a proxy, BusyBox's wget sends --post-data as a GET with a body. The server's 200 would
 * pass for the result of a write that never happened. GNU Wget names its version.
 */
static inline struct str http_proxied_method(struct str method, struct str user_agent,
					     enum http_framing framing)
{
	return framing == HTTP_LENGTH && str_equal(method, STR("GET")) &&
			       str_equal(user_agent, STR("Wget"))
		       ? STR("POST")
		       : method;
}

#endif
