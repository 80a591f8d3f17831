/* Merging an operation's history (explanation.h). */
#include "cli/op/explanation.h"

#include "cli/view/op_view.h"
#include "gate/view/handling.h"
#include "store/history.h"

static const char *const handlings[] = {"forwarded", "not_executed", "replayed", "blocked"};
enum { HANDLINGS = sizeof(handlings) / sizeof(handlings[0]) };

/* What is known about one attempt number. */
struct sources {
	const struct json_value *stored;
	const struct json_value *began, *ended; /* its first and last audit entry */
};

struct merge {
	struct json_writer *json;
	struct arena *mem;
	const struct json_value *entries;
	int64_t requests, unlisted, counts[HANDLINGS];
};

static void put(struct merge *merge, struct str name, const struct json_value *value)
{
	if (!value)
		return;
	json_name_str(merge->json, name);
	json_tree(merge->json, value, merge->mem);
}

/* `names` is a list like "agent at=time": copy `agent`, and copy `time` as `at`. */
static void copy(struct merge *merge, const struct json_value *from, const char *names)
{
	struct str rest = str_from(names), source, name;

	while (from && str_split(&rest, ' ', &source) && str_split(&source, '=', &name))
		put(merge, name, json_member(from, source.len ? source : name));
}

static void copy_all(struct merge *merge, const struct json_value *from)
{
	for (size_t i = 0; from->type == JSON_OBJECT && i < from->object.count; i++)
		if (!str_equal(from->object.members[i].name, STR("attempts")) &&
		    !str_equal(from->object.members[i].name, STR("forwarded")))
			put(merge, from->object.members[i].name, from->object.members[i].value);
}

static const struct json_value *newest_with(const struct merge *merge, const char *name)
{
	for (size_t i = op_count(merge->entries); i-- > 0;)
		if (op_member(merge->entries->array.items[i], name))
			return merge->entries->array.items[i];
	return NULL;
}

bool explanation_is_logged(const struct json_value *stored, const struct json_value *entries)
{
	const struct merge merge = {.entries = entries};
	const struct json_value *kept = op_member(stored, "attempts"),
				*last = newest_with(&merge, "to");
	int64_t wanted = op_member_number(stored, "attempt_count");
	bool has_request = false;

	for (size_t i = op_count(kept); i-- > 0 && !op_is(kept->array.items[i], "by", "caller") &&
					!json_member_str(kept->array.items[i], "credential").len;)
		wanted--; /* inconclusive probes have no entry; decisions have a credential */
	for (size_t i = 0; i < op_count(entries); i++)
		has_request |= op_member_number(entries->array.items[i], "attempt") >= wanted;
	return has_request &&
	       str_equal(json_member_str(last, "to"), json_member_str(stored, "state")) &&
	       op_member_number(last, "epoch") >= op_member_number(stored, "epoch") &&
	       op_member_number(newest_with(&merge, "needed"), "given") >=
		       op_member_number(op_member(stored, "approval"), "given");
}

static void write_logged_approval(struct merge *merge, const struct json_value *newest)
{
	json_put_object(merge->json, "approval");
	copy(merge, newest, "needed given");
	json_put_array(merge->json, "answers");
	for (size_t i = 0; i < op_count(merge->entries); i++) {
		const struct json_value *entry = merge->entries->array.items[i];

		if (!op_is(entry, "type", "approval") || !op_member(entry, "role"))
			continue;
		json_open_object(merge->json);
		copy(merge, entry, "by agent=answerer role why=reason at=time");
		put(merge, STR("verdict"), json_at(entry, STR("/events/0")));
		json_close_object(merge->json);
	}
	json_close_array(merge->json);
	json_close_object(merge->json);
}

static void write_logged_operation(struct merge *merge)
{
	const struct json_value *last = newest_with(merge, "to");

	if (op_count(merge->entries))
		copy(merge, merge->entries->array.items[0],
		     "id=operation created=time account token fingerprint action method path "
		     "retry_of task run");
	copy(merge, last, "state=to updated=time epoch reference resource reason");
	copy(merge, newest_with(merge, "executed_twice"), "executed_twice credential_differs");
	if (op_member(last, "status")) {
		json_put_object(merge->json, "response");
		copy(merge, last, "status length digest");
		json_close_object(merge->json);
	}
	if (newest_with(merge, "needed"))
		write_logged_approval(merge, newest_with(merge, "needed"));
}

