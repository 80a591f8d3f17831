/* Verifies a proof file and prints what it proves, or why it does not. */
#ifndef CLI_PROOF_VIEW_H
#define CLI_PROOF_VIEW_H

#include "audit/verify/verify.h"

/* Returns the exit status of audit verify. */
[[nodiscard]] int proof_view_verify(const char *path, const struct verify_order *order,
				    bool is_json);

#endif
