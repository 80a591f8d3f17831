/* Applies the rule of `unique.confirm` to a claim, and stores what follows (see confirm.h). */
#include "store/logic/confirm/confirm.h"

#include "base/err.h"

#include <endian.h>
#include <sys/param.h>

static int list_writes(const struct claim_facts *facts, struct arena *mem,
		       struct confirm_list **out_list);
static int add_refusal(struct ledger *ledger, struct store_command *claim);
static int mark_absent(struct ledger *ledger, const struct confirm_facts *facts);

static struct store_confirm *confirm_of(const struct store_command *claim)
{
	struct store_declared *declared = claim->claim.declared;

	return declared && declared->confirm.applies ? &declared->confirm : NULL;
}

/* Without a task, only the requests of one attempt depend on each other. */
bool confirm_lock(const struct store_command *claim, int64_t *unused, struct alias *out_alias)
{
	const struct task_place *place = &claim->claim.place;

	if (!confirm_of(claim) ||
	    !(place->has_task || place->call || confirm_of(claim)->checks_own))
		return false;
	*out_alias = alias_task_lock(place->scope, place->has_task ? 0 : place->attempt, unused);
	return true;
}

static struct confirm_result result_of(const struct claim_facts *facts)
{
	const struct confirm_facts *rule = &facts->rule;
	const struct confirm_decision *decision = &facts->decision;
	struct confirm_result result = {decision->verdict,
					.refusal =
						decision->confirmed ? decision->confirmed->id : 0,
					.newest_refusal = 1,
					.is_warned = decision->confirmed,
					.is_sdk_retry = decision->is_sdk_retry,
					.repeats_other_attempt = decision->repeats_other_attempt};

	for (size_t i = 0; i < rule->count; i++) {
		const struct earlier_write *it = &rule->writes[i];

		result.is_warned |= it->is_identical && it->may_repeat;
		result.repeats_unknown |=
			it->is_identical && it->state == WRITE_UNKNOWN && confirm_counts(it);
	}
	for (size_t i = 0; i < rule->refusal_count; i++) {
		const struct task_refusal *it = &rule->refusals[i];

		if (it->id > result.newest_refusal && it->attempt == rule->place->attempt)
			result.previous = it->confirmed_by ? STR("") : it->header_digests;
		result.newest_refusal = MAX(result.newest_refusal, it->id);
	}
	return result;
}

static int decide_from(struct ledger *ledger, const struct store_command *claim, int64_t from,
		       struct claim_facts *facts)
{
	int r = claim_facts_read(ledger, claim, from, facts);

	if (r == 0)
		facts->decision = confirm_decide(&facts->rule);
	return r;
}

/*
 * Further writes cannot undo a refusal, and what it stores comes from the review. So if a review's
 * list was cut, the writes before it are read again only if the rest do not refuse the request. A
 * write from before `from` may lack one of its entries, so it proves nothing.
 */
static int decide(struct ledger *ledger, const struct store_command *claim,
		  struct claim_facts *facts)
{
	const struct confirm_list *list = confirm_of(claim)->reviewed;
	int64_t from = list && list->unlisted_count ? id_op(&list->writes[list->count - 1].id) : 0;
	int r = decide_from(ledger, claim, from, facts);

	if (r != 0 || !from ||
	    (facts->decision.verdict == CONFIRM_REFUSE &&
	     facts->rule.writes[facts->rule.count - 1].entry.op >= from))
		return r;
	claim_facts_fini(facts);
	*facts = (struct claim_facts){};
	return decide_from(ledger, claim, 0, facts);
}

int confirm_check(struct ledger *ledger, struct store_command *claim, struct claim_facts *facts)
{
	struct store_confirm *confirm = confirm_of(claim);
	struct alias lock;
	int64_t unused;
	int r = 0;

	if (!confirm)
		return 0;
	if (claim->claim.is_held ||
	    (claim->claim.must_not_send && !claim->approval.needed && !claim->claim.rules.has_lock))
		return 0; /* it is not sent anyway */
	if (confirm_lock(claim, &unused, &lock))
		r = alias_read(ledger, lock);
	if (r == 0)
		r = decide(ledger, claim, facts);
	if (r != 0)
		return r;
	facts->is_decided = true;
	confirm->result = result_of(facts);
	confirm->result.previous = arena_str(claim->mem, confirm->result.previous);
	if (facts->decision.verdict == CONFIRM_SEND)
		return 0;
	r = mark_absent(ledger, &facts->rule);
	if (r == 0 && facts->decision.verdict == CONFIRM_REVIEW)
		r = list_writes(facts, claim->mem, &confirm->result.list);
	if (r == 0 && facts->decision.verdict == CONFIRM_REFUSE)
		r = add_refusal(ledger, claim);
	return r == 0 ? STORE_UNCONFIRMED : r;
}

