/* The table of docs/reference/contract.md, in its order (see contract.h). */
#include "core/rules/declared/contract.h"

enum contract_verdict contract_decide(const struct contract_facts *facts)
{
	enum contract_write write = facts->write;
	bool is_identical = !facts->is_other_caller && !facts->has_other_fingerprint;

	if (facts->reuses_idempotency_key)
		return CONTRACT_KEY_REUSED;
	if (write == WRITE_FORBIDDEN || (write == WRITE_DENIED && !facts->has_other_fingerprint))
		return CONTRACT_BLOCKED;
	if (facts->is_unreported && is_identical)
		return CONTRACT_REPORT_END;
	if (write == WRITE_UNSENT && is_identical)
		return CONTRACT_CONTINUE;
	if (!contract_may_happen(write))
		return CONTRACT_SEND;
	if (facts->may_have_timed_out)
		return is_identical ? CONTRACT_REFUSE_ONCE : CONTRACT_SEND;
	if (facts->is_other_caller)
		return CONTRACT_OTHER_CALLER;
	if (write == WRITE_IN_FLIGHT || write == WRITE_UNKNOWN)
		return CONTRACT_WAIT;
	if (facts->has_other_fingerprint)
		return CONTRACT_DIFFERS;
	if (write == WRITE_PENDING)
		return CONTRACT_WAIT;
	return facts->has_response ? CONTRACT_REPLAY : CONTRACT_NO_RESPONSE;
}

bool contract_may_happen(enum contract_write write)
{
	return write == WRITE_IN_FLIGHT || write == WRITE_UNKNOWN || write == WRITE_PENDING ||
	       write == WRITE_DONE;
}
