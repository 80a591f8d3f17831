/* The rows of `unique.confirm`, for rows.h. logic/confirm/facts.h explains the lists. */
#ifndef STORE_TASK_ROWS_H
#define STORE_TASK_ROWS_H

#include "store/record.h"

/* Bytes that may be encrypted. The engine stores the flag with them and never holds a key. */
struct stored_text {
	struct str bytes;
	bool is_sealed;
};

/* The numbers are stored; they never change. */
enum entry_flag : unsigned {
	/* In a scope's list. */
	ENTRY_WRITE = 1,
	ENTRY_WATCHED = 2,	  /* it becomes a doubt if its result is lost */
	ENTRY_SPANS_SESSIONS = 4, /* see task_place */
	ENTRY_BENEATH_CALL = 8,	  /* a tool call with a rule stands for it */

	ENTRY_OVER_HTTP =
		1 << 12, /* its tool may make several writes, and the gateway sees no call */

	/* In any list. */
	ENTRY_ABSENT = 1 << 4,	       /* a scan has proved the unknown write unmade */
	ENTRY_LEFT_TO_SERVER = 1 << 5, /* see store_confirm_note */

	/* Among doubts. */
	ENTRY_LOST = 1 << 6,
	ENTRY_HIDDEN = 1 << 7,	      /* a confirmed refusal listed it without its content */
	ENTRY_HAS_RESPONSE = 1 << 13, /* it is not lost after all; see store_confirm_note */

	/* Among what an attempt was told. */
	ENTRY_TOLD = 1 << 8,
	ENTRY_LISTED = 1 << 9,	    /* by a confirmed refusal, so it is no longer replayed */
	ENTRY_MAY_REPEAT = 1 << 10, /* while it is unknown, its repeat needs no confirmation */

	/* In a tool call's list. */
	ENTRY_REFUSAL = 1 << 11,
};

/* A row of `task_entry`. It is purged with `op`. */
struct task_entry {
	int64_t list;
	int64_t position; /* a row key, from when the write was last claimed */
	int64_t op;
	int64_t attempt, action, target; /* of the write; see task_place */
	enum entry_flag flags;
	int64_t known_until; /* its attempt knew the others' claims up to here; or 0 */
	int64_t repeats;     /* an identical earlier write; or 0 */
	int64_t key, content, shape, call_entry; /* in a tool call's list */
	int64_t previous, previous_target; /* of a doubt: its attempt's write before it; or 0 */

	/* Read from the operation. Only a doubt has the strings. */
	struct operation_id id;
	enum operation_state state;
	unsigned rule_flags;
	int64_t updated_ms;
	struct str upstream, header_digests;
};

/* The entries of `list` with a position in [from, to], newest first. */
struct entry_query {
	int64_t list, from, to;
	int limit;
	void (*visit)(void *context, const struct task_entry *entry); /* uses no rows */
	int64_t op; /* if not 0: those of this write in its scope's list instead */
	/* If not 0: only writes in flight on another gateway that has sent no heartbeat since. */
	int64_t silent_ms;
	bool is_of_scope;
};

/* A scope's list needs this: SQLite finds its entries with ENTRY_WRITE through another table. */
#define SCOPE_QUERY(scope, from, to, limit, visit)                                                 \
	((struct entry_query){(scope), (from), (to), (limit), (visit), .is_of_scope = true})

enum { ENTRY_QUERIES_MAX = 4, REFUSALS_MAX = 16 };

/* A row of `refusal`, without the columns that only operators need. It is purged with `op`. */
struct task_refusal {
	int64_t id; /* a row key */
	int64_t op; /* the newest write that it listed */
	int64_t scope, target, attempt, key, loose_key;
	int64_t pinned_uuids; /* see confirm_pinned_uuids() */
	int64_t token, call;
	int64_t at_ms;
	int64_t left_ms;      /* 0: it is not known to have reached its client */
	int64_t until;	      /* see confirm_list */
	bool is_cut;	      /* it only counted some writes */
	int64_t confirmed_by; /* the write that its repeat made; or 0 */

	/* Big-endian numbers of 8 bytes. */
	struct str listed, hidden; /* writes; those without their content */
	struct str uuids;

	struct str header_digests;
};

/* The other columns of `refusal`. */
struct refusal_labels {
	struct str account, upstream, task, run;
	struct stored_text request;
};

/* The refusals with a key in [from, to], newest first. An empty account matches any. */
struct refusal_query {
	int64_t from, to;
	struct str label; /* the task or run; empty: any */
	struct str account;
	int limit;
	bool is_of_run;
};

struct refusal_row {
	int64_t id, at_ms;
	bool is_cut;
	struct str listed, hidden;
	struct operation_id confirmed_by;
	struct refusal_labels labels;
};

