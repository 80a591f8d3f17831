/*
 * An operation as JSON: one shape for its caller, the operator and the command line.
 */
#ifndef GATE_OPERATION_JSON_H
#define GATE_OPERATION_JSON_H

#include "config/settings.h"
#include "store/store.h"
#include "json/json.h"

struct masked_path;

/* Who reads an operation or its approval request. */
enum viewer {
	VIEWER_AUDITOR, /* gets null for the request's body and fields */
	VIEWER_CALLER,
	VIEWER_APPROVER, /* or an operator */
};

/* Only a role that can approve a request sees its body and fields. */
static inline enum viewer viewer_of(const struct caller *caller)
{
	return role_may(caller->role, POWER_DECIDE) ? VIEWER_APPROVER : VIEWER_AUDITOR;
}

/*
 * The object, without attempts and response. A caller's lacks the account, and has `retry`.
 * `settings` are the operation's, and `now_ms` is the Unix time.
 */
void operation_listed_json(struct json_writer *json, const struct store_operation *operation,
			   const struct settings *settings, int64_t now_ms, enum viewer viewer);

/*
 * The object with all that an answered find by id knows: attempts, rules, who retried it, and the
 * downstream key where the operation's action has one under `settings`.
 */
void operation_found_json(struct json_writer *json, const struct store_command *find,
			  const struct settings *settings, int64_t now_ms, enum viewer viewer);

/* Members of an open object: "operations": […], "next": cursor or null, of a caller's list. */
void operation_list_json(struct json_writer *json, const struct store_command *list,
			 const struct settings *settings, int64_t now_ms);

/* A member with that ID; an item of an array if `name` is NULL. */
void operation_id_json(struct json_writer *json, const char *name, const struct operation_id *id);

struct gate;

/* Control thread: the same for an operator, with the `host` of each operation's upstream. */
void operation_list_with_hosts_json(struct json_writer *json, const struct store_command *list,
				    const struct gate *gate, enum viewer viewer);

/*
 * The member "next" of a page: where the one after it begins (NULL: there is none, null), behind
 * `prefix`, of LIST_PREFIX_MAX bytes at most: for query_cursor().
 */
enum { LIST_PREFIX_MAX = 16 };
void list_next_json(struct json_writer *json, const struct operation_id *next, const char *prefix);

/* Members of an open object: what a budget holds, what is used of it and what is left, minor units.
 */
/* What an operator risks by leaving a found operation without a reference; or NULL. */
const char *operation_reference_warning(const struct store_command *find,
					const struct settings *settings);

#endif
