/* Reads what the rule needs to know about a request's earlier writes (see facts.h). */
#include "store/logic/confirm/facts.h"

#include "base/err.h"
#include "store/logic/keys/gap.h"

#include <stdlib.h>
#include <sys/param.h>

enum { FIRST_PAGE = 2, PAGE = 1024, ENTRIES_MAX = 100000, KEY_TIME_SHIFT = 16 };
enum { MINUTE_MS = 60 * 1000, RECENT_MS = 10 * MINUTE_MS };
enum { HOUR_MS = 60 * MINUTE_MS, SESSIONS_MS = 24 * HOUR_MS };

struct reader {
	struct ledger *ledger;
	const struct store_command *claim;
	struct claim_facts *out;

	/* The scope's list is read from its newest entry back. */
	int64_t from, reached;
	size_t read;
	bool has_known_until, has_all;

	/* The earlier request of its call that is most like it, unless that must be decided again.
	 */
	enum likeness { UNLIKE, REENTERED, SAME_CONTENT, SAME_KEY } likeness;
	struct task_entry paired;
};

static int read_lists(struct reader *reader);
static int read_identical(struct reader *reader);
static void add_of_call(struct reader *reader);
static int read_earlier_pages(struct reader *reader);
static void merge(struct claim_facts *facts);
static int read_told(struct reader *reader);
static int read_previous(struct reader *reader);
static int read_refusals(struct reader *reader);

int claim_facts_read(struct ledger *ledger, const struct store_command *claim, int64_t from,
		     struct claim_facts *out)
{
	struct reader reader = {ledger, claim, out, from, .reached = INT64_MAX};
	int r;

	out->rule = (struct confirm_facts){&claim->claim.place, &claim->claim.declared->confirm,
					   ledger->now_ms};
	buf_init(&out->writes, (size_t)4 * ENTRIES_MAX * sizeof(struct earlier_write));
	arena_init(&out->mem, INT32_MAX); /* each refusal was bounded when it was stored */
	r = read_identical(&reader);
	if (r == 0)
		r = read_lists(&reader);
	add_of_call(&reader);
	if (r == 0)
		r = read_earlier_pages(&reader);
	if (r != 0 || out->writes.is_spoiled)
		return r != 0 ? r : FAIL_MEMORY;
	merge(out);
	if (!out->rule.count)
		return 0;
	r = read_told(&reader);
	if (r == 0)
		r = read_previous(&reader);
	return r == 0 ? read_refusals(&reader) : r;
}

void claim_facts_fini(struct claim_facts *facts)
{
	buf_fini(&facts->writes);
	arena_fini(&facts->mem);
}

/* Names */

int64_t task_digest(struct str first, struct str second)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, first.at, first.len);
	hasher_add(&hasher, "", 1);
	hasher_add(&hasher, second.at, second.len);
	return hasher_end_number(&hasher);
}

int64_t list_name(enum list_kind kind, const struct task_place *place)
{
	struct hasher hasher = hasher_of(STR("task list"));
	bool is_shared = kind == LIST_DOUBTS && place->spans_sessions;

	hasher_add_number(&hasher, kind);
	hasher_add_number(&hasher, (uint64_t)place->scope);
	hasher_add_number(&hasher, is_shared ? 0 : (uint64_t)place->attempt);
	hasher_add_number(&hasher, is_shared || kind == LIST_CALL ? (uint64_t)place->target : 0);
	hasher_add_number(&hasher, kind == LIST_CALL ? (uint64_t)place->call : 0);
	return hasher_end_number(&hasher);
}

int64_t refusal_target(const struct store_command *claim)
{
	return claim->claim.declared->confirm.ignores_path ? claim->claim.place.action
							   : claim->claim.place.target;
}

/* Entries */

static enum write_state state_of(const struct task_entry *entry)
{
	const struct store_operation write = {.state = entry->state,
					      .is_dispatched = entry->rule_flags & RULE_DISPATCHED,
					      .is_suspended = entry->rule_flags & RULE_SUSPENDED};

	return record_write_state(&write, 0);
}

static void add(struct reader *reader, const struct task_entry *entry, struct earlier_write write)
{
	write.entry = *entry;
	write.state = state_of(entry);
	reader->out->newest = MAX(reader->out->newest, entry->position);
	buf_append(&reader->out->writes, &write, sizeof(write));
}

static void copy_entry(void *out, const struct task_entry *entry)
{
	*(struct task_entry *)out = *entry;
}

int task_entry_read(struct ledger *ledger, struct entry_query query, struct task_entry *out)
{
	*out = (struct task_entry){};
	query.to = query.to ? query.to : INT64_MAX;
	query.limit = 1;
	query.visit = copy_entry;
	return ledger->rows->entries_get(ledger, &query, 1, out);
}

/* The identical write */

