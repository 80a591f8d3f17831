/* Applies an action's succeeded_when to a response, for every transport. */
#ifndef GATE_UPSTREAM_SUCCESS_H
#define GATE_UPSTREAM_SUCCESS_H

#include "gate/upstream/forward.h"

#define UNCONFIRMED_TEXT "the response did not match succeeded_when"

/* Corrects forward->event, once the body has been read or has turned out to be unreadable. */
void success_apply(struct forward *forward);

#endif
