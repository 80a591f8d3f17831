/* Describes a project's server to the store, for the keys of earlier releases. */
#ifndef GATE_FLOW_KEYS_CLAIM_SERVER_H
#define GATE_FLOW_KEYS_CLAIM_SERVER_H

#include "gate/flow/request.h"

/* After claim_add_caller(). Sets claim.old_keys if any may apply. 0, FAIL_MEMORY. */
[[nodiscard]] int claim_add_server(struct request *request, struct store_command *command);

/* Explains STORE_SERVER_UNCLEAR. */
#define SERVER_UNCLEAR_DETAIL                                                                      \
	"This request was not sent. An earlier release of Counterfoil, or `counterfoil serve`, "   \
	"stored its business key or budget, and the store cannot tell whether that was for this "  \
	"server. The operator must check `counterfoil op list`, and add `old_keys: own` to this "  \
	"project's configuration if those writes went to this server, or `old_keys: ignore` if "   \
	"none did."

#endif
