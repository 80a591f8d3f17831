/*
 * The admin listener's endpoints, for the files that serve them.
 *
 * api_table.c has one row for each: method, path, the power that it takes, its handler. api.c finds
 * the row, makes sure who calls (api_caller.c) and that their role has the power, reads the body,
 * and calls the handler; handlers are in files by subject (api_operations.c, api_locks.c, …).
 *
 *   begin ─► who? ─► which row? ─► may they? ─► body ─► who, still? ─► handler ─► answer
 *
 * Always true: a handler runs for a caller whose role has its row's power (or for a row that is
 * open), never inside the call that began the exchange, and answers exactly once, now or later.
 * Which accounts the caller sees is for the handler: caller_may_see() of what it found, or
 * api_scope() for what the store is asked; what is not theirs to see is not there (404).
 */
#ifndef ADMIN_API_H
#define ADMIN_API_H

#include "admin/admin.h"
#include "core/caller.h"
#include "gate/view/operation_json.h"
#include "json/json.h"

enum {
	API_PARAMETERS_MAX = 2,
	API_BODY_MAX = 64 * 1024,
	API_RESOLVE_BODY_MAX = 1024 * 1024, /* it may carry a response */
	API_ANSWER_MAX = 8 * 1024 * 1024,
	API_HEADERS_MAX = 4096,
};

struct api_call;
struct decision;

/* A member of a body. One that is not known might have been meant to limit what is done. */
struct api_member {
	const char *name;
	bool is_text; /* else the handler says what it is */
};

struct api_endpoint {
	const char *method;	 /* a GET is a HEAD's too */
	const char *path;	 /* "{name}" stands for one segment, not empty */
	bool is_open;		 /* answers whoever asks; `power` is not looked at */
	enum caller_power power; /* of the caller's role */
	bool is_of_all;		 /* and only for who sees all accounts: it cannot be told apart */
	bool needs_admin_token;	 /* or a console session that began with it or a link */
	/* All that the body, a JSON object, may have, then {NULL}. NULL: a body is dropped. */
	const struct api_member *members;
	bool may_lack_body; /* api_call.body is then NULL; otherwise that gets 400 */
	void (*handler)(struct api_call *call);
	int kind; /* for a handler of several rows: an enum decision_kind or store_kind */
	const char *summary; /* what it is for, one line */
};

struct api_call {
	/* for the handler to read */
	struct admin *admin;
	struct exchange *exchange; /* its `mem` is the call's */
	const struct api_endpoint *endpoint;
	struct caller caller;			   /* no role where the row is open */
	struct str parameters[API_PARAMETERS_MAX]; /* what the path has for each {…}, decoded */
	const struct json_value *body;		   /* where the row has `members` */
	struct operation_id id;			   /* what the path has for {operation} */

	/* for the handler to fill */
	struct store_command command; /* for api_ask() */
	void *state;		      /* its own */
	struct json_writer json;      /* the answer, for api_json_end() */
	struct buf answer;	      /* what `json` has written; freed with the call */
	struct str revision;	      /* if set, every change that it asks for requires this one */
};

/* api_table.c: all rows. */
const struct api_endpoint *api_endpoints(size_t *out_count);

/*
 * api.c: the endpoint of a method and a path, or NULL. `*out_method`: one that the path is served
 * under; NULL: it is not served.
 */
const struct api_endpoint *api_endpoint_find(struct str method, struct str path, struct arena *mem,
					     struct str out_parameters[API_PARAMETERS_MAX],
					     const char **out_method);

/*
 * api_caller.c: who sends this. False: nobody who is let in; *out_detail says what would be. Asked
 * when the head is there and again when the body is: what has been revoked meanwhile is not let in.
 */
bool api_identify(const struct admin *admin, struct exchange *exchange, struct caller *out_caller,
		  const char **out_detail);

/* Does it show something that could have let it in? Then it failed, and is counted. */
bool api_shows_credential(const struct exchange *exchange);
bool api_shows_admin_token(const struct admin *admin, const struct exchange *exchange);

/* Somebody failed to authenticate: count it by address, tell of it, answer 401 or 429. */
void api_refuse_caller(struct api_call *call, struct str why, const char *detail);

/* api_identify() of a credential's text: a bearer token, or what is typed at the console. */
bool api_identify_text(const struct admin *admin, struct exchange *exchange, struct str text,
		       struct caller *out_caller, const char **out_detail);

/* Does the credential of somebody who signed in still count? *out_caller is what it may now. */
bool api_credential_holds(const struct admin *admin, struct exchange *exchange,
			  const struct caller *signed_in, struct caller *out_caller);

/* Whoever may read the data directory, or what the gate printed as it started. */
extern const struct caller api_operator;

/* -- for handlers ------------------------------------------------------------------ */

/* `size` bytes of zeros, as call->state. NULL: no memory, and the exchange has ended. */
void *api_state_new(struct api_call *call, size_t size);

/* Ask the store call->command; `done` gets it with owner == call. */
void api_ask(struct api_call *call, store_done done);

/* The same, with the results in `mem`. */
void api_ask_in(struct api_call *call, struct arena *mem, store_done done);

/* Makes call->command the list that `query` asks for. False: an error has been answered. */
bool api_read_filter(struct api_call *call, struct str query);

/*
 * Sets `obstacle` in the result of a find or list. A list of those that need an operator loses the
 * ones that only wait for their turn, so its `approvals` no longer apply.
 */
void api_find_obstacles(struct api_call *call);
void admin_find_obstacles(struct gate *gate, struct store_command *command);

