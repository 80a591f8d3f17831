/*
 * What a person decides about one operation: read from the body of a request, judged by what the
 * operation's record says, and made into a command for the store.
 *
 * Pure. Whether the operation still is where the decision needs it to be is for the store to say,
 * in its transaction.
 */
#ifndef ADMIN_DECISION_H
#define ADMIN_DECISION_H

#include "config/settings.h"
#include "core/caller.h"
#include "store/store.h"
#include "json/json.h"

enum decision_kind {
	DECISION_CANCEL,    /* one that has not been sent */
	DECISION_RESOLVE,   /* one that is unknown, or a running job */
	DECISION_RELEASE,   /* the lock of one, whatever became of it */
	DECISION_REFERENCE, /* for a completed one that has none */
	DECISION_RESPONSE,  /* likewise */
	DECISION_REPLACE,   /* the response that an operator supplied */
	DECISION_PROBE,	    /* to let the probe of an unknown one decide; it is only read */
	DECISION_SEND,	    /* a suspended one */
	DECISION_ERASE,	    /* the stored values of a finished one */
	DECISION_STOP,	    /* to cancel the gateway's own sending of one that may have been made */
	DECISION_DISMISS,   /* one that has ended unmade, from the list for operators */
	DECISION_FREE_KEY,  /* the business key of a finished one */
	DECISION_REPEAT,    /* to end the hold of a version 1 write */
};

/* The finished write whose result a response is too. */
struct result_owner {
	char id[OPERATION_ID_TEXT + 1]; /* empty: there is none */
	struct str sentence;
	bool is_certain; /* otherwise its path or account differs, and IDs may be numbered by those
			  */
};

struct decision {
	enum decision_kind kind;
	bool has_happened;   /* resolve: the service acted */
	bool may_retry;	     /* resolve, if it did not: its caller may send it again */
	bool blocks_retries; /* cancel: it keeps its business key */
	bool is_confirmed;   /* resolve: its response counts despite a warning */
	bool is_dry_run;     /* resolve: only check its response */
	bool has_epoch;	     /* it is about this sending; else about whichever was the last */
	uint32_t epoch;
	struct str why;
	struct str reference;		   /* what the service calls the effect; or empty */
	struct str by;			   /* who decides, in words; decision_by() */
	struct str agent, credential;	   /* the same for its attempt */
	const struct json_value *response; /* resolve: a string; or NULL */
	struct store_answer answer;	   /* read from it; status 0: none */
	struct str budget_id;		   /* the one that `answer` names; or empty */
	bool starts_job;		   /* `answer` shows a job without a final state */
	struct str job_state;		   /* of that job; or empty */
	struct str result_id;		   /* the upstream's ID in `answer`, perhaps guessed */
	bool stores_no_id;		   /* its action has no references to search */
	struct store_replacement replaced; /* decision_replace() */
	struct str changes;		   /* likewise, as a phrase for the history */

	/* decision_compare_response() */
	struct str difference; /* a sentence on the fields that contradict the request; or empty */
	bool is_recognised; /* it has the marker, the business key or a telling value of the request
			     */
	size_t shared;	    /* values that it has in common with the request */
	struct result_owner owner; /* if `difference` is about that */
};

/* Its verb: "cancel", "resolve", "release", "reference", "response", "send" and so on. */
const char *decision_kind_name(enum decision_kind kind);

/*
 * Read a decision of that kind. NULL, or a sentence that says what is wrong with it; texts are
 * borrowed from `body`.
 */
const char *decision_read(enum decision_kind kind, const struct json_value *body,
			  struct decision *out_decision);

/* Likewise `confirm` and `dry_run`, as they apply to a single operation. */
const char *decision_read_checks(const struct json_value *body, struct decision *decision);

/* Read `response`: a tool result, a JSON body or `curl -i` output. NULL or an error message. */
const char *decision_read_response(struct decision *decision, const struct action *action,
				   const struct store_operation *operation, struct arena *mem);

/*
 * After that: NULL, or why the response cannot be the write's, as with another business key. An
 * operator can overrule a mere `difference`. `business_key` selected the write, or is empty.
 */
const char *decision_compare_response(struct decision *decision, const struct settings *settings,
				      const struct store_command *found, struct str business_key);

/* `list` is the result of api_list_owners(). */
struct result_owner decision_find_owner(const struct store_operation *write, struct str id,
					const struct store_list *list, struct arena *mem);

/* The result in `body`, without the envelope of MCP or JSON-RPC. NULL unless it is JSON. */
const struct json_value *decision_result_of(bool is_tool_call, struct str body, struct arena *mem);

/* After those: makes it replace the supplied response of `found`. NULL or an error message. */
const char *decision_replace(struct decision *decision, const struct settings *settings,
			     const struct store_command *found);

/* Say who decides; words live in `mem`. False: no room. */
bool decision_by(struct decision *decision, const struct caller *caller, struct arena *mem);

/*
 * The command that carries it out on the operation of `found`, an answered find by id. Which
 * budget a success opens and how long the record is kept follow from what its claim recorded and
 * what `settings` say of its action now. The history is told in words that live in `mem`; without
 * room there, the reason alone. The command's `mem`, `done` and `owner` are the caller's to fill
 * in.
 */
void decision_command(const struct decision *decision, const struct settings *settings,
		      const struct store_command *found, int64_t now_ms, struct arena *mem,
		      struct store_command *out_command);

#endif
