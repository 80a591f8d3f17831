/* Samples the TCP connections of the descendants that have no start-up hook. */
#ifndef PROXY_SAMPLER_H
#define PROXY_SAMPLER_H

#include "proxy/process/bypass.h"

struct sampler;

/* It passes the connections to `bypass`. NULL without memory. */
struct sampler *sampler_new(struct bypass *bypass);

/* Always from the same thread. Returns the microseconds until the next call. */
int64_t sampler_step(struct sampler *sampler);

/* It may be NULL. */
void sampler_free(struct sampler *sampler);

#endif
