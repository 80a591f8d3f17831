/* Requests whose protocol says that they only read, or cannot take effect twice. */
#ifndef GATE_WELL_KNOWN_H
#define GATE_WELL_KNOWN_H

#include "gate/reads.h"

/* With the upstream's base path. */
struct str sent_path(const struct exchange *exchange);

/* For a POST: is its body collected, within limits.max_arguments, and only model inference? */
bool well_known_is_inference(const struct settings *settings, const struct exchange *exchange);

bool well_known_is_git_read(const struct http_request *request);

/* A push names the commit that each ref must be at, so it cannot take effect twice. */
bool well_known_is_git_push(const struct http_request *request);

#endif
