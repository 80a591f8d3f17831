/* What a request gets, by the write that has its business key. Pure; only for version 2 files. */
#ifndef CORE_CONTRACT_H
#define CORE_CONTRACT_H

#include <stdbool.h>

enum contract_write {
	WRITE_NONE,	 /* also one whose key has ended or was freed */
	WRITE_FORBIDDEN, /* resolved or cancelled with --no-retry */
	WRITE_DENIED,
	WRITE_FAILED, /* or cancelled */
	WRITE_UNSENT, /* it awaits its client's retry, also after it was proved absent */
	WRITE_IN_FLIGHT,
	WRITE_UNKNOWN,
	WRITE_PENDING, /* it awaits approval or dispatch */
	WRITE_DONE,    /* it succeeded, or is an accepted job */
};

struct contract_facts {
	enum contract_write write;
	bool reuses_idempotency_key; /* of a write with another business key that may happen */
	bool is_other_caller;
	bool has_other_fingerprint;
	bool is_unreported; /* it failed in the background, and no client has had that failure */
	bool has_response;  /* the write's response is stored */

	/* Under `per: content`: the key ended when a client was given the result, but the request
	 * is the first tool call since then, and that client may have timed out without saying so.
	 */
	bool may_have_timed_out;
};

enum contract_verdict {
	CONTRACT_SEND,	   /* as a new operation, which cancels an unsent one */
	CONTRACT_CONTINUE, /* as the unsent operation */
	CONTRACT_KEY_REUSED,
	CONTRACT_BLOCKED,
	CONTRACT_OTHER_CALLER,
	CONTRACT_WAIT,
	CONTRACT_DIFFERS,
	CONTRACT_REPLAY,
	CONTRACT_NO_RESPONSE,
	CONTRACT_REPORT_END,  /* it gets the write's failure or cancellation */
	CONTRACT_REFUSE_ONCE, /* it may be a retry or a second write, so its caller must repeat it
			       */
};

enum contract_verdict contract_decide(const struct contract_facts *facts);

/* False: it definitely did not happen, and the gateway will not send it by itself. */
bool contract_may_happen(enum contract_write write);

#endif
