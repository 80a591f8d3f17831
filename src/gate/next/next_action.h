/*
 * What happens next to an operation, when, and by whom. Pure; any thread.
 *
 * The reconciler carries out the result, and everything that users see only words it.
 * All times are Unix times.
 */
#ifndef GATE_NEXT_ACTION_H
#define GATE_NEXT_ACTION_H

#include "gate/policy/policy.h"
#include "store/record.h"

/* What started the reconciliation attempt that asks. */
enum next_trigger {
	TRIGGER_NONE, /* the operation is only shown */
	TRIGGER_SCHEDULE,
	TRIGGER_RETRY,
	TRIGGER_PROBE_ONLY, /* see WISH_PROBE */
	TRIGGER_OPERATOR,   /* op resolve --probe */
};

/* What that attempt's probe has returned. A hit that may be trusted needs no decision. */
enum probe_result {
	PROBE_NOT_RUN,
	PROBE_INCONCLUSIVE,
	PROBE_EMPTY,
	PROBE_FOUND_FAILURE, /* which may be an earlier operation's */
};

/* All borrowed. */
struct next_facts {
	struct policy policy;
	const struct store_operation *operation;
	struct str user_agent; /* stands in for operation->request, if that was not read */
	int64_t now_ms;
	bool expects_late_probe; /* it has no stored search, but the reconciler will derive one */

	/* Only the reconciler has these. */
	enum next_trigger trigger;
	enum probe_result probe;
	int64_t probed_ms;	 /* when the probe began */
	int64_t probe_age_ms;	 /* how old a cache said its response was */
	const char *finish_end;	 /* why `finish` must end; or NULL */
	bool must_not_send;	 /* the gateway is stopping, or the probe was rate-limited */
	bool has_waiting_client; /* a request for the write, not a status query */
	int64_t gained_ms;	 /* the clock was set forward by this since it became unknown */
	int64_t lost_ms;	 /* and back by this since it was first sent */
	int64_t trusted_ms;	 /* see struct steps */
};

enum next_step {
	NEXT_NOTHING,

	/* By the gateway. */
	NEXT_DISPATCH, /* send it from the queue */
	NEXT_AWAIT_RESPONSE,
	NEXT_POLL,
	NEXT_PROBE,
	NEXT_RESEND, /* the upstream deduplicates it */
	NEXT_WAIT,   /* and then start again */

	/* By the gateway, directly after a probe. */
	NEXT_FINISH, /* send it, because it is absent */
	NEXT_RECORD_ABSENCE,
	NEXT_RECORD_FAILURE,

	/* By others. */
	NEXT_CLIENT_RETRY,
	NEXT_APPROVER,
	NEXT_OPERATOR,
	NEXT_STEP_COUNT,
};

/* Why a probe or its result was not used. */
enum next_cause {
	CAUSE_NONE,
	CAUSE_RETRY_AFTER,
	CAUSE_BEFORE_SETTLE,
	CAUSE_STALE_RESPONSE,
	CAUSE_JOB_NOT_FOUND,
	CAUSE_RESEND_REJECTED,
	CAUSE_OUT_OF_ATTEMPTS, /* with NEXT_RECORD_ABSENCE: the outbox does not send it again */
};

/* Whether the gateway sends the write without its client's retry or an operator's decision. */
enum next_send {
	SEND_NEVER,
	SEND_IF_INCONCLUSIVE, /* its probe may first prove it absent, and leave it to its client */
	SEND_PLANNED,	      /* it is queued or being sent, or is sent if it is missing */
};

/* Why an unknown write needs no operator. */
enum next_exemption {
	EXEMPT_NONE,
	EXEMPT_TOOL_ERROR,
	EXEMPT_STOPPED_CALL,
	EXEMPT_TOOL_CALL, /* a server sent it during one */
	EXEMPT_CONFIRM,
	EXEMPT_LATER_SUCCESS,
	EXEMPT_IDEMPOTENT,
	EXEMPT_REPEATED,
	EXEMPT_REPEAT_WINDOW,
};

/* Why a write needs an operator, apart from an unknown outcome. */
enum next_stall {
	STALL_NONE,
	STALL_DORMANT,
	STALL_NO_UPSTREAM,
	STALL_DISCONNECTED,
	STALL_NEVER_RETRIED,
	STALL_FINISH_OVERDUE, /* next_action.finish_end says why it should have ended */
	STALL_GIVEN_UP,	      /* the gateway left it unmade, in whatever state */
	STALL_NO_PROGRESS,    /* the operation's reason says why */
	STALL_UNAUTHORIZED,
	STALL_ABSENT_AFTER_RELEASE,
	STALL_LOCK_TAKEN,
};

