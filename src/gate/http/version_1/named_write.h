/* The HTTP face's part of a named write with a business key (see gate/flow/version_1/named.h). */
#ifndef GATE_HTTP_NAMED_WRITE_H
#define GATE_HTTP_NAMED_WRITE_H

#include "gate/flow/request.h"

/* Once the caller is known: fills input.named. */
void named_write_identify(struct request *request);

/* Offers its credential to the probe of an unknown write that has its key. */
void named_write_before_claim(struct request *request);

#endif
