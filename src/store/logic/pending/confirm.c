/* Stores which attempts have passed, and what their callers were told (see confirm.h). */
#include "store/logic/pending/confirm.h"

#include "store/logic/pending/reported.h"

#include <sys/param.h>

static struct store_confirm *confirm_of(const struct store_command *claim)
{
	struct store_declared *declared = claim->claim.declared;

	return declared && declared->confirm.applies ? &declared->confirm : NULL;
}

/* An empty `upstream` stands for all. */
static struct alias pass_of(const struct store_command *claim, struct str upstream,
			    struct passed_attempt *record)
{
	return alias_passed_attempt(claim->operation.account, claim->attempt.task,
				    confirm_of(claim)->attempt, upstream, record);
}

size_t confirm_names(const struct store_command *claim, struct hash out[2])
{
	size_t count = 0;

	if (confirm_of(claim))
		out[count++] = alias_unreported_writes(&claim->operation, &claim->attempt,
						       &(struct unreported_writes){})
				       .name;
	if (count && claim->attempt.task.len)
		out[count++] = pass_of(claim, STR(""), &(struct passed_attempt){}).name;
	return count;
}

/* Reading */

static int read_pass(struct ledger *ledger, const struct store_command *claim,
		     struct store_confirm *confirm)
{
	struct passed_attempt pass;
	int r = alias_read(ledger, pass_of(claim, STR(""), &pass));

	confirm->has_passed_elsewhere = r == 0 && pass.is_partial;
	if (confirm->has_passed_elsewhere)
		r = alias_read(ledger, pass_of(claim, claim->operation.upstream, &pass));
	confirm->is_new_attempt = !pass.op;
	return r;
}

static bool is_unreported(const struct store_operation *write)
{
	return write_may_happen(record_write_state(write, 0)) && !write->is_reported &&
	       !write->was_repeat_refused && !write->is_followed;
}

static int read_unreported(struct ledger *ledger, const struct store_command *claim,
			   struct store_confirm *confirm)
{
	struct unreported_writes list;
	struct unreported_write link;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r = alias_read(ledger,
			   alias_unreported_writes(&claim->operation, &claim->attempt, &list));

	confirm->unreported_count = 0;
	confirm->is_list_spent = list.first != 0;
	link.next = list.first;
	for (int i = 0; r >= 0 && link.next && i < CONFIRM_LISTED_MAX; i++) {
		struct store_operation *write;
		bool is_other;

		r = alias_read(ledger, alias_unreported_write(link.next, &link));
		if (r != 0 || !link.op || link.listed & LISTED_FOR_OWNER)
			continue;
		r = ledger_read(ledger, link.op, &mem, &write);
		if (r != 0 || !is_unreported(write))
			continue;
		confirm->is_list_spent = false;
		is_other = header_digests_differ(write->header_digests, &claim->caller.headers,
						 HEADERS_FOR_LIST, NULL);
		/* The caller's identical retry has been judged against its own write. */
		if (is_other ? !confirm->spans_callers || link.listed
			     : operation_id_equal(&write->id, &claim->claim.declared->follows))
			continue;
		confirm->is_others[confirm->unreported_count] = is_other;
		confirm->was_listed[confirm->unreported_count] = link.listed;
		confirm->unreported[confirm->unreported_count++] = write->id;
	}
	return MIN(r, 0);
}

int confirm_read(struct ledger *ledger, struct store_command *claim)
{
	struct store_confirm *confirm = confirm_of(claim);
	int r = confirm && claim->attempt.task.len && !confirm->is_in_call
			? read_pass(ledger, claim, confirm)
			: 0;

	if (!confirm || r != 0)
		return r;
	r = read_unreported(ledger, claim, confirm);
	if (r == 0 && (confirm->is_new_attempt || confirm->unreported_count))
		r = alias_read(ledger, alias_refused_request(&confirm->key, &claim->attempt,
							     &confirm->refused));
	return r;
}

bool confirm_stops_claim(const struct store_command *claim)
{
	const struct store_confirm *confirm = confirm_of(claim);

	if (!confirm || confirm->has_passed || claim->claim.is_held ||
	    (claim->claim.must_not_send && !claim->approval.needed && !claim->claim.rules.has_lock))
		return false;
	return confirm->is_new_attempt || confirm->unreported_count;
}

