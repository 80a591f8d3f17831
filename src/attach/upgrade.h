/* What a command does about a gateway that is already running. Only client.c uses it. */
#ifndef ATTACH_UPGRADE_H
#define ATTACH_UPGRADE_H

#include "attach/client.h"

/* The state of one attach_connect(). */
struct upgrade {
	/* filled by the caller */
	struct attach_client *attach;
	int directory;
	int turn;	  /* ATTACH_FILE, which the caller unlocks; or -1 */
	bool has_started; /* a gateway */
	bool is_stop;	  /* see attach_hello.is_stop */

	bool has_retired;      /* a gateway; the caller then keeps the turn until it starts one */
	int64_t busy_since_ms; /* monotonic; 0: no gateway has refused to stop yet */
};

/* True: attach->reply is final. False: no gateway answers, or it is stopping, so try again. */
[[nodiscard]] bool upgrade_try_attach(struct upgrade *upgrade);

/* Asks the gateway to stop if it is idle; `out` may say why not. False: it never will. */
bool upgrade_ask_to_stop(struct upgrade *upgrade, struct attach_reply *out);

#endif
