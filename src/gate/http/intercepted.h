/* What the HTTP face adds for a write that `counterfoil run` intercepted. Others are unaffected. */
#ifndef GATE_HTTP_INTERCEPTED_H
#define GATE_HTTP_INTERCEPTED_H

struct request;

/* Names its run, and counts it. */
void intercepted_begin(struct request *request);

/* After tenant_identify(): makes the host part of the request's identity. */
void intercepted_identify(struct request *request);

/* Counts its result before the client can see it, so that the run's summary is complete. */
void intercepted_before_step(struct request *request);

#endif
