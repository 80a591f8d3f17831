/* Reading what a new key is to be. */
#include "admin/access/key_wish.h"

#include "config/settings/values.h"
#include "core/command/timestamp.h"
#include "gate/caller/account.h"
#include "gate/project/task_headers.h"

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

const char *key_wish_read(const struct json_value *body, const struct caller *maker, int64_t now_ms,
			  struct arena *mem, struct key_record *out_record, bool *out_is_beyond)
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
