/* Takes the request preview of an unknown write. Successful writes never come here. */
#ifndef GATE_FLOW_PREVIEW_H
#define GATE_FLOW_PREVIEW_H

#include "base/str.h"

struct request;

/* For the settlement of a write whose outcome is unknown; in request->mem. Empty: none is taken. */
struct str request_preview(struct request *request);

/* For a retry of an unknown write that may lack one, as after a crash. Only if it is identical. */
void request_preview_retry(struct request *request);

#endif
