/*
 * Histories under a `version: 2` file.
 *
 * Each attempt line of a script sends one request. The client then retries without faults and
 * follows each refusal's remedy, until its step has a result. The checks compare what clients, the
 * operator and the upstream saw with the contract, and have no exceptions.
 */
#ifndef SIMULATION_CONTRACT_H
#define SIMULATION_CONTRACT_H

#include "world.h"

/* The configuration. Periods are short, because each simulated second costs real time. */
enum { SEND_TIMEOUT_MS = 100, PROBE_SETTLE_MS = 300, KEY_MS = 2000, STORED_RESPONSE_MAX = 1024 };
enum { REQUESTS_MAX = 512, QUEUE_MAX = 16, USER_COUNT = 3, NOBODY = -1 };
enum { ROUNDING_MS = 3 };

enum key_kind { BY_ITEM, BY_ITEM_IN_ACCOUNT, BY_TASK, BY_TASK_AND_ITEM, BY_CLIENT_KEY };

struct contract_action {
	struct endpoint route;
	enum key_kind key;
	bool has_approval, has_outbox;
	bool has_random_path; /* which `unique.without` leaves out of the key */
};

/* How a file differs from the plain one. FILE_FLAGS is a sum of these, and EDIT toggles one. */
enum file_flag {
	MEMO_MAY_DIFFER = 1,
	IGNORES_WORKER = 2,
	HAS_SAME_USER = 4,
	LINE_IN_KEY = 8,
	TENANT_IN_KEY = 16,
	RENAMED = 32, /* the actions, and their routes' parameter */
	MOVED = 64,   /* to another host, with moved_from */
	MOVED_UNDECLARED = 128,
	VERSION_1 = 256,
	NO_PROBE = 512,
	ACCOUNT_REMOVED = 1024, /* `accounts` lacks the first client's, and `local` */
};

/* The values of RESOLVE. The second forbids the retry of a write that did not happen. */
enum resolution { WITH_RESPONSE = 1, WITHOUT_RESPONSE, BY_PROBE };

/* What fails in an outage. Except in the first, reads work. */
enum outage_extent { ALL_REQUESTS, ALL_WRITES, ONE_ROUTE, ONE_ACCOUNT, ONE_ITEM };

enum { SYMPTOM_COUNT = 8 };

struct symptom {
	const char *name;
	int status; /* 0: there is no response */
	int retry_after_s;
	bool has_effect;
	const struct symptom *of_reads; /* NULL: the same */
};

struct retry_after {
	int64_t given, until; /* from now(); or 0 */
};

/* What a request asks for. CHANGE and DIFFER count these from 1. Tools have no headers or path. */
enum content {
	IN_MEMO,
	IN_LINE,
	IN_AMOUNT,
	IN_ITEM,
	IN_DRY_RUN, /* a field that is absent if it is 0 */
	IN_WORKER,  /* a header */
	IN_TENANT,  /* likewise */
	IN_QUERY,
	IN_PATH,
	CONTENT_COUNT
};

extern const struct content_rule {
	const char *name;	  /* in a refusal */
	int ignored_by, keyed_by; /* a file flag; or 0 */
} content_rules[CONTENT_COUNT];

/* An operator's command can take effect once it is sent, and has done so once it is confirmed. */
struct command_times {
	bool is_sent;
	int64_t confirmed;
};

/* One request of a client, and all that was seen of it. Times are from moment(), or 0. */
struct submission {
	int number; /* from 1 */
	struct client *client;
	const struct line *faults;
	const struct contract_action *action;
	int content[CONTENT_COUNT];
	int account, user, token; /* NOBODY: it has no API key, or no credential for the upstream */
	int task, attempt, key;	  /* 0: it has none */
	bool is_bound;		  /* its API key, to its task */
	int some_file, every_file; /* the flags of the files that can have decided it */
	bool has_older_file;	   /* than one that removed a part of its key */
	bool is_query;		   /* see PEEK */
	int64_t at;

	/* at the upstream */
	int arrivals, in_progress;
	struct str upstream_key, marker, created;
	int64_t sent; /* the earliest time at which the gateway can have sent it */
	int64_t arrived, executed;
	bool is_revealed;  /* the gateway can know that */
	int64_t recovered; /* when a probe or an operator revealed it under version 2 */
	bool may_lack_response, is_rate_limited;
	bool met_outage; /* which left its outcome open */
	struct retry_after next_send, next_probe;

	/* its response */
	int64_t answered;
	int64_t left; /* when its client stopped waiting; from now() */
	int status;   /* 0 for a tool's result */
	int retry_after_s;
	bool is_success;
	struct str text, operation, state, outcome, problem;
	struct submission *result; /* whose effect it names; or NULL */
	struct submission *error;  /* to which the upstream gave this error; or NULL */

