/* Find the error that a GraphQL or gRPC-Web upstream reports under an HTTP success status. */
#ifndef GATE_RPC_H
#define GATE_RPC_H

#include "gate/upstream/forward.h"

/* For a complete response. Uses memory of its own, and frees it. */
enum rpc_result rpc_result_of(struct forward *forward);

#endif