/* The list */

enum { RANKS = 5 };

/* Lower ranks get room first. RANKS: it is not listed. */
static int rank_of(const struct claim_facts *facts, const struct earlier_write *write)
{
	if (!write->is_listed || (facts->replayed && write->entry.op != facts->replayed &&
				  !facts->rule.request->has_tried_replay))
		return RANKS;
	if (write->is_identical || write->is_of_call)
		return 0;
	if (write->stops && write->entry.action == facts->rule.place->action)
		return write->is_lost ? 1 : 2;
	return write->stops ? 3 : 4;
}

static void count_unlisted(struct confirm_list *list, int64_t action)
{
	size_t i = 0;

	while (i < list->unlisted_count && i < CONFIRM_ACTIONS_MAX - 1 &&
	       list->unlisted[i].action != action)
		i++;
	list->unlisted_count = MAX(list->unlisted_count, i + 1);
	list->unlisted[i].action = i < CONFIRM_ACTIONS_MAX - 1 ? action : 0;
	list->unlisted[i].count++;
}

static int list_writes(const struct claim_facts *facts, struct arena *mem,
		       struct confirm_list **out_list)
{
	const struct earlier_write *const end = facts->rule.writes + facts->rule.count;
	struct confirm_list *list = arena_zalloc(mem, sizeof(*list));
	size_t room[RANKS + 1] = {}, left = CONFIRM_LISTED_MAX;

	if (!list)
		return FAIL_MEMORY;
	for (const struct earlier_write *it = facts->rule.writes; it < end; it++)
		room[rank_of(facts, it)]++;
	for (int rank = 0; rank < RANKS; left -= room[rank++])
		room[rank] = MIN(room[rank], left);
	for (const struct earlier_write *it = facts->rule.writes; it < end; it++) {
		bool is_beneath_call = it->entry.flags & ENTRY_BENEATH_CALL && !it->stops;
		int rank = rank_of(facts, it);

		if (rank == RANKS)
			continue;
		list->has_other_attempt |= it->is_of_other_attempt;
		if (room[rank]) {
			room[rank]--;
			list->writes[list->count++] =
				(struct confirm_write){it->entry.id, it->stops, is_beneath_call,
						       it->was_hidden && !it->is_identical};
		} else if (!is_beneath_call) {
			count_unlisted(list, it->entry.action);
		}
	}
	list->until = facts->newest;
	list->replays = facts->replayed;
	*out_list = list;
	return 0;
}

/* Storing */

static int64_t new_key(struct ledger *ledger)
{
	struct operation_id id;

	ledger->rows->new_id(ledger, false, &id);
	return id_op(&id);
}

static int put_told(struct ledger *ledger, const struct task_place *place, int64_t op,
		    unsigned flags, int64_t known_until)
{
	return ledger->rows->entry_put(ledger, &(struct task_entry){list_name(LIST_TOLD, place), op,
								    op, .flags = flags,
								    .known_until = known_until});
}

static int put_doubt(struct ledger *ledger, const struct task_place *place, struct task_entry write,
		     unsigned flags)
{
	write.list = list_name(LIST_DOUBTS, place);
	write.flags = flags | (write.flags & ENTRY_ABSENT);
	return ledger->rows->entry_put(ledger, &write);
}

/* A refusal's entry is under its own key, and names the oldest write that it listed. */
static int put_call(struct ledger *ledger, const struct task_place *place, int64_t op,
		    int64_t refusal)
{
	if (!place->call)
		return 0;
	return ledger->rows->entry_put(
		ledger,
		&(struct task_entry){list_name(LIST_CALL, place), refusal ? refusal : op, op,
				     .flags = refusal ? ENTRY_REFUSAL : 0u, .key = place->key,
				     .content = place->content, .shape = place->shape,
				     .call_entry = place->call_entry});
}

static int mark_absent(struct ledger *ledger, const struct confirm_facts *facts)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < facts->count; i++) {
		if (facts->writes[i].review == REVIEW_ABSENT)
			r = ledger->rows->entries_mark(ledger, facts->writes[i].entry.op,
						       ENTRY_ABSENT);
	}
	return r;
}