static bool is_recent(const struct reader *reader, const struct declared_hit *hit)
{
	const struct store_operation *write = hit->record;
	int64_t now_ms = reader->claim->claim.doubts_clock ? gap_trusted_ms(reader->ledger, write)
							   : reader->ledger->now_ms;

	if (hit->write == WRITE_UNKNOWN)
		return reservation_is_past_hold(hit->reservation) && !write->is_followed &&
		       now_ms - write->updated_ms < hit->stored.hold_ms + HOUR_MS;
	return hit->stored.until_ms == write->created_ms && /* it has no `for` */
	       (write->is_reported || hit->stored.is_listed) &&
	       now_ms - (write->job.accepted_ms ? write->job.accepted_ms : write->updated_ms) <
		       RECENT_MS;
}

static void add_identical(struct reader *reader, const struct task_entry *entry, bool is_recent)
{
	struct confirm_facts *facts = &reader->out->rule;
	const struct earlier_write write = {*entry, state_of(entry), .is_identical = true,
					    .is_recent = is_recent};

	if (!confirm_counts(&write))
		return;
	add(reader, entry, write);
	if (confirm_is_repeated(facts, &write) && facts->request->lists_later)
		facts->since = entry->position;
}

/*
 * If the key's newest write was not made, the one that it repeated still exists. Only the attempt
 * that confirmed that repeat need not do so again.
 */
static int read_identical(struct reader *reader)
{
	const struct store_declared *declared = reader->claim->claim.declared;
	const struct task_place *place = &reader->claim->claim.place;
	const struct declared_hit *hit = NULL;
	struct task_entry entry;
	int r;

	for (size_t i = 0; i < declared->count; i++) {
		const struct declared_hit *it = &declared->lookups[i].hit;

		if (it->record && id_op(&it->record->id) == declared->confirm.identical)
			hit = it;
	}
	if (!hit)
		return 0;
	r = task_entry_read(reader->ledger, (struct entry_query){.op = declared->confirm.identical},
			    &entry);
	if (r != 0)
		return r;
	if (entry.list != place->scope) /* it is from an earlier release, or from elsewhere */
		entry = (struct task_entry){.position = declared->confirm.identical,
					    .op = declared->confirm.identical,
					    .flags = entry.flags,
					    .id = hit->record->id,
					    .state = hit->record->state,
					    .rule_flags = hit->stored.rule_flags,
					    .updated_ms = hit->record->updated_ms};
	add_identical(reader, &entry, is_recent(reader, hit));
	reader->out->repeated = entry.repeats;
	if (!entry.repeats || write_is_done(hit->write) || entry.attempt == place->attempt ||
	    !declared->confirm.is_ageless)
		return 0;
	r = task_entry_read(reader->ledger, (struct entry_query){.op = entry.repeats}, &entry);
	if (r == 0 && entry.op)
		add_identical(reader, &entry, false);
	return r;
}

/* The lists */

/* The oldest position that matters, as far as is known. */
static int64_t oldest_wanted(const struct reader *reader)
{
	const struct confirm_facts *facts = &reader->out->rule;
	int64_t oldest = facts->request->checks_others ? facts->known_until + 1 : INT64_MAX;

	return MAX(reader->from, facts->since ? MIN(oldest, facts->since) : oldest);
}

static void visit_write(void *context, const struct task_entry *entry)
{
	struct reader *reader = context;
	struct confirm_facts *facts = &reader->out->rule;
	bool is_own = entry->attempt == facts->place->attempt;

	reader->out->newest = MAX(reader->out->newest, entry->position);
	reader->reached = entry->position;
	reader->read++;
	if (is_own && entry->known_until && !reader->has_known_until) {
		facts->known_until = entry->known_until;
		reader->has_known_until = true;
	}
	/* Its own retry of another attempt's write replaces that entry. */
	if (entry->position >= oldest_wanted(reader) &&
	    (!is_own || entry->position != entry->op || facts->since))
		add(reader, entry, (struct earlier_write){});
}

static void visit_doubt(void *context, const struct task_entry *entry)
{
	struct reader *reader = context;
	const struct store_command *claim = reader->claim;
	bool was_hidden = entry->flags & ENTRY_HIDDEN;
	bool is_lost = entry->flags & ENTRY_LOST && !(entry->flags & ENTRY_HAS_RESPONSE);

	if (!is_lost && !was_hidden)
		return;
	/* The worker would only find again that it is another caller's. */
	if ((was_hidden || !claim->claim.place.has_task) &&
	    (!upstreams_share_name(entry->upstream, claim->operation.upstream) ||
	     header_digests_differ(entry->header_digests, &claim->caller.headers, HEADERS_FOR_LIST,
				   NULL)))
		return;
	if (is_lost && entry->target != claim->claim.place.target) {
		if (entry->previous_target == claim->claim.place.target)
			add(reader, entry,
			    (struct earlier_write){.is_lost = true, .previous = entry->previous});
		return;
	}
	add(reader, entry, (struct earlier_write){.is_lost = is_lost, .was_hidden = was_hidden});
}

