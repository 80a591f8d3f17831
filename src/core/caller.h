/*
 * Who calls, and what that lets them do. Pure.
 *
 * A caller is what the gate has made sure of: an account (the tenant), an agent inside it, the
 * credential that was shown, a role. A role is a set of powers; a credential may narrow the actions
 * it can be used for, and says whether it reaches beyond its own account. What is not said is not
 * allowed.
 */
#ifndef CORE_CALLER_H
#define CORE_CALLER_H

#include "base/hash.h"
#include "base/str.h"

#include <stddef.h>

/* The numbers are stored; they never change. */
enum caller_role {
	ROLE_AGENT = 1,	   /* calls actions, and looks at its own account's operations */
	ROLE_APPROVER = 2, /* looks, and answers approvals */
	ROLE_OPERATOR =
		3, /* all that a person may do: approvals, unknown ones, locks, keys, secrets */
	ROLE_AUDITOR = 4, /* sees operations and the audit log, but no body or field */
	ROLE_COUNT = 5,
};

enum caller_power {
	POWER_CALL,	  /* make writes, through the data listener */
	POWER_LOOK,	  /* operations, approvals, locks, budgets */
	POWER_DECIDE,	  /* approve and deny */
	POWER_OPERATE,	  /* cancel, resolve, release */
	POWER_ADMINISTER, /* keys and secrets */
	POWER_AUDIT,	  /* read the audit log */
	POWER_COUNT,
};

enum { CALLER_PATTERNS_MAX = 32 };

/* What is known of a credential that the gateway cannot verify (accounts.from: credential). */
struct caller_evidence {
	bool is_anonymous; /* there is no credential at all */
	bool is_implicit;  /* there is neither Authorization nor an explicitly named carrier */
	bool is_password;  /* the principal is a password, which two users may share */
	bool is_in_query;  /* `query` is the request's query without the credential */
	struct str query;
	struct hash principal;	   /* whom the credential claims to name */
	uint64_t signer;	   /* in a run, a digest of the key that signed it; or 0 */
	uint64_t tenant;	   /* digest of the tenant headers, less renewable secrets */
	struct str legacy_account; /* the account by Authorization alone, if that is another one */
};

struct caller {
	struct str account;    /* the scope of its tokens; never empty for who has POWER_CALL */
	struct str agent;      /* who, inside the account; or empty */
	struct str credential; /* id of what was shown: two requests with one id are one caller's;
				  never the secret itself. Empty: none has an id */
	struct str task;       /* the only one that its API key may name or read; or empty */
	enum caller_role role;
	bool has_all_accounts; /* it may look at, and decide about, every account */
	struct str *actions;   /* patterns of the actions it may call: "tickets.*"; */
	size_t action_count;   /* 0: all, and what no action is */
	int64_t expires_ms;    /* Unix time from which on it is nobody's; 0: not by its own word */
	bool has_proxy_jwt;    /* its JWT is the proxy's password, so Authorization is unverified */

	struct caller_evidence evidence;
	int64_t tenant; /* of a write: digest of its tenant-selecting headers */
	struct str
		credential_lines; /* headers that renew a stored request's credential; or empty */
};

/* May somebody in that role? */
bool role_may(enum caller_role role, enum caller_power power);

const char *role_name(enum caller_role role);
bool role_from(struct str name, enum caller_role *out_role);

/* May it call the action of that name (empty: what is no action's)? */
bool caller_may_call(const struct caller *caller, struct str action);

/* Is what belongs to `account` its to see? */
bool caller_may_see(const struct caller *caller, struct str account);

/* May it name this task in a request? An empty `task` names none. */
bool caller_may_name(const struct caller *caller, struct str task);

/* The task under which a request is stored, if it names `task`. */
struct str caller_task(const struct caller *caller, struct str task);

/*
 * Is `pattern` one: a name of an action, in which `*` at its end stands for any rest that is not
 * empty, or `*` alone for all?
 */
bool caller_pattern_is_good(struct str pattern);

#endif