static int add_refusal(struct ledger *ledger, struct store_command *claim)
{
	const struct task_place *place = &claim->claim.place;
	struct store_confirm *confirm = confirm_of(claim);
	const struct confirm_list *list = confirm->reviewed;
	uint64_t listed[CONFIRM_LISTED_MAX], hidden[CONFIRM_LISTED_MAX];
	size_t listed_count = 0, hidden_count = 0;
	struct task_refusal refusal = {.id = new_key(ledger),
				       .scope = place->scope,
				       .target = refusal_target(claim),
				       .attempt = place->attempt,
				       .key = place->key,
				       .loose_key = confirm->loose_key,
				       .pinned_uuids =
					       confirm_pinned_uuids(confirm->uuids, list->uuids),
				       .token = confirm->token,
				       .call = place->call,
				       .at_ms = ledger->now_ms,
				       .until = list->until,
				       .is_cut = list->unlisted_count,
				       .uuids = list->uuids,
				       .header_digests = claim->operation.header_digests};
	struct refusal_labels labels = {claim->operation.account, claim->operation.upstream,
					claim->attempt.task, claim->attempt.run};
	int64_t oldest = 0;
	int r;

	for (const struct confirm_write *it = list->writes; it < list->writes + list->count; it++) {
		if (it->review != REVIEW_SHOWN && it->review != REVIEW_HIDDEN)
			continue;
		oldest = id_op(&it->id);
		refusal.op = MAX(refusal.op, oldest);
		listed[listed_count++] = htobe64((uint64_t)oldest);
		if (it->review == REVIEW_HIDDEN)
			hidden[hidden_count++] = htobe64((uint64_t)oldest);
	}
	refusal.listed = str_of((const char *)listed, listed_count * sizeof(*listed));
	refusal.hidden = str_of((const char *)hidden, hidden_count * sizeof(*hidden));
	confirm->result.refusal = refusal.id;
	r = ledger_seal_text(ledger, (struct vault_place){"refusal", refusal.id, STR("")},
			     list->request, &labels.request);
	if (r == 0)
		r = ledger->rows->refusal_insert(ledger, &refusal, &labels);
	return r == 0 ? put_call(ledger, place, oldest, refusal.id) : r;
}

/* For a tool with two writes; see rule.c. Clients without a task or attempt may be unrelated. */
static bool may_repeat(const struct claim_facts *facts, const struct earlier_write *write)
{
	const struct task_place *place = facts->rule.place;

	if (!place->has_task && (write->entry.attempt != place->attempt ||
				 place->attempt == task_digest(STR(""), STR(""))))
		return false;
	return facts->decision.confirmed && facts->rule.since && write->state == WRITE_UNKNOWN &&
	       write->entry.position > facts->rule.since;
}

/* The attempt's entry covers most writes. These need one of their own. */
static int learn(struct ledger *ledger, const struct claim_facts *facts,
		 const struct earlier_write *write)
{
	const struct task_refusal *refusal = facts->decision.confirmed;
	unsigned flags = write->entry.rule_flags;
	/* An identical write stops a request even if the attempt was shown it before. */
	bool is_news = write->is_of_other_attempt || (write->stops && write->is_lost);

	if (refusal && numbers_have(refusal->hidden, write->entry.op))
		return is_news ? put_doubt(ledger, facts->rule.place, write->entry,
					   ENTRY_HIDDEN | (write->is_lost ? ENTRY_LOST : 0u))
			       : 0;
	if (!write->is_lost && !write->is_silent && !write->was_hidden &&
	    (flags & RULE_REPORTED || !(flags & RULE_PER_CONTENT)))
		return 0;
	return put_told(
		ledger, facts->rule.place, write->entry.op,
		ENTRY_TOLD | ENTRY_LISTED |
			(may_repeat(facts, write) || write->may_repeat ? ENTRY_MAY_REPEAT : 0u),
		0);
}

int confirm_add_write(struct ledger *ledger, const struct store_command *claim,
		      const struct claim_facts *facts)
{
	const struct task_place *place = &claim->claim.place;
	const struct store_confirm *confirm = confirm_of(claim);
	const struct task_refusal *refusal = facts->decision.confirmed;
	struct task_entry entry = {place->scope,
				   .op = id_op(&claim->record->id),
				   place->attempt,
				   place->action,
				   place->target,
				   ENTRY_WRITE,
				   .repeats = facts->repeated};
	bool knows_all = facts->is_decided && confirm->checks_others;
	int r;

	if (!place->scope)
		return 0;
	r = mark_absent(ledger, &facts->rule);
	for (size_t i = 0; r == 0 && i < facts->rule.count; i++) {
		const struct earlier_write *it = &facts->rule.writes[i];

		if (it->is_identical && confirm_counts(it))
			entry.repeats = it->entry.op;
		knows_all &= !it->stops || it->is_confirmed;
		if (it->is_listed && it->is_confirmed && confirm_counts(it))
			r = learn(ledger, facts, it);
	}
	/* Another gateway's clock may be ahead. */
	entry.position =
		MAX(claim->claim.did_pick_up ? new_key(ledger) : entry.op, facts->newest + 1);
	if (knows_all)
		entry.known_until = entry.position;
	else if (refusal && confirm->checks_others)
		entry.known_until = MAX(refusal->until, facts->rule.known_until);
	if (confirm)
		entry.flags |=
			(confirm->checks_own ? ENTRY_WATCHED : 0u) |
			(confirm->is_in_call ? ENTRY_BENEATH_CALL : 0u) |
			(confirm->checks_others && confirm->is_over_http ? ENTRY_OVER_HTTP : 0u) |
			(place->spans_sessions ? ENTRY_SPANS_SESSIONS : 0u);
	if (r == 0)
		r = ledger->rows->entry_put(ledger, &entry);
	if (r == 0 && entry.repeats)
		r = ledger->rows->term_insert(ledger, entry.op, STORE_TERM_REPEAT);
	if (r == 0 && confirm && claim->claim.did_pick_up)
		r = put_told(ledger, place, entry.op, ENTRY_TOLD, entry.position);
	if (r == 0 && refusal)
		r = ledger->rows->refusal_put(ledger, refusal->id, refusal->left_ms, entry.op);
	return r == 0 ? put_call(ledger, place, entry.op, 0) : r;
}