/* If that gateway has crashed, its client has no result, although its lease has not ended yet. */
static void visit_silent(void *context, const struct task_entry *entry)
{
	struct reader *reader = context;

	if (entry->flags & ENTRY_WATCHED && entry->target == reader->claim->claim.place.target)
		add(reader, entry, (struct earlier_write){.is_silent = true});
}

/* The oldest result that this entry of the call has not had yet is visited last. */
static void visit_call(void *context, const struct task_entry *entry)
{
	struct reader *reader = context;
	const struct task_place *place = &reader->claim->claim.place;
	enum write_state state = state_of(entry);
	enum likeness likeness = UNLIKE;

	if (place->call_entry && entry->call_entry == place->call_entry)
		return;
	if (entry->key == place->key)
		likeness = SAME_KEY;
	else if (entry->content == place->content)
		likeness = SAME_CONTENT;
	else if (place->call_entry || entry->shape == place->shape)
		likeness = REENTERED;
	if (!likeness || likeness < reader->likeness)
		return;
	if (likeness > reader->likeness)
		reader->paired = (struct task_entry){};
	reader->likeness = likeness;
	reader->out->rule.reenters_call = true;
	if (entry->flags & ENTRY_REFUSAL ? likeness > REENTERED
					 : write_may_happen(state) && state != WRITE_UNKNOWN)
		reader->paired = *entry;
}

size_t claim_first_queries(const struct store_command *claim, int64_t now_ms,
			   struct entry_query out[ENTRY_QUERIES_MAX])
{
	const struct task_place *place = &claim->claim.place;
	const struct store_confirm *request = &claim->claim.declared->confirm;
	int64_t from_ms = place->spans_sessions ? now_ms / MINUTE_MS * MINUTE_MS - SESSIONS_MS : 0;
	size_t count = 0;

	if (request->checks_others)
		out[count++] = SCOPE_QUERY(place->scope, 0, INT64_MAX, FIRST_PAGE, visit_write);
	if (request->checks_own)
		out[count++] = (struct entry_query){list_name(LIST_DOUBTS, place),
						    MAX(from_ms, 0) << KEY_TIME_SHIFT, INT64_MAX,
						    ENTRIES_MAX, visit_doubt};
	if (request->checks_own)
		out[count++] = (struct entry_query){place->scope, .visit = visit_silent,
						    .silent_ms = request->received_ms};
	if (place->call)
		out[count++] = (struct entry_query){list_name(LIST_CALL, place), 0, INT64_MAX, PAGE,
						    visit_call};
	return count;
}

static int read_lists(struct reader *reader)
{
	const struct store_confirm *request = reader->out->rule.request;
	struct entry_query queries[ENTRY_QUERIES_MAX];
	size_t count = claim_first_queries(reader->claim, reader->ledger->now_ms, queries);
	int r = 0;

	if (count)
		r = reader->ledger->rows->entries_get(reader->ledger, queries, count, reader);
	reader->has_all = request->checks_others && reader->read < FIRST_PAGE;
	return r;
}

/* A refusal is given again with the writes that it listed, and those made since. */
static void add_of_call(struct reader *reader)
{
	const struct task_entry *entry = &reader->paired;
	struct confirm_facts *facts = &reader->out->rule;

	if (!entry->op)
		return;
	if (entry->flags & ENTRY_REFUSAL) {
		facts->since = facts->since ? MIN(facts->since, entry->op) : entry->op;
		reader->reached = INT64_MAX;
		reader->has_all = false;
	} else if (reader->likeness > REENTERED) {
		reader->out->replayed = entry->op;
	}
	add(reader,
	    &(struct task_entry){.position = entry->op,
				 .op = entry->op,
				 .id = entry->id,
				 .state = entry->state,
				 .rule_flags = entry->rule_flags},
	    (struct earlier_write){.is_of_call = true});
}

static int read_earlier_pages(struct reader *reader)
{
	const struct confirm_facts *facts = &reader->out->rule;
	/* Without a task, the scope has the writes of unrelated jobs too. */
	size_t max = facts->place->has_task ? ENTRIES_MAX : CONFIRM_LISTED_MAX;
	int r = 0;

	for (int limit = CONFIRM_LISTED_MAX; r == 0 && !reader->has_all && reader->read < max &&
					     reader->reached > oldest_wanted(reader);
	     limit = PAGE) {
		const struct entry_query page =
			SCOPE_QUERY(facts->place->scope, oldest_wanted(reader), reader->reached,
				    limit, visit_write);
		size_t before = reader->read;

		r = reader->ledger->rows->entries_get(reader->ledger, &page, 1, reader);
		reader->has_all = reader->read - before < (size_t)limit;
	}
	return r;
}