/* Selects the operations whose business key is `text`. False without memory. */
bool api_filter_business_key(const struct gate *gate, struct str text, struct arena *mem,
			     struct store_list *list);

/*
 * As api_ask() of a list, narrowed to the operations that `text` names: by ID, idempotency key,
 * reference, business key or searchable value.
 */
void api_search(struct api_call *call, struct str text, store_done done);

/* Logs the decision that call->command has carried out, and wakes whoever waits for it. */
void api_announce_decision(struct api_call *call, const struct decision *decision);

/* The call that a command was asked for. */
struct api_call *api_call_of(struct store_command *command);

/*
 * The account that the caller is limited to, for a command's filter or its operation.account; empty
 * where it sees all of them.
 */
struct str api_scope(const struct api_call *call);

/*
 * Narrow the filter of call->command to it. False: it asks for another account, whether there is
 * one or not, and 403 has been answered.
 */
bool api_keep_to_scope(struct api_call *call);

/*
 * What every command may end with. True: it did (absent: 404, changed: 409, a failure: 503), and
 * the answer has been given; other outcomes, and 0, are the handler's.
 */
bool api_failed(struct api_call *call, const char *absent_detail);

/*
 * Ask the store for one operation that the caller may see, with all that is told of it. A call's
 * first find checks the body's `revision`, and sets call->revision.
 */
void api_find_operation(struct api_call *call, const struct operation_id *id, store_done done);

/*
 * api_contents.c: the same for call->id, with the request preview if the caller may see it.
 * Complete it once the operation has been found.
 */
void api_find_with_preview(struct api_call *call, store_done done);
void api_complete_preview(struct api_call *call);

enum viewer api_viewer(const struct api_call *call);

/* api_failed() of a command about one operation, or about a list of them. */
bool api_operation_failed(struct api_call *call);

/* Answers with what call->json has written. */
void api_json_end(struct api_call *call, int status);
/* The same with more header lines. */
void api_json_end_with(struct api_call *call, int status, struct str headers);
/* Closes the object that call->json has open, and answers 200 with it. */
void api_end_object(struct api_call *call);
void api_problem(struct api_call *call, enum problem problem, const char *detail);

/* api_audit_verify.c: how the log's verification stands, as an object. */
void api_verification_write(struct api_call *call, struct json_writer *json);

/* Members of call->body. A text that is not there is empty. */
struct str api_text(const struct api_call *call, const char *name);

/* A member that is null where its value is 0. */
void api_put_time(struct json_writer *json, const char *name, int64_t wall_ms);
void api_put_integer(struct json_writer *json, const char *name, int64_t number);

/* -- handlers, by file ------------------------------------------------------------- */

void api_health(struct api_call *call);
void api_ready(struct api_call *call);
void api_list_pauses(struct api_call *call);
void api_list_warnings(struct api_call *call);
void api_metrics(struct api_call *call);
void api_help(struct api_call *call);
void api_list_endpoints(struct api_call *call);

const char *api_power_name(enum caller_power power);

/* console.c */
void api_console_page(struct api_call *call);
void api_console_file(struct api_call *call);
void api_description(struct api_call *call);

void api_sign_in(struct api_call *call);
void api_show_session(struct api_call *call);
void api_sign_out(struct api_call *call);

void api_events(struct api_call *call);
void api_changes(struct api_call *call);
void api_outcomes(struct api_call *call);

void api_list_operations(struct api_call *call);
void api_show_operation(struct api_call *call);
void api_show_response(struct api_call *call);
void api_search_responses(struct api_call *call);
void api_decide(struct api_call *call);
void api_resolve_many(struct api_call *call);
void api_count_operations(struct api_call *call);
void api_probe(struct api_call *call);
void api_default_search(struct api_call *call);
void api_search_upstream(struct api_call *call);
void api_permit_repeat(struct api_call *call);
void api_erase_operation(struct api_call *call);

void api_list_locks(struct api_call *call);

void api_list_runs(struct api_call *call);

void api_list_limits(struct api_call *call);

void api_list_approvals(struct api_call *call);
void api_show_approval(struct api_call *call);
void api_answer_approval(struct api_call *call);

void api_list_keys(struct api_call *call);
void api_create_key(struct api_call *call);
void api_revoke_key(struct api_call *call);
void api_remove_key(struct api_call *call);

void api_snapshot(struct api_call *call);
void api_show_restore(struct api_call *call);
void api_acknowledge_restore(struct api_call *call);

void api_audit(struct api_call *call);
void api_audit_status(struct api_call *call);
void api_audit_verify(struct api_call *call);
void api_audit_rotate(struct api_call *call);
void api_audit_erase(struct api_call *call);
void api_list_secrets(struct api_call *call);
void api_set_secret(struct api_call *call);
void api_remove_secret(struct api_call *call);

/*
 * api_response_check.c: answers with the warnings about a response that has been read and compared.
 * Replaces call->state.
 */
void api_check_response(struct api_call *call, const struct store_operation *write,
			const struct decision *decision);

/* Lists those that may have decision->result_id, for decision_find_owner(). It starts `mem`. */
void api_list_owners(struct api_call *call, const struct store_operation *write,
		     const struct decision *decision, struct arena *mem, store_done done);

/* Records in the audit log what the caller did with call->command.operation. `event` is a literal.
 */
void api_audit_operation(const struct api_call *call, const char *event, struct str why);

/* Who made the call, for the audit log. */
struct str api_actor(const struct api_call *call);

#endif