int confirm_was_listed(struct ledger *ledger, const struct store_command *claim,
		       const struct store_operation *write)
{
	int64_t op = id_op(&write->id);
	struct task_entry told;
	int r;

	if (!confirm_of(claim) || !write->is_per_content || !record_is_done(write) ||
	    write->is_reported)
		return 0;
	r = task_entry_read(ledger,
			    (struct entry_query){list_name(LIST_TOLD, &claim->claim.place), op, op},
			    &told);
	return r != 0 ? r : (told.flags & ENTRY_LISTED) != 0;
}

enum { PREVIOUS_MAX = 8 }; /* entries, among which other attempts may have theirs */

static void find_previous(void *context, const struct task_entry *entry)
{
	struct task_entry *lost = context;

	if (lost->previous || entry->attempt != lost->attempt || entry->op == lost->op)
		return;
	lost->previous = entry->op;
	lost->previous_target = entry->state == STATE_COMPLETED ? entry->target : 0;
}

/* The attempt that sent the write last knows it only if it was told, and does not forget. */
static int lose(struct ledger *ledger, int64_t op, bool forgets)
{
	struct task_entry write;
	int r = task_entry_read(ledger, (struct entry_query){.op = op}, &write);
	const struct task_place place = {write.list, write.attempt, .target = write.target,
					 .spans_sessions = write.flags & ENTRY_SPANS_SESSIONS};

	if (r != 0 || !(write.flags & ENTRY_WATCHED))
		return r;
	if (write.flags & ENTRY_OVER_HTTP)
		r = ledger->rows->entries_get(ledger,
					      &SCOPE_QUERY(write.list, 0, write.position - 1,
							   PREVIOUS_MAX, find_previous),
					      1, &write);
	if (r == 0)
		r = put_doubt(ledger, &place, write, ENTRY_LOST);
	return r == 0 && forgets ? put_told(ledger, &place, op, 0, 0) : r;
}

int confirm_doubt(struct ledger *ledger, int64_t op)
{
	return lose(ledger, op, false);
}

int confirm_follow(struct ledger *ledger, const struct store_operation *record,
		   const struct ledger_rule *rule, const struct store_answer *answer)
{
	if (record->state != STATE_UNKNOWN || !(rule->flags & RULE_PER_CONTENT))
		return 0;
	/* A tool's error undoes no news of its call. But any resumed write counts as told. */
	return lose(ledger, id_op(&record->id),
		    !record_has_tool_error(record, answer) || record->epoch > 1);
}

/* News that its own write is under way can be stored just after that has become unknown. */
static int tell(struct ledger *ledger, const struct task_place *place, int64_t op)
{
	struct task_entry write;
	int r = task_entry_read(ledger, (struct entry_query){.op = op}, &write);

	if (r != 0 || (write.state == STATE_UNKNOWN && write.attempt == place->attempt))
		return r;
	return put_told(ledger, place, op, ENTRY_TOLD, 0);
}

int confirm_note(struct ledger *ledger, const struct store_confirm_note *note)
{
	int r = note->refusal ? ledger->rows->refusal_put(ledger, note->refusal, note->left_ms, 0)
			      : 0;

	if (r == 0 && note->is_lost)
		r = lose(ledger, note->op, true);
	if (r == 0 && note->is_known)
		r = tell(ledger, &note->place, note->op);
	if (r == 0 && note->is_known)
		r = put_call(ledger, &note->place, note->op, 0);
	if (r == 0 && note->has_response)
		r = ledger->rows->entries_mark(ledger, note->op, ENTRY_HAS_RESPONSE);
	if (r == 0 && note->is_left_to_server)
		r = ledger->rows->entries_mark(ledger, note->op, ENTRY_LEFT_TO_SERVER);
	return r;
}