/* Writing */

int confirm_note_pass(struct ledger *ledger, const struct store_command *claim)
{
	const struct store_confirm *confirm = confirm_of(claim);
	struct passed_attempt pass = {id_op(&claim->record->id), confirm && confirm->is_partial};
	int r = 0;

	if (confirm && confirm->is_list_spent)
		r = alias_write(ledger,
				alias_unreported_writes(&claim->operation, &claim->attempt,
							&(struct unreported_writes){pass.op}));
	if (r != 0 || !confirm || !confirm->is_new_attempt)
		return r;
	if (!confirm->has_passed_elsewhere)
		r = alias_write(ledger, pass_of(claim, STR(""), &pass));
	if (r == 0 && (confirm->has_passed_elsewhere || pass.is_partial))
		r = alias_write(ledger, pass_of(claim, claim->operation.upstream, &pass));
	return r;
}

static int link_write(struct ledger *ledger, const struct store_operation *write,
		      const struct store_attempt *first)
{
	struct unreported_writes list;
	struct unreported_write link;
	struct alias head = alias_unreported_writes(write, first, &list);
	int64_t op = id_op(&write->id);
	int r = alias_read(ledger, alias_unreported_write(op, &link));

	if (r != 0 || link.op)
		return r;
	r = alias_read(ledger, head);
	link = (struct unreported_write){op, .next = list.first};
	list = (struct unreported_writes){op, op};
	if (r == 0)
		r = alias_write(ledger, alias_unreported_write(op, &link));
	return r == 0 ? alias_write(ledger, head) : r;
}

int confirm_add_unreported(struct ledger *ledger, int64_t op)
{
	struct store_attempt first = {.task = STR(""), .run = STR("")};
	struct store_operation *write;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r;

	r = ledger_read(ledger, op, &mem, &write);
	if (r == 0)
		r = ledger->rows->attempt_task(ledger, op, &first.task);
	if (r == 0 && !first.task.len)
		r = ledger->rows->attempt_run(ledger, op, &first.run);
	if (r == 0 && (first.task.len || first.run.len))
		r = link_write(ledger, write, &first);
	return MIN(r, 0);
}

int confirm_follow(struct ledger *ledger, const struct store_operation *record,
		   const struct ledger_rule *rule, const struct store_answer *answer)
{
	if (record->state != STATE_UNKNOWN || !(rule->flags & RULE_PER_CONTENT) ||
	    record_is_unconfirmed(record) || record_has_tool_error(record, answer))
		return 0;
	return confirm_add_unreported(ledger, id_op(&record->id));
}

static int note_told(struct ledger *ledger, const struct told_write *told, struct arena *mem)
{
	int64_t op = id_op(&told->id);
	struct store_operation *write = NULL;
	struct unreported_write link;
	struct store_find find = {.report = REPORTS_SUCCESS};
	int r = ledger_read(ledger, op, mem, &write);

	if (r == 0 && told->has_result && !write->is_reported)
		r = reported_note(ledger, write, &find, NULL);
	find.report = write && write->state == STATE_UNKNOWN ? REPORTS_UNKNOWN : REPORTS_REPEAT;
	if (r == 0 && told->has_warning && write->is_per_content)
		r = reported_note(ledger, write, &find, NULL);
	if (r == 0 && told->is_listed)
		r = alias_read(ledger, alias_unreported_write(op, &link));
	if (r != 0 || !told->is_listed)
		return MIN(r, 0);
	link.op = op;
	link.listed |= told->is_others ? LISTED_FOR_OTHERS : LISTED_FOR_OWNER;
	return alias_write(ledger, alias_unreported_write(op, &link));
}

int confirm_note_refusal(struct ledger *ledger, const struct store_command *command)
{
	struct refused_request refused = command->refusal.refused;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r = 0;

	if (refused.op)
		r = alias_write(ledger, alias_refused_request(&command->refusal.key,
							      &command->attempt, &refused));
	for (size_t i = 0; r == 0 && i < command->refusal.count; i++)
		r = note_told(ledger, &command->refusal.writes[i], &mem);
	return r;
}
