/* Parses a request body within the memory budget. */
#ifndef GATE_FLOW_PARSE_H
#define GATE_FLOW_PARSE_H

#include "gate/flow/request.h"

#define PARSE_LIMIT_DETAIL                                                                         \
	"Parsing the body needs more memory than the gateway allows (limits.request_memory)."

bool parse_is_expensive(const struct request *request);

/* Counts the time that an expensive request took until it first had to wait. */
void parse_spend(struct parse_queue *queue, struct loop *loop, int64_t us);

/* The request is making progress. If it is small, large ones wait a little longer. */
void parse_extend_pause(struct request *request);

/* True: the worker has other events to serve first, and will wake the request in its turn. */
bool parse_must_wait(struct request *request);

/*
 * Fills request->fingerprint, and request->reading if there is one. Returns as fingerprint_of()
 * does, but FAIL_LIMIT if the body needs more than limits.request_memory. FAIL_MEMORY then means
 * overload: the same request can succeed later.
 */
[[nodiscard]] int parse_request(struct request *request, const struct fingerprint_request *facts,
				struct fingerprint_error *error);

#endif