static inline int64_t refusal_listed_op(const struct refusal_row *row, size_t index)
{
	return (int64_t)bytes_to_u64((const uint8_t *)row->listed.at + index * sizeof(int64_t));
}

/* What ties a write to a refusal and to identical writes. Those that have failed are left out. */
struct write_links {
	int64_t op;
	int64_t refusal;
	struct operation_id repeat_of, repeated_by;
	enum operation_state repeated_state;
};

/* `in` is the prefix of the tables. */
#define REFUSAL_LIST(in, request, filter)                                                          \
	"SELECT f.id, f.at_ms, f.is_cut, f.listed, f.hidden, f.account, f.upstream, f.task, "      \
	"f.run,"                                                                                   \
	" coalesce(o.op, 0), coalesce(o.random, 0), " request " FROM " in "refusal f"              \
	" LEFT JOIN " in "operation o ON o.op = f.confirmed_by WHERE f.id BETWEEN $1 AND $2"       \
	" AND " filter " AND $4 IN ('', f.account) ORDER BY f.id DESC LIMIT $5"
#define REFUSAL_QUERY_FIELDS(F) F(query->from), F(query->to), F(query->label), F(query->account)
#define REFUSAL_ROW_FIELDS(F)                                                                      \
	F(id), F(at_ms), F(is_cut), F(listed), F(hidden), F(labels.account), F(labels.upstream),   \
		F(labels.task), F(labels.run)
/* `writes` has the column `op`. */
#define LINKS_SELECT(in, writes)                                                                   \
	"SELECT coalesce((SELECT max(id) FROM " in                                                 \
	"refusal WHERE confirmed_by = w.op AND confirmed_by <> 0), 0),"                            \
	" coalesce(a.op, 0), coalesce(a.random, 0), coalesce(b.op, 0), coalesce(b.random, 0),"     \
	" coalesce(a.state, 0) FROM " writes " LEFT JOIN " in                                      \
	"operation a ON a.state BETWEEN 3 AND 5 AND a.op <> w.op AND a.op ="                       \
	" (SELECT max(repeats) FROM " in "task_entry WHERE op = w.op AND flags & 1 = 1)"           \
	" LEFT JOIN " in "operation b ON b.op = (SELECT min(op) FROM " in "task_entry e"           \
	" WHERE repeats = w.op AND repeats <> 0 AND op <> w.op AND (SELECT state FROM " in         \
	"operation"                                                                                \
	" WHERE op = e.op) BETWEEN 3 AND 5)"

/* Both engines have the columns in this order. `F` takes a field's name. */
#define ENTRY_FIELDS(F)                                                                            \
	F(list), F(position), F(op), F(attempt), F(action), F(target), F(flags), F(known_until),   \
		F(repeats), F(key), F(content), F(shape), F(call_entry), F(previous),              \
		F(previous_target)
#define ENTRY_WRITE_FIELDS(F) F(state), F(rule_flags), F(updated_ms), F(upstream), F(header_digests)
#define ENTRY_SELECT                                                                               \
	"SELECT e.*, o.op, o.random, o.state, coalesce(r.flags, 0), o.updated_ms,"                 \
	" CASE WHEN e.flags & 192 <> 0 THEN o.upstream ELSE '' END,"                               \
	" CASE WHEN e.flags & 192 <> 0 THEN o.header_digests ELSE '' END "
#define REFUSAL_NUMBERS(F)                                                                         \
	F(id), F(op), F(scope), F(target), F(attempt), F(key), F(loose_key), F(pinned_uuids),      \
		F(token), F(call), F(at_ms), F(left_ms), F(until), F(is_cut), F(confirmed_by)
#define REFUSAL_BYTES(F) F(listed), F(hidden), F(uuids), F(header_digests)
#define REFUSAL_SELECT                                                                             \
	"SELECT id, op, scope, target, attempt, key, loose_key, pinned_uuids, token, call, at_ms," \
	" left_ms, until, is_cut, confirmed_by, listed, hidden, uuids, header_digests "
/* SQLite numbers such parameters in the order in which they first appear. */
#define REFUSAL_FILTER                                                                             \
	" WHERE scope = $1 AND target = $2 ORDER BY (key = $3 OR (loose_key = $4 AND $4 <> 0))"    \
	" DESC, attempt = $5 DESC, (token = $6 AND $6 <> 0 AND at_ms <= $7) DESC, id DESC LIMIT "  \
	"$8"
#define REFUSAL_FILTER_FIELDS(F)                                                                   \
	F(like->scope), F(like->target), F(like->key), F(like->loose_key), F(like->attempt),       \
		F(like->token), F(like->at_ms)

#endif
