/*
 * The gate's own keys: making, listing, revoking, forgetting.
 *
 * A change is in force when the store has committed it: then the table that every thread asks is
 * changed, and only then is it answered. A key's text is told once, in the answer to its making,
 * and kept nowhere.
 *
 * A key that is revoked stays, so that the histories which name its id can be read, until somebody
 * says that it may be forgotten: the gate keeps a bounded number of them. Where the store
 * does not know whether it could keep a revocation, the key is revoked in this process all the
 * same.
 */
#include "admin/api/api.h"

#include "auth/callers.h"
#include "core/query.h"
#include "gate/caller/keys.h"

#include "auth/key.h"
#include "base/err.h"
#include "config/settings/values.h"
#include "core/command/timestamp.h"
#include "gate/caller/account.h"
#include "gate/project/task_headers.h"
#include "json/json.h"

#include <sodium.h>

enum {
	KEY_WHY_MAX = 500,
	KEY_SCRATCH = 64 * 1024, /* of one key, while it is listed */
};

/* A change under way. */
struct change {
	struct key_record record;
	char id[KEY_ID_TEXT + 1], text[KEY_TEXT + 1];
	struct buf value; /* the record as it is kept */
};

/*
 * What somebody who makes a key wants of it, read from the body of a request. Pure.
 *
 * Whoever is limited to one account makes keys of that account alone; what is left out is taken in
 * its narrowest sense: no agent, no other account, never for ever by mistake (an expiry that cannot
 * be read is refused).
 */

static const char no_memory[] = "The request is too long.";

static bool is_name(struct str text)
{
	return text.len <= KEY_NAME_MAX && (text.len == 0 || value_is_plain(text));
}

static const char *check_names(const struct key_record *record)
{
	if (!is_name(record->account))
		return "\"account\" must be a string of at most 200 bytes without control "
		       "characters.";
	if (!account_is_a_callers(record->account))
		return "Account names that start with inbox/ are reserved for inbound webhooks.";
	if (!is_name(record->agent))
		return "\"agent\" must be a string of at most 200 bytes without control "
		       "characters.";
	if (!is_name(record->label))
		return "\"label\" must be a string of at most 200 bytes without control "
		       "characters.";
	return NULL;
}

static const char *read_role(const struct json_value *body, struct key_record *record)
{
	const struct json_value *all = json_member(body, STR("all_accounts"));
	struct str role = json_member_str(body, "role");

	record->role = ROLE_AGENT;
	if (role.len && !role_from(role, &record->role))
		return "\"role\" must be agent, approver, operator or auditor.";
	if (all && all->type != JSON_TRUE && all->type != JSON_FALSE)
		return "\"all_accounts\" must be true or false.";
	record->has_all_accounts = all && all->type == JSON_TRUE;
	if (record->has_all_accounts && record->role == ROLE_AGENT)
		return "\"all_accounts\" is not allowed for the agent role.";
	if (!record->account.len && !record->has_all_accounts)
		return "\"account\" is required.";
	return NULL;
}

static const char *read_actions(const struct json_value *body, struct arena *mem,
				struct key_record *record)
{
	static const char wrong[] = "\"actions\" must be a list of at most 32 action names of at "
				    "most 128 bytes each. A trailing * matches by prefix.";
	const struct json_value *list = json_member(body, STR("actions"));

	if (!list)
		return NULL;
	if (list->type != JSON_ARRAY || list->array.count > CALLER_PATTERNS_MAX)
		return wrong;
	if (record->role != ROLE_AGENT && list->array.count)
		return "\"actions\" is allowed only for the agent role.";
	record->actions = arena_zalloc(mem, (list->array.count + 1) * sizeof(*record->actions));
	if (!record->actions)
		return no_memory;
	for (size_t i = 0; i < list->array.count; i++) {
		const struct json_value *item = list->array.items[i];

		if (item->type != JSON_STRING || item->string.len > KEY_ACTION_MAX ||
		    !caller_pattern_is_good(item->string) || !value_is_plain(item->string))
			return wrong;
		record->actions[record->action_count++] = item->string;
	}
	return NULL;
}

static const char *read_task(const struct json_value *body, struct arena *mem,
			     struct key_record *record)
{
	const char *fault;

