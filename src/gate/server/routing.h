/* Chooses the handler of a request on the data listener. */
#ifndef GATE_SERVER_ROUTING_H
#define GATE_SERVER_ROUTING_H

#include "gate/gate.h"

/* Implements service.begin for worker->service. */
void routing_begin(struct service *service, struct exchange *exchange);

#endif
