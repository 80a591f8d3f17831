/* What version 1's histories keep in struct world and struct client. */
#ifndef SIMULATION_VERSION_1_STATE_H
#define SIMULATION_VERSION_1_STATE_H

#include "../script.h"
#include "exceptions.h"

enum { EFFECTS_MAX = 256, EXCUSES_MAX = 16, SIDE_SOCKETS_MAX = 8 };
enum { REPEAT_WINDOW_MS = 600000, UPSTREAM_TIMEOUT_MS = 1000 }; /* as configured in routes.c */

/* The equal steps of one client, and all that was seen of them. Times are 0 until then. */
struct write {
	struct client *client;
	const struct endpoint *route;
	int item;
	const char *name;
	int account;
	int intended; /* effects that the client has asked for so far */
	int effects, attempts;
	int rejected;		   /* requests that a fault of the upstream kept from executing */
	bool has_key;		   /* in some step, which makes even a read a write */
	const struct line *faults; /* for the next request that reaches the upstream; or NULL */
	int uploads, at_upstream;  /* requests in progress */
	int64_t arrived, answered; /* the latest request at the upstream */
	int64_t left;		   /* the latest attempt that its client abandoned */
	int64_t confirmed;	   /* its client's latest confirmation */
	int64_t last_active;	   /* at the client or the upstream */
	struct effect *last_effect;

	/* properties.c */
	int excused, resent;		 /* duplicates that a limit allows */
	enum limit task_gap;		 /* that keeps its task from replaying an effect */
	enum limit excuses[EXCUSES_MAX]; /* each allows one duplicate */
	int excuse_count;
	bool has_lost_outcome, has_discarded;
	int64_t left_confirmation;     /* when the latest abandoned one was sent */
	bool has_permit;	       /* `op repeat` has named one of its operations */
	const struct line *first_step; /* these three: of its first attempt in the latest run */
	int64_t first_sent;
	int first_token;
	bool had_two_tokens; /* that run, or an earlier one, made it again with another token */
	int64_t overlapped;  /* when it last ran beside an equal write; or 0 */
	int64_t token_changed, permit_shared; /* the latest such incident; or 0 */
	int64_t closed_at_once[EXCUSES_MAX];  /* when each such request was sent */
	int closed_count;
	const struct write *permit_for; /* what that permit was meant for */
	bool has_spare_permit;		/* which that write may not have needed */

	/* named.c */
	int64_t began;
};

/* One execution at the upstream. */
struct effect {
	int id;
	struct write *write;
	struct str key;	     /* the upstream idempotency key; or empty */
	int64_t requested;   /* when its client sent the request */
	int key_number;	     /* of the client's idempotency key; or 0 */
	int64_t arrived;     /* at the upstream */
	int64_t overwritten; /* an idempotent write's, by another value */
	const struct client *overwritten_by;
	bool was_misattributed;	      /* an operator gave it to an operation with a later key */
	bool was_overlapped;	      /* that value was requested before this one arrived */
	const struct line *result_of; /* the step that the client finished with it; or NULL */
	int token;		      /* of its request */
	int run, ordinal;	      /* of the client and the step, at that time */
	int64_t delivered;	      /* as a success, and not only quoted or looked up; or 0 */
	int64_t cancelled;	      /* or reset, after its result was sent; or 0 */
	bool has_lost_receipt;	      /* a crash came before its last delivery was recorded */
	const char *fields;	      /* that a scan needs, each after a comma */
	int label;		      /* of its request */
	int64_t deleted;	      /* or 0 */
	bool is_of_earlier_task;
};

/* A response, in terms that HTTP and MCP share. */
struct reply {
	struct str text;
	const char *status; /* for the history */
	bool is_success;
	struct effect *effect; /* that it returns or quotes; or NULL */
	/* The gateway's additions; or empty. */
	struct str outcome, problem, advice, operation, state;
	int after_s;
};

/* What a step keeps when its task restarts. */
struct step_state {
	struct write *write; /* NULL before it begins */
	int ordinal;	     /* write->intended when it began */
	int attempts, key_version;
};

#endif
