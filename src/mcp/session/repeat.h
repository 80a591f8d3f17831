/* The MCP side of repeat detection. Everything here runs on the hub's loop. */
#ifndef MCP_WRITE_REPEAT_H
#define MCP_WRITE_REPEAT_H

#include "base/hash.h"
#include "core/operation.h"
#include "mcp/protocol/confirm_name.h"
#include "mcp/protocol/span.h"
#include "mcp/session/kind.h"

struct hub_report;
struct mcp_call;
struct mcp_session;
struct request;
struct request_result;

enum {
	MCP_HELD_MAX = 16,
	MCP_ANSWERED_MAX = 8,
	MCP_CANCELLED_MAX = 16,
	MCP_DECLINED_MAX = 16,
	MCP_UNREAD_MAX = 256,
	MCP_WARNINGS_MAX = 256,
};

/* A call whose response told the client how to confirm a repeat. */
struct mcp_held {
	struct operation_id id; /* of the earlier operation */
	int64_t scope;		/* of the held call; several credentials may share a session */
	struct buf params;	/* name and arguments; empty if they were too large to keep */
	bool stays_held;	/* when it is sent again; not after a replay or a warning */
	bool is_restart;	/* the earlier call failed before its task was restarted */
};

/* A write whose result was sent to the client. */
struct mcp_answered {
	int64_t request_id; /* digest */
	struct operation_id id;
};

struct mcp_cancelled {
	int64_t request_id; /* digest */
	int64_t at_us;	    /* monotonic */
};

/* The operations whose client may have ignored their result. */
struct mcp_unread {
	struct operation_id ring[MCP_UNREAD_MAX];
	unsigned count;
};

/* The failed operations whose retry was held once. One that is forgotten is held again. */
struct mcp_warnings {
	struct mcp_warning {
		struct operation_id id;
		int64_t sent_us; /* monotonic */
	} ring[MCP_WARNINGS_MAX];
	unsigned count;
};

/* What a session remembers. Zeroed at first. */
struct mcp_repeats {
	int64_t connection;
	struct mcp_answered answered[MCP_ANSWERED_MAX]; /* all four are rings */
	struct mcp_cancelled cancelled[MCP_CANCELLED_MAX];
	struct mcp_held held[MCP_HELD_MAX];
	struct operation_id declined[MCP_DECLINED_MAX];
	unsigned answered_count, cancelled_count, held_count, declined_count;
	struct operation_id confirmed; /* while its call was not remembered */
	int64_t confirmed_scope;
	char confirm_name[CONFIRM_NAME_SIZE];
	bool has_write_tool;
};

/* write/version_1/repeat.c */
/* Fills what the flow needs to match the call: its kind, window, scope and connection. */
void mcp_repeat_read(struct mcp_call *call);
/* A random UUID in an argument such as `idempotency_key` that no action declares; or empty. */
struct str mcp_argument_key(const struct request *request);
/* The call's fingerprint, whatever that key is. 0, FAIL_MEMORY. */
int mcp_unkeyed_fingerprint(struct mcp_call *call, struct hash *out);
/* Before each claim: adds the business key of a call that matches --once. 0, FAIL_MEMORY. */
int mcp_repeat_add_once(struct mcp_call *call);
/* Implements face.repeat_facts. */
void mcp_repeat_facts(const struct request *request, struct repeat_facts *it);
/* The client has been sent such a hold. */
void mcp_repeat_note_warning(struct mcp_call *call);
/* Before the result is sent: watches whether an intercepted client reads it. */
void mcp_repeat_watch(struct mcp_call *call);
/* The client has been sent the result of the call's operation. */
void mcp_repeat_note_answer(struct mcp_call *call);
/* The client has cancelled the request with this id key, which may be answered or still arriving.
 */
void mcp_repeat_note_cancel(struct mcp_session *session, struct str id_key);

/* write/version_1/confirm.c */
/* The name of the added tool. */
const char *mcp_confirm_name(struct mcp_session *session);
/* Renames the added tool if this page of the server's tools has its name. */
void mcp_confirm_avoid(struct mcp_session *session, struct str tools);
/* Appends the added tool to the last page of a tools/list result, if it is offered. */
struct str mcp_confirm_offer(struct mcp_call *call, struct str result);
/* Whether the client is told to use that tool, rather than the two retry arguments. */
bool mcp_confirm_is_by_tool(const struct mcp_call *call);
void mcp_confirm_remember(struct mcp_call *call);
const struct mcp_held *mcp_confirm_find(const struct mcp_call *call, const struct operation_id *id);
/* Turns a call of the added tool into the call that it confirms. False: answered and freed. */
bool mcp_confirm_read(struct mcp_call *call);
void mcp_confirm_fini(struct mcp_session *session);

/* write/version_1/task.c: for `counterfoil run --task`. */
int mcp_task_before_claim(struct request *request);
void mcp_task_write_hold(struct buf *out, struct mcp_call *call, const char *id);
/* Before its result is sent: adds it to the report of the run that it inherited its task from. */
void mcp_task_report(const struct mcp_call *call);

/* repeat_text.c: what the model reads. */
/* Why the call was held, and the advice. The earlier result may follow. */
void mcp_repeat_write_hold(struct buf *out, struct mcp_call *call, const char *id);
/* The operation's state in parentheses, unless that rests only on what a tool returned. */
void mcp_repeat_write_state(struct buf *out, const struct mcp_call *call,
			    const struct request_result *result);
/* In that other case: that an error does not rule out an effect. */
void mcp_repeat_write_doubt(struct buf *out, const struct mcp_call *call,
			    const struct request_result *result);
/* Until when an unknown outcome blocks the call. */
void mcp_repeat_write_block(struct buf *out, const struct mcp_call *call);
/* Until when resending the call is safe, counted from the end of `subject`; nothing if always. */
void mcp_repeat_write_window(struct buf *out, const struct mcp_call *call, const char *subject);
/* How to repeat the operation on purpose. */
void mcp_repeat_write_advice(struct buf *out, struct mcp_call *call, const char *id);
/* Puts the notice of a replay before the earlier result. */
struct str mcp_repeat_add_notice(struct mcp_call *call, struct str result, struct str text);

#endif