	if (!json_member(body, STR("task")))
		return NULL;
	if (record->role != ROLE_AGENT)
		return "\"task\" is allowed only for the agent role.";
	fault = task_id_fault(record->task);
	if (!fault)
		return NULL;
	fault = arena_printf(mem, "\"task\" %s. Give the job's ID, such as job-49.", fault).at;
	return fault ? fault : no_memory;
}

static const char *read_expiry(const struct json_value *body, int64_t now_ms, struct arena *mem,
			       struct key_record *record)
{
	struct str in = json_member_str(body, "expires_in"),
		   at = json_member_str(body, "expires_at");
	int64_t ms;

	if (in.len && at.len)
		return "Give either \"expires_in\" (a string such as \"30d\") or \"expires_at\" "
		       "(such as \"2030-01-31T00:00:00Z\"), not both.";
	if (in.len) {
		if (!value_duration(in, &ms) || ms <= 0)
			return "\"expires_in\" must be a duration such as \"12h\", \"30d\" or "
			       "\"forever\".";
		record->expires_ms = ms >= SETTINGS_FOREVER_MS ? 0 : time_add(now_ms, ms);
	}
	if (at.len) {
		if (timestamp_read(at, mem, &at) != 0)
			return "\"expires_at\" must be a time such as \"2030-01-31T00:00:00Z\".";
		record->expires_ms =
			timestamp_ms(arena_printf(mem, "%.19sZ", at.at)); /* in whole seconds */
		if (record->expires_ms <= now_ms)
			return "\"expires_at\" is in the past.";
	}
	return NULL;
}

/*
 * Read {"account", "agent", "role", "label", "actions", "all_accounts", "expires_in", "expires_at"}
 * for a key that `maker` makes at `now_ms`. NULL, or a sentence that says what is wrong; texts are
 * borrowed from `body`, or live in `mem`. *out_is_beyond: it is wrong because the maker's own
 * credential does not reach so far.
 */
static const char *key_wish_read(const struct json_value *body, const struct caller *maker,
				 int64_t now_ms, struct arena *mem, struct key_record *out_record,
				 bool *out_is_beyond)
{
	struct key_record record = {
		.account = json_member_str(body, "account"),
		.agent = json_member_str(body, "agent"),
		.label = json_member_str(body, "label"),
		.task = json_member_str(body, "task"),
		.created_ms = now_ms,
		.created_by = maker->credential,
		.revoked_by = STR(""),
		.revoked_why = STR(""),
	};
	const char *wrong = check_names(&record);

	if (!record.account.len && !maker->has_all_accounts)
		record.account = maker->account;
	if (!wrong)
		wrong = read_role(body, &record);
	if (!wrong)
		wrong = read_actions(body, mem, &record);
	if (!wrong)
		wrong = read_task(body, mem, &record);
	if (!wrong)
		wrong = read_expiry(body, now_ms, mem, &record);
	/* A maker of one account makes keys of that account; said or not. */
	*out_is_beyond = !wrong && !maker->has_all_accounts &&
			 (record.has_all_accounts || !caller_may_see(maker, record.account));
	if (*out_is_beyond)
		return "Your credential is limited to one account and cannot create keys for "
		       "others.";
	if (!wrong)
		*out_record = record;
	return wrong;
}

/* -- telling ----------------------------------------------------------------------- */

static bool is_in_force(const struct key_record *record, int64_t now_ms)
{
	return !record->revoked_ms && (!record->expires_ms || now_ms < record->expires_ms);
}

static const char *standing(const struct key_record *record, int64_t now_ms)
{
	if (is_in_force(record, now_ms))
		return "active";
	return record->revoked_ms ? "revoked" : "expired";
}

static void tell_key(struct json_writer *json, const struct key_record *record, int64_t used_ms,
		     int64_t now_ms)
{
	json_put_text(json, "id", record->id);
	json_put_text(json, "state", str_from(standing(record, now_ms)));
	json_put_text(json, "account", record->account);
	json_put_text(json, "agent", record->agent);
	json_put_text(json, "role", str_from(role_name(record->role)));
	json_put_text(json, "task", record->task);
	json_put_text(json, "label", record->label);
	json_put_boolean(json, "all_accounts", record->has_all_accounts);
	json_put_array(json, "actions");
	for (size_t i = 0; i < record->action_count; i++)
		json_string(json, record->actions[i]);
	json_close_array(json);
	api_put_time(json, "created_at", record->created_ms);
	json_put_text(json, "created_by", record->created_by);
	api_put_time(json, "expires_at", record->expires_ms);
	api_put_time(json, "last_used_at", used_ms);
	api_put_time(json, "revoked_at", record->revoked_ms);
	json_put_text(json, "revoked_by", record->revoked_by);
	json_put_text(json, "revoked_why", record->revoked_why);
}