/* Returns its handling. Without an entry for its end, an attempt was interrupted by a crash. */
static struct str write_logged_attempt(struct merge *merge, const struct sources *sources,
				       bool is_first)
{
	struct store_attempt attempt = {
		.outcome = OUTCOME_UNKNOWN,
		.sends = op_is(sources->began, "to", "running") &&
			 (op_is(sources->began, "type", "claim") ||
			  op_is(sources->began, "type", "send")),
		.by = op_is(sources->began, "by", "caller") ? ACTOR_CALLER : ACTOR_OPERATOR,
		.note = json_member_str(sources->began, "note"),
	};
	const char *field =
		op_member(sources->ended, "outcome") || attempt.sends ? "outcome" : "to";
	struct str handling;

	for (int i = OUTCOME_CREATED; i < OUTCOME_COUNT; i++)
		if (op_is(sources->ended, field, outcome_name((enum outcome)i)))
			attempt.outcome = (enum outcome)i;
	handling = str_from(attempt_handling(&attempt, is_first));
	copy(merge, sources->began,
	     "at=time by agent credential task step request_id=request trace_id run client note");
	json_pair(merge->json, "outcome", str_from(outcome_name(attempt.outcome)));
	json_put_text(merge->json, "handling", handling);
	if (!is_first && attempt_is_held(&attempt))
		json_put_boolean(merge->json, "held", true);
	return handling;
}

static void write_attempt(struct merge *merge, const struct sources *sources, bool is_first)
{
	struct str handling = json_member_str(sources->stored, "handling");

	if (!sources->stored && !sources->began) {
		merge->unlisted++;
		return;
	}
	json_open_object(merge->json);
	if (sources->stored)
		copy_all(merge, sources->stored);
	else
		handling = write_logged_attempt(merge, sources, is_first);
	copy(merge, sources->began, "token=request_token");
	copy(merge, sources->ended, "upstream_status=status");
	json_close_object(merge->json);
	merge->requests +=
		op_is(sources->stored ? sources->stored : sources->began, "by", "caller");
	for (size_t i = 0; i < HANDLINGS; i++)
		merge->counts[i] += str_equal(handling, str_from(handlings[i]));
}

static void write_attempts(struct merge *merge, const struct json_value *stored)
{
	const struct json_value *kept = op_member(stored, "attempts");
	size_t count = (uint32_t)op_member_number(stored, "attempt_count");
	struct sources *all;

	for (size_t i = 0; !stored && i < op_count(merge->entries); i++) {
		size_t n = (uint32_t)op_member_number(merge->entries->array.items[i], "attempt");

		count = n > count ? n : count;
	}
	all = arena_zalloc(merge->mem, (count + 1) * sizeof(*all));
	if (!all || op_count(kept) > count) {
		merge->json->out->is_spoiled = true;
		return;
	}
	for (size_t i = 0; i < op_count(kept); i++) /* the first and the newest */
		all[i ? count - op_count(kept) + i + 1 : 1].stored = kept->array.items[i];
	for (size_t i = 0; i < op_count(merge->entries); i++) {
		const struct json_value *entry = merge->entries->array.items[i];
		size_t n = (uint32_t)op_member_number(entry, "attempt");

		if (n > count)
			continue;
		all[n].began = all[n].began ? all[n].began : entry;
		all[n].ended = entry;
	}
	for (size_t n = 1; n <= count; n++)
		write_attempt(merge, &all[n], n == 1);
}

void explanation_write(const struct json_value *stored, const struct json_value *entries,
		       struct arena *mem, struct json_writer *json)
{
	struct merge merge = {.json = json, .mem = mem, .entries = entries};

	json_open_object(json);
	if (stored)
		copy_all(&merge, stored);
	else
		write_logged_operation(&merge);
	json_put_boolean(json, "purged", !stored);
	json_put_array(json, "attempts");
	write_attempts(&merge, stored);
	json_close_array(json);
	json_put_integer(json, "requests", merge.requests);
	json_put_integer(json, "unlisted", merge.unlisted);
	for (size_t i = 0; i < HANDLINGS; i++)
		json_put_integer(json, handlings[i], merge.counts[i]);
	json_close_object(json);
}
