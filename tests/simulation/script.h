/*
 * A script says what clients do and which faults they meet. It has a text form:
 *
 *     client http
 *       step comments item=1
 *         attempt latency=300 timeout=100
 *
 * A step is one request that the client intends; an equal step repeats it on purpose. The client
 * retries until it has a result. Attempts beyond the listed ones meet no fault.
 */
#ifndef SIMULATION_SCRIPT_H
#define SIMULATION_SCRIPT_H

#include "machine/machine.h"

enum { LINES_MAX = 96, CLIENTS_MAX = 3, CLIENT_KINDS = 4, OPTION_CHOICES = 4 };

enum level { LEVEL_END, LEVEL_CLIENT, LEVEL_STEP, LEVEL_ATTEMPT };

/* 0 turns an option off. Durations are in milliseconds. */
enum option {
	/* of a client */
	SAME_ACCOUNT, /* as the first client */
	TASK,	      /* its runs have a task ID */
	EXACT,	      /* and --exact */
	KEEP_ALIVE,
	LATE_RECEIPTS,	/* of the first client: every receipt of the history waits for a lock */
	PATIENT,	/* it waits as long as advised, and not just a part of that */
	MODERN,		/* a remote client uses revision 2026-07-28, without handshake or session */
	SESSIONS,	/* of the first client: the remote server has sessions */
	STREAMS,	/* likewise: it responds with SSE */
	NEW_KEYS,	/* each attempt of a tool call has a new key in its arguments */
	ONLY,		/* likewise: every run names some writes with --only (see named.c) */
	IGNORED_HEADER, /* under ONLY: each request has another value in a guessed tenant header */

	/* of a job, which is the only client of its script (see jobs/job.h) */
	JOB,
	WORKER, /* its requests name its task and attempt, instead of --task */
	FLEET,	/* a WORKER on the proxy listener; the balancer delays its closes this long */
	QUEUE,	/* it has no task, and a queue delivers it again and again */
	THREADS,
	TWO_COPIES,
	SKIPS_EXISTING,	     /* it first lists what the upstream has */
	CARRIES_ON,	     /* after a failed step */
	RETRIES,	     /* each failed request once, as an SDK does */
	RANDOM_KEYS,	     /* each run draws new idempotency keys */
	SAME_TOKEN,	     /* in every run */
	FRESH_RUNNERS,	     /* its task has a secret, and some runs start with an empty store */
	LATE_RESTARTS,	     /* after the repeat window */
	SDK_KEYS,	     /* its keys have an SDK's prefix */
	OTHER_HEADER,	     /* they have its own prefix, and go in X-Idempotency-Key */
	ADDS_IDEMPOTENT,     /* its first run lacks --idempotent */
	CLIENT_TOKENS,	     /* it signs for AWS, and its keys are client tokens */
	DECLINED,	     /* RATE_LIMIT gives 402, which is final */
	NAMED_USERS,	     /* its tokens are JWTs with a subject */
	STOPS_IF_HELD,	     /* which is then its right end */
	UNATTENDED,	     /* it has no operator and need not finish, but must repeat nothing */
	REWORDS,	     /* each write in each run */
	DAYS_LATER,	     /* its last run, or each restart if it is unattended */
	AFTER_OTHER_TASK,    /* which has made the same writes */
	AFTER_OTHER_ACCOUNT, /* likewise, under the same task ID */
	AFTER_EXPIRY,	     /* of its own task, likewise */
	AFTER_OTHER_SERVER,  /* of the same name, in the same task, likewise */
	EXTRAS,		     /* the value selects what a success has besides its item */
	ONE_PERMIT, /* for a held rewording; 2: the job then returns to its first wording */

	/* of a client with business rules (see business/business.h) */
	API_KEYS,  /* of the first client: accounts come from the gateway's API keys */
	RECORD,	   /* likewise: `undeclared: record` */
	TOOLS,	   /* likewise, with API keys: an action is an MCP tool if it can be */
	FORMAT,	   /* likewise: of request bodies (see business/requests.c) */
	LONG_KEYS, /* likewise: keys differ only in their last letter, or its case */
	INDEX_RUN, /* likewise: SQLite's index leaves memory after so many entries */
	SDK,	   /* it takes any 2xx for a success */
	/* of its step */
	AMOUNT,
	NEGATIVE,
	SHOP,
	QUERY,
	SHARED_KEY, /* with every other such step */
	KEYLESS,
	/* of its attempt */
	CHANGE, /* this part of the request, under the same key and for this attempt only */
	NEW_KEY,
	RETRY_OF, /* with a new key, it names the previous operation */
	NEW_RUN,
	REVISIT,	/* it sends the first request of this earlier step instead */
	WAIT,		/* with `Prefer: wait` */
	FORBIDDEN,	/* the upstream refuses it for good; the value selects the status */
	LARGE_RESPONSE, /* too large to be stored */
	FAIL_EARLY,	/* it returns an error at once, and executes the write later */
	OUTAGE,		/* it then refuses connections for this long */
	BAD_SEARCH,
	/* after its attempt, from APPROVE to PEEK (see business/interventions.c) */
	APPROVE, /* by this person */
	APPROVE_TOO,
	DENY,
	REVOKE,	    /* this person's API key */
	NEW_POLICY, /* see enum reload */
	CANCEL,
	RESOLVE, /* 1: a write that did not happen may be retried */
	RELEASE,
	FREE_KEY,
	UNDO,
	PEEK,	       /* the next client asks for the response */
	COMMAND_AGAIN, /* the same command arrives once more, this much later */
	HESITATE,      /* between reading the operation and the command */
	WRONG_FINGERPRINT,

