/* The response to a `confirm` write whose own send has left it unknown. */
#ifndef GATE_DECLARED_OWN_ERROR_H
#define GATE_DECLARED_OWN_ERROR_H

#include "gate/flow/request.h"

/* What its retry would do; NULL unless that scans for the write. */
const char *own_error_advice(const struct request *request);

/* Puts that before an upstream's 5xx or 408, which keeps its status. False: it is relayed. */
bool own_error_explain(struct request *request);

#endif
