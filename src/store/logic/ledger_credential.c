/* Lets a retry with another credential find its own operation and renew the stored credential. */
#include "store/logic/ledger.h"

#include "base/arena.h"
#include "base/err.h"
#include "store/logic/task_access.h"

/* Only version 2 gives one to a caller whose own account is no digest of a credential. */
int64_t ledger_last_legacy_op(const struct ledger *ledger, const struct store_command *command)
{
	struct str account = command->kind == STORE_LIST ? command->page.filter_account
							 : command->operation.account;
	struct hash unused;

	if (!command->caller.legacy_account.len)
		return 0;
	return former_account_read(command->caller.legacy_account, &unused) &&
			       !former_account_read(account, &unused)
		       ? INT64_MAX
		       : ledger->legacy_op;
}

int ledger_find_legacy(struct ledger *ledger, const struct store_command *command, struct str token,
		       int64_t *out_op)
{
	int r;

	if (!ledger_last_legacy_op(ledger, command))
		return STORE_ABSENT;
	r = ledger->rows->find_token(ledger, command->caller.legacy_account, token, out_op);
	return r == 0 && *out_op > ledger_last_legacy_op(ledger, command) ? STORE_ABSENT : r;
}

int ledger_read_own(struct ledger *ledger, const struct store_command *command,
		    const struct operation_id *id, struct store_operation **out_record)
{
	int r = ledger_read_id(ledger, id, command->operation.account, command->mem, out_record);

	if (r == STORE_ABSENT && command->caller.legacy_account.len &&
	    id_op(id) <= ledger_last_legacy_op(ledger, command))
		r = ledger_read_id(ledger, id, command->caller.legacy_account, command->mem,
				   out_record);
	if (r != 0)
		return r;
	r = task_access_is_denied(ledger, command, *out_record);
	if (r != 0)
		*out_record = NULL;
	return r > 0 ? STORE_ABSENT : r;
}

/* The upstream refused the old credential: forget that, and send the request now. */
static int retry_now(struct ledger *ledger, struct store_command *command,
		     struct store_operation *record)
{
	record->answer = (struct store_answer){0};
	command->makes_due = record->due_ms && record->due_ms != INT64_MAX;
	if (command->makes_due)
		record->due_ms = ledger->now_ms;
	return ledger_update(ledger, record);
}

static bool next_line(struct str *lines, struct str *out_line)
{
	return lines->len && str_split(lines, '\n', out_line);
}

static bool has_name_of(struct str lines, struct str wanted)
{
	struct str name = str_cut(wanted, str_find(wanted, ':') + 1), line;

	while (next_line(&lines, &line)) {
		if (str_starts_with_nocase(line, name))
			return true;
	}
	return false;
}

static size_t write_line(struct str line, char *out)
{
	memcpy(out, line.at, line.len);
	out[line.len] = '\n';
	return line.len + 1;
}

int ledger_merge_credentials(struct str stored, struct str fresh, bool may_add, struct arena *mem,
			     struct str *out_headers)
{
	char *merged = arena_alloc(mem, stored.len + fresh.len + 2);
	struct str rest = stored, line;
	bool has_changed = false;
	size_t len = 0;

	if (!merged)
		return FAIL_MEMORY;
	while (next_line(&rest, &line)) {
		if (!has_name_of(fresh, line))
			len += write_line(line, merged + len);
	}
	while (next_line(&fresh, &line)) {
		if (!may_add && !has_name_of(stored, line))
			continue;
		has_changed |= !str_has_part(stored, '\n', line);
		len += write_line(line, merged + len);
	}
	if (has_changed)
		*out_headers = str_of(merged, len);
	return has_changed;
}

int ledger_renew_credentials(struct ledger *ledger, struct store_command *command,
			     struct store_operation *record, bool *out_changes)
{
	int64_t op = id_op(&record->id);
	struct store_request request;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {};
	int r;

	if (!command->caller.credentials.len || !operation_is_open(record->state))
		return 0;
	r = task_access_is_denied(ledger, command, record);
	if (r != 0)
		return r < 0 ? r : 0;
	arena_init(&mem, INT32_MAX); /* the stored body was bounded when it was claimed */
	r = ledger_read_request(ledger, op, &mem, &request);
	if (r == 0 && request.method.len)
		r = ledger_merge_credentials(request.headers, command->caller.credentials,
					     command->kind == STORE_CLAIM, &mem, &request.headers);
	if (r > 0 && out_changes) {
		*out_changes = true;
	} else if (r > 0) {
		r = ledger_put_request(ledger, op, &request);
		if (r == 0 && record->state == STATE_QUEUED &&
		    (record->answer.status == 401 || record->answer.status == 403))
			r = retry_now(ledger, command, record);
	}
	return r < 0 ? r : 0;
}