	/* its write */
	int64_t recorded; /* when it was first seen to have succeeded */
	int64_t released; /* when it was seen not to have happened */
	struct command_times approved, denied, blocked, freed;
	bool is_risk_accepted; /* by `config accept` */
};

extern struct contract_world {
	struct submission *requests;
	int request_count;
	int file;
	int64_t removed; /* when a file last gained ACCOUNT_REMOVED; or 0 */
	int key_ms;	 /* `unique.for` */
	bool has_tools, is_wrapped;
	bool has_queues;		       /* then an outage and a crash are the only faults */
	const struct submission *outage_cause; /* the first request of the latest; or NULL */
	int64_t gained, lost; /* by the wall clock's small steps forward, and by its steps back */
	bool has_jumped;      /* so far forward that only a restarted gateway believes it */
	int64_t outage_until, faults_until;
} contract;

#define for_each_submission(each)                                                                  \
	for (struct submission * (each) = contract.requests;                                       \
	     (each) < contract.requests + contract.request_count; (each)++)

/* Never 0, never goes back, and includes the wall clock's small steps forward. */
static inline int64_t moment(void)
{
	return 1 + now() + contract.gained;
}

static inline bool is_per_task(const struct contract_action *action)
{
	return action->key == BY_TASK || action->key == BY_TASK_AND_ITEM;
}

static inline bool is_dispatched(const struct contract_action *action)
{
	return action->has_approval || action->has_outbox;
}

/* file.c */

const struct endpoint *contract_route_named(struct str name); /* or NULL */
const struct contract_action *contract_action_draw(uint64_t *state, bool is_tool);
bool script_is_contract(const struct script *script);
const char *file_text(int flags);
const char *file_host(int flags);
/* Toggles a flag, by a reload or while the gateway is down. False: try again later. */
bool file_edit(int flag);
/* Likewise, and accepts the risk if the file is refused. */
bool file_edit_accepting(int flag);

/* The gateway has refused its file at a start. True: the operator accepts the risk. */
bool file_accept_at_start(void);

/* generate.c */

void contract_generate(uint64_t seed, struct script *out);

/* clients.c */

/* Starts the gateway and the clients of world.script. */
void contract_start(void);
/* The request whose number follows the prefix; or NULL. */
struct submission *submission_after(struct str text, const char *prefix);

/* queue.c */

/* Both give `next` the item and key of a job. */
void queue_open(struct submission *next);
/* Returns the time until that job is due, or -1 if all are done. */
int64_t queue_advance(const struct submission *latest, struct submission *next);

/* outage.c */

void outage_begin(const struct submission *cause);
bool outage_refuses_connections(void);
/* How the upstream now fails this write, or a read if that is NULL. NULL: it works. */
const struct symptom *outage_symptom(const struct submission *write);
bool is_paused(const struct submission *request);
void outage_check_pause(const struct submission *request);
void outage_check_unknown_writes(const struct submission *write);
/* Checks an arrival against the last Retry-After, and notes the next. `symptom` may be NULL. */
void outage_check_patience(struct retry_after *last, const struct symptom *symptom);

/* access.c */

const char *access_setting(int flags);
bool is_denied_access(const struct submission *request);
void access_check_send(const struct submission *request);
void access_check_response(const struct submission *request);

/* entrances.c */

void entrance_open(const struct client *client);
/* Fills the caller, task and attempt that the client's entrance gives its next request. */
void entrance_identify(struct submission *request);
void entrance_describe(const struct client *client, struct attach_hello *hello);
struct str submission_json(const struct submission *request);
/* Sets client->connection. With an operation, it asks for that one's response instead. */
void entrance_send(struct submission *request, struct str operation, event_fn *on_ready);
/* Fills the request's response. False: none has arrived. */
bool entrance_receive(struct submission *request);
void entrance_leave(const struct submission *request);

/* shop.c, the upstream */

void shop_reveal(struct submission *effect);
bool shop_accept(struct socket *socket);
void shop_serve_pipe(void *argument);

/* commands.c */

/* Starts an operator's command from APPROVE to FREE_KEY, or EDIT, with that option's value. */
void command_start(const struct submission *cause, enum option kind, int value);

/* checks.c */

bool has_problem(const struct submission *request, const char *problem);
/* Does its response contain the word, in any case? */
bool names(const struct submission *request, const char *word);
/* Does a key certainly live that was made under a version 2 file with all of these flags? */
bool has_live_key(int flags);
/* Can a version 1 task remember a write that no business key protects? */
bool may_rely_on_task(void);
/* Was its key's write certainly executed before it was sent? */
bool has_earlier_write(const struct submission *request);
void contract_check_credential(const struct submission *write, struct str message);
void contract_check_anonymous(struct str message);
void contract_check_arrival(const struct submission *request);
void contract_check_reader(const struct submission *request);
void contract_check_response(struct submission *request);

#endif