/* Newest write first. Of one write's entries, that of its last claim comes first. */
static int compare_writes(const void *a, const void *b)
{
	const struct task_entry *left = a, *right = b;

	if (left->op != right->op)
		return left->op < right->op ? 1 : -1;
	if (left->position != right->position)
		return left->position < right->position ? 1 : -1;
	return (int)(right->flags & ENTRY_WRITE) - (int)(left->flags & ENTRY_WRITE);
}

static void merge(struct claim_facts *facts)
{
	struct earlier_write *all = (struct earlier_write *)facts->writes.at, *last = NULL;
	size_t count = facts->writes.len / sizeof(*all);

	facts->rule.count = 0;
	if (count)
		qsort(all, count, sizeof(*all), compare_writes);
	for (size_t i = 0; i < count; i++) {
		if (!last || last->entry.op != all[i].entry.op) {
			last = &all[facts->rule.count++];
			*last = all[i];
		}
		last->is_lost |= all[i].is_lost;
		last->previous = MAX(last->previous, all[i].previous);
		last->is_silent |= all[i].is_silent;
		last->was_hidden |= all[i].was_hidden;
		last->is_identical |= all[i].is_identical;
		last->is_recent |= all[i].is_recent;
		last->is_of_call |= all[i].is_of_call;
	}
	facts->rule.writes = all;
}

static int compare_op(const void *op, const void *write)
{
	int64_t left = *(const int64_t *)op, right = ((const struct task_entry *)write)->op;

	return (left < right) - (left > right);
}

static struct earlier_write *find_write(const struct confirm_facts *facts, int64_t op)
{
	return bsearch(&op, facts->writes, facts->count, sizeof(*facts->writes), compare_op);
}

static void visit_told(void *context, const struct task_entry *entry)
{
	struct earlier_write *write = find_write(&((struct reader *)context)->out->rule, entry->op);

	/* The attempt has retried the write, but another may have claimed it since. */
	if (!write || (entry->known_until && write->entry.position > entry->known_until))
		return;
	write->is_told = entry->flags & ENTRY_TOLD;
	write->may_repeat = entry->flags & ENTRY_MAY_REPEAT;
}

static int read_told(struct reader *reader)
{
	const struct confirm_facts *facts = &reader->out->rule;
	const struct confirm_list *reviewed = facts->request->reviewed;
	const struct entry_query query = {list_name(LIST_TOLD, facts->place),
					  facts->writes[facts->count - 1].entry.op,
					  facts->writes[0].entry.op, ENTRIES_MAX, visit_told};

	for (size_t i = 0; reviewed && i < reviewed->count; i++) {
		struct earlier_write *write = find_write(facts, id_op(&reviewed->writes[i].id));

		if (write && write->entry.position <= reviewed->until) /* or it was sent again */
			write->review = reviewed->writes[i].review;
	}
	return reader->ledger->rows->entries_get(reader->ledger, &query, 1, reader);
}

/* A model must learn that the first of its tool's two writes was made. */
static int read_previous(struct reader *reader)
{
	struct claim_facts *out = reader->out;
	struct task_entry entry;
	int64_t op = 0;
	int r;

	for (size_t i = 0; i < out->rule.count; i++) {
		const struct earlier_write *it = &out->rule.writes[i];

		op = it->previous && !it->is_told && confirm_counts(it) ? it->previous : op;
	}
	if (!op)
		return 0;
	r = task_entry_read(reader->ledger, (struct entry_query){.op = op}, &entry);
	if (r != 0 || !entry.op)
		return r;
	out->rule.since = out->rule.since ? MIN(out->rule.since, entry.position) : entry.position;
	out->writes.len = out->rule.count * sizeof(struct earlier_write);
	add(reader, &entry, (struct earlier_write){});
	if (out->writes.is_spoiled)
		return FAIL_MEMORY;
	merge(out);
	return read_told(reader);
}

static int read_refusals(struct reader *reader)
{
	struct confirm_facts *facts = &reader->out->rule;
	const struct task_refusal like = {.scope = facts->place->scope,
					  .target = refusal_target(reader->claim),
					  .attempt = facts->place->attempt,
					  .key = facts->place->key,
					  .loose_key = facts->request->loose_key,
					  .token = facts->request->token,
					  .at_ms = facts->request->received_ms - TOKEN_MS};
	struct task_refusal *found = arena_alloc(&reader->out->mem, REFUSALS_MAX * sizeof(*found));
	int r = found ? reader->ledger->rows->refusals_get(reader->ledger, &like, &reader->out->mem,
							   found)
		      : FAIL_MEMORY;

	facts->refusals = found;
	facts->refusal_count = (size_t)MAX(r, 0);
	return MIN(r, 0);
}
