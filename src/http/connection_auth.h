/* Recognises the schemes that authenticate a connection instead of a request (RFC 4559). */
#ifndef HTTP_CONNECTION_AUTH_H
#define HTTP_CONNECTION_AUTH_H

#include "http/http.h"

/* Whether this request field is a credential of such a scheme. */
bool connection_auth_is_used(const struct http_field *field);

/* Whether these response fields ask for the next message of such a handshake. */
bool connection_auth_continues(struct str lines);

#endif