/* The operator's decisions that can end an operation. */
enum next_remedy : unsigned {
	REMEDY_APPROVE = 1 << 0,
	REMEDY_DENY = 1 << 1,
	REMEDY_SEND = 1 << 2,
	REMEDY_CANCEL = 1 << 3,
	REMEDY_RESOLVE = 1 << 4,
	REMEDY_DISMISS = 1 << 5,
};

struct next_action {
	enum next_step step;
	enum next_cause cause;
	int64_t at_ms; /* 0: no time is set. After NEXT_WAIT: when its cause ends, if it does */

	/* The rest is only set with TRIGGER_NONE. */
	enum next_send send;
	int64_t send_from_ms; /* the earliest time of that send */
	int64_t finish_by_ms; /* the deadline of a write that is being finished; or 0 */

	/* For the client. */
	enum advice advice;
	int advice_after_s;
	int64_t recovery_ms; /* if unknown: how long until a retry gets further; -1: it does not */
	bool retry_may_resend;	     /* if unknown: the attempt that a retry starts may resend it */
	bool awaits_resend_by_retry; /* and that may decide it, and the gateway starts no other */

	/* For an operator. */
	bool needs_operator;
	enum next_exemption exemption;
	enum next_stall stall;
	const char *finish_end;
	enum next_remedy remedies;	/* a set */
	enum next_step if_not_executed; /* with REMEDY_RESOLVE: after op resolve --did-not */
	bool needs_response;  /* likewise: after --happened, a retry gets 410 unless one is given */
	bool may_be_repeated; /* it is unknown, and a retry was or may have been sent anyway */
	int64_t hold_end_ms;  /* from then on, `hold` lets a retry pass the operator; or 0 */
	bool cancel_only_stops; /* op cancel ends the gateway's sending, but not the operation */
};

struct next_action next_action(const struct next_facts *facts);

/* The facts of an operation that is only shown. */
struct next_facts next_facts_of(const struct settings *settings,
				const struct store_operation *operation, int64_t now_ms);
struct next_action next_action_of(const struct settings *settings,
				  const struct store_operation *operation, int64_t now_ms);

static inline bool next_is_by_gateway(enum next_step step)
{
	return step != NEXT_NOTHING && step < NEXT_CLIENT_RETRY;
}

/* Parts of that decision. The reconciler checks them again just before it sends, or to back off. */

bool next_can_probe(const struct next_facts *facts);

/* A scan without a marker is left to the retry, which shows a model what it finds. */
bool next_has_deciding_probe(const struct next_facts *facts);

/* May a probe or resend still decide this unknown write? If not, `hold` leaves it to its retry. */
bool next_may_be_decided(const struct next_facts *facts);

/*
 * Whether a scheduled attempt uses a probe that was added after the write. An edit of the file
 * alone decides nothing, so that an operator can try the new probe first. A retry's use of it does.
 */
bool next_keeps_late_probe(const struct store_operation *operation);

/* Would the upstream deduplicate a resend, by its key or because the write is idempotent? */
bool next_may_resend(const struct next_facts *facts);

/* Would it reject a resend as a repeat, after which the probe can fetch the result? */
bool next_may_resend_after_probe(const struct next_facts *facts);

/* Whether either kind of resend can happen at all without a client's retry. */
bool next_resends_unasked(const struct policy *policy);

/* From when `hold` lets the retry of an unknown write be sent; or 0. */
int64_t next_hold_end_ms(const struct policy *policy, const struct store_operation *write);

/* From when an empty search proves the write absent. */
int64_t next_settled_ms(const struct next_facts *facts);

/* From when an inconclusive probe counts. That lets a tool call repeat its write, so it is later.
 */
int64_t next_doubt_counts_ms(const struct next_facts *facts);

/*
 * After a probe has proved it absent, does the rejection of its next attempt fail the write? Not if
 * the upstream deduplicates, where a rejection can mean that the first attempt has arrived.
 */
bool next_trusts_absence(const struct policy *policy, const struct store_operation *operation);

/* Until when it is being finished; 0 if it is not, or `action` is NULL or has lost the setting. */
int64_t finish_deadline_ms(const struct action *action, const struct store_operation *write);

/* For a write that is being finished: why that must end, as a literal; or NULL. */
const char *finish_obstacle(const struct action *action, const struct store_operation *write,
			    int64_t now_ms);

/* Whether the profile that the operation was claimed under says something else by now. */
bool plan_has_other_profile(const struct policy *policy, const struct store_operation *operation);

/* The operation's probe, still to be template_finish()ed. NULL, or why it does not run. */
const char *plan_question(const struct policy *policy, const struct store_operation *operation,
			  struct str *out_question);

#endif