	/*
	 * of a client under a version 2 file (see contract/contract.h); TASK numbers its task, and
	 * QUEUE makes its step so many jobs
	 */
	FILE_FLAGS,   /* of the first client: see enum file_flag */
	CAPS,	      /* likewise: selects its action's caps in contract/caps.c */
	ROLLOVER,     /* likewise: their period ends this long after the start */
	STORE_SERVER, /* likewise: a response waits for a failing store, as on PostgreSQL */
	OK_FALSE,     /* likewise: errors under 200 have `"ok": false`; no `succeeded_when` */
	IN_RUN,
	BY_PROXY,
	NO_API_KEY, /* of its run or wrapper */
	BOUND,	    /* its API key, to its task */
	NO_ATTEMPT, /* in its headers */
	COOKIES,    /* each request has new routing and analytics cookies */
	DIFFER,	    /* of its step: like CHANGE, for every attempt */
	OUTSIDE,    /* of its step: its item exists without the gateway; 2: with another amount */
	NO_ITEM,    /* of its attempt */
	EDIT,	    /* after its attempt: the operator toggles this flag of the file */
	ACCEPT,	    /* and runs `config accept` if that file is refused */
	SYMPTOM,    /* of its OUTAGE: see contract/outage.c */
	EXTENT,	    /* likewise: see enum outage_extent */
	BROKEN_JOB, /* it fails after its 202 */
	SILENT,	    /* at its TIMEOUT, the client neither cancels nor disconnects */
	SEND,	    /* after its attempt: `op send` */
	ERASE,	    /* likewise: `op erase` */
	DISMISS,    /* likewise: `op dismiss` */
	RESEND,	    /* of its attempt: what its second arrival meets; see enum resend_fault */
	RESENDS,    /* likewise: so many later arrivals meet that too */

	/* of a step */
	ITEM,	 /* the content of the request */
	KEY,	 /* it has an idempotency key */
	PAUSE,	 /* before the step */
	GIVE_UP, /* after one attempt; only for an idempotent write */
	RESTART, /* the task is killed this long after the step began, and starts again */
	/* of a job's step */
	USER,	  /* whose credential it has */
	DELETE,	  /* the item that the step before it created */
	IN_VAIN,  /* with DELETE: the item stays; the value selects a URL that resembles its own */
	REDO,	  /* when the job has finished, the operator asks for this write once more */
	ADDED,	  /* to the job when it has finished */
	REFUSALS, /* the upstream first refuses it so often, and the job keeps trying */

	/* of an attempt: the client */
	TIMEOUT,
	DISCARD,     /* it leaves when the response arrives, without reading it */
	LINK_DOWN,   /* for this long after the request, nothing passes on its connection */
	SLOW_ACK,    /* its ACK trails the response, and it goes on over another connection */
	DISCONNECT,  /* an MCP client leaves by closing its connection, not by cancelling */
	ALSO_CLOSE,  /* a remote client does both */
	SLOW_UPLOAD, /* the body trails the headers */
	BACKOFF,     /* before the next attempt */
	NEW_TOKEN,   /* from this attempt on */
	REWORD,	     /* likewise, under ONLY: another memo, and so another idempotency key */
	/* the upstream */
	LATENCY,
	UNREACHABLE,
	RATE_LIMIT,
	LOSE_REQUEST,
	LOSE_RESPONSE,
	FAIL_BEFORE, /* with an error that leaves the outcome open */
	FAIL_AFTER,
	RPC_ERROR, /* either is a JSON-RPC error with status 200 */
	/* a remote MCP server */
	HTTP_ERROR, /* it fails with 502 or by ending its stream, and not with a tool's error */
	EXPIRED_TOKEN,
	EXPIRED_SESSION,
	FAIL_HANDSHAKE,
	/* the gateway */
	CRASH,	       /* this long after the request, in tenths of a millisecond */
	CLOCK_FORWARD, /* the wall clock */
	CLOCK_BACK,
	SKIP,	    /* how often the gateway passes each trap before it springs */
	FIRST_TRAP, /* one for each enum trap */
	OPTION_COUNT = FIRST_TRAP + TRAP_COUNT
};

struct line {
	enum level level;
	const struct client_kind *kind; /* of a client */
	const struct endpoint *route;	/* of a step */
	int option[OPTION_COUNT];
};

struct script {
	struct line lines[LINES_MAX + 1]; /* up to the first LEVEL_END */
};

typedef void generate_fn(uint64_t seed, struct script *out);

struct option_row {
	const char *name;
	enum level level;
	int percent; /* of the lines, in a version 1 script that uses the option at all; or 0 */
	int choices[OPTION_CHOICES];	    /* upper bounds of its value; none: it is a flag */
	const struct client_kind *only_for; /* or NULL */
};

extern const struct option_row option_rows[OPTION_COUNT];
extern const struct client_kind *const client_kinds[CLIENT_KINDS];

/* A random value that turns the option on. */
int option_draw(enum option option, uint64_t *state);
const char *option_name(enum option option);
/* Exits if the file is invalid. */
void script_read(const char *path, struct script *out);
/*
 * An outline is a script with `;` between its lines. `state` chooses among `a|b`, and among the
 * values in `a=1|2`. `*` is the route of the previous step.
 */
void script_from_outline(const char *outline, uint64_t *state, struct script *out);
void script_print(const struct script *script);
const struct client_kind *client_kind_named(struct str name); /* or NULL */
/* The line after this one and those that belong to it. */
const struct line *line_skip(const struct line *line);

#endif