static int64_t now_of(const struct api_call *call)
{
	return env_wall_ms(call->admin->gate->env);
}

static void answer_key(struct api_call *call, int status, const struct key_record *record,
		       int64_t used_ms, struct str text)
{
	struct json_writer *json = &call->json;

	json_open_object(json);
	if (text.len)
		json_put_text(json, "key", text);
	tell_key(json, record, used_ms, now_of(call));
	json_close_object(json);
	api_json_end(call, status);
}

/* May the caller know of it? A key of all accounts is for those who see all. */
static bool is_seen(const struct api_call *call, const struct key_record *record)
{
	return call->caller.has_all_accounts ||
	       (!record->has_all_accounts && caller_may_see(&call->caller, record->account));
}

/* -- listing ----------------------------------------------------------------------- */

/* False: no memory. */
static bool list_key(struct api_call *call, struct json_writer *json, struct str id)
{
	struct key_record record;
	[[gnu::cleanup(arena_fini)]] struct arena scratch = {.ceiling = KEY_SCRATCH};
	int64_t used_ms;
	int r;

	r = callers_record(call->admin->gate->callers, id, &scratch, &record, &used_ms);
	if (r == 0 && is_seen(call, &record)) {
		json_open_object(json);
		tell_key(json, &record, used_ms, now_of(call));
		json_close_object(json);
	}
	return r >= 0;
}

