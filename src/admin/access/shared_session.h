/* Console sessions with a PostgreSQL store: each request gets its own copy of a shared one. */
#ifndef ADMIN_SHARED_SESSION_H
#define ADMIN_SHARED_SESSION_H

#include "admin/api/api.h"
#include "auth/session.h"

/* call->state while a session is being stored. */
struct shared_sign_in {
	struct session session;
	char cookie[SESSION_TEXT + 1];
	bool has_link;
};

/* In the exchange's memory; NULL if there is none. */
struct session *shared_session_find(const struct admin *admin, struct exchange *exchange,
				    struct str cookie, bool is_use);

/* `link` may be empty. `done` gets 0, STORE_ABSENT (no such link), STORE_FULL or a failure. */
void shared_session_begin(struct api_call *call, const struct caller *caller, struct str link,
			  store_done done);
void shared_session_end(struct api_call *call, const struct session *session, store_done done);

#endif