void api_list_keys(struct api_call *call)
{
	struct callers_use *uses = NULL;
	struct json_writer *json = &call->json;
	size_t count = 0;
	uint64_t cursor = 0;
	struct str given;
	char next[16];
	bool is_whole;

	if (query_find(call->exchange->request.parts.query, STR("cursor"), &given) &&
	    !str_to_u64(given, UINT32_MAX, &cursor)) {
		api_problem(call, PROBLEM_QUERY_MALFORMED,
			    "cursor must be the `next` value of an earlier page.");
		return;
	}
	is_whole = callers_page(call->admin->gate->callers, api_scope(call), &cursor,
				&call->exchange->mem, &uses, &count) == 0;
	json_open_object(json);
	json_put_array(json, "keys");
	for (size_t i = 0; is_whole && i < count; i++)
		is_whole = list_key(call, json, uses[i].id);
	json_close_array(json);
	if (cursor)
		json_pair(
			json, "next",
			str_of(next, (size_t)snprintf(next, sizeof(next), "%u", (unsigned)cursor)));
	if (is_whole)
		api_end_object(call);
	else
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

/* -- changing ---------------------------------------------------------------------- */

static void log_change(const struct api_call *call, const char *event,
		       const struct key_record *record)
{
	struct log_line line;

	log_begin(&line, call->admin->gate->log, LOG_INFO, event);
	log_str(&line, "key", record->id);
	log_str(&line, "by", call->caller.credential);
	log_end(&line);
}

static struct store_administration entry_of(const struct api_call *call, const char *event,
					    struct str why)
{
	const struct change *change = call->state;

	return (struct store_administration){
		.event = event,
		.subject = change->record.id,
		.account = change->record.account,
		.agent = change->record.agent,
		.task = change->record.task,
		.role = change->record.role,
		.by = call->caller.credential,
		.why = why,
	};
}

static void keep(struct api_call *call, const char *event, bool is_new, store_done done)
{
	struct change *change = call->state;

	buf_init(&change->value, KEY_RECORD_MAX);
	key_record_write(&change->record, &change->value);
	if (change->value.is_spoiled) {
		buf_fini(&change->value);
		api_problem(call, PROBLEM_BODY_TOO_LARGE, NULL);
		return;
	}
	call->command = (struct store_command){
		.kind = STORE_KEEP,
		.keep.document = {.kind = DOCUMENT_KEY,
				  .name = change->record.id,
				  .value = buf_str(&change->value)},
		.keep.must_be_new = is_new,
		.keep.administration = entry_of(
			call, event, is_new ? change->record.label : change->record.revoked_why),
	};
	api_ask(call, done);
}

static void created(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct change *change = call->state;

	buf_fini(&change->value);
	if (command->result != 0) {
		api_problem(call, PROBLEM_STORE_UNAVAILABLE, NULL);
	} else if (keys_take(call->admin->gate, &change->record) != 0) {
		api_problem(call, PROBLEM_OVERLOADED, NULL);
	} else {
		log_change(call, "key-created", &change->record);
		answer_key(call, 201, &change->record, 0, str_from(change->text));
	}
	sodium_memzero(change->text, sizeof(change->text));
}

void api_create_key(struct api_call *call)
{
	struct change *change = api_state_new(call, sizeof(*change));
	bool is_beyond;
	const char *wrong;

	if (!change)
		return;
	wrong = key_wish_read(call->body, &call->caller, now_of(call), &call->exchange->mem,
			      &change->record, &is_beyond);
	if (wrong) {
		api_problem(call, is_beyond ? PROBLEM_FORBIDDEN : PROBLEM_BODY_MALFORMED, wrong);
		return;
	}
	if (!callers_has_room(call->admin->gate->callers, &change->record)) {
		api_problem(call, PROBLEM_OVERLOADED,
			    change->record.task.len
				    ? "This account's limit of API keys for one task is reached. "
				      "Revoke those of finished tasks, or create them with a "
				      "shorter --expires."
				    : "The API key limit is reached for this account. Delete "
				      "revoked or expired keys with counterfoil key rm.");
		return;
	}
	key_make(call->admin->gate->env, change->text, change->id);
	change->record.id = str_from(change->id);
	key_digest(str_from(change->text), &change->record.digest);
	keep(call, "key_created", true, created);
}

static void revoked(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct change *change = call->state;

	buf_fini(&change->value);
	if (command->result == 0 || command->result == FAIL_UNCERTAIN)
		keys_take(call->admin->gate, &change->record);
	if (command->result != 0) {
		api_problem(call, PROBLEM_STORE_UNAVAILABLE, NULL);
		return;
	}
	log_change(call, "key-revoked", &change->record);
	answer_key(call, 200, &change->record, 0, STR(""));
}

/* The key of the path, into the change. False: there is none to be seen, and it is answered. */
static bool find_key(struct api_call *call, struct change *change, int64_t *out_used_ms)
{
	int r = callers_record(call->admin->gate->callers, call->parameters[0],
			       &call->exchange->mem, &change->record, out_used_ms);

	if (r == 0 && is_seen(call, &change->record))
		return true;
	if (r < 0)
		api_problem(call, PROBLEM_OVERLOADED, NULL);
	else
		api_problem(call, PROBLEM_NOT_FOUND, "There is no such key.");
	return false;
}

void api_revoke_key(struct api_call *call)
{
	struct change *change = api_state_new(call, sizeof(*change));
	struct str why = api_text(call, "why");
	int64_t used_ms;

	if (!change)
		return;
	if (why.len > KEY_WHY_MAX) {
		api_problem(call, PROBLEM_BODY_MALFORMED,
			    "\"why\" must be a string of at most 500 bytes.");
		return;
	}
	if (!find_key(call, change, &used_ms))
		return;
	if (change->record.revoked_ms) {
		answer_key(call, 200, &change->record, used_ms, STR(""));
	} else {
		change->record.revoked_ms = now_of(call);
		change->record.revoked_by = call->caller.credential;
		change->record.revoked_why = why;
		keep(call, "key_revoked", false, revoked);
	}
}

static void forgotten(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct change *change = call->state;

	if (api_failed(call, "There is no such key."))
		return;
	callers_drop(call->admin->gate->callers, change->record.id);
	log_change(call, "key-removed", &change->record);
	answer_key(call, 200, &change->record, 0, STR(""));
}

void api_remove_key(struct api_call *call)
{
	struct change *change = api_state_new(call, sizeof(*change));
	int64_t used_ms;

	if (!change || !find_key(call, change, &used_ms))
		return;
	if (is_in_force(&change->record, now_of(call))) {
		api_problem(call, PROBLEM_FORBIDDEN,
			    "This API key is still valid; revoke it first.");
		return;
	}
	call->command = (struct store_command){
		.kind = STORE_DROP,
		.keep.document = {.kind = DOCUMENT_KEY, .name = change->record.id},
		.keep.administration = entry_of(call, "key_removed", (struct str){}),
	};
	api_ask(call, forgotten);
}
