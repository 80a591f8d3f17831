/*
 * Checks that no other write can have made what a probe found for a write without an action.
 *
 * Such writes have no business key, so the store cannot link those that make the same search. They
 * are listed after the probe's response, when every write that can have made the hit is stored.
 * Each one on the same path must be ruled out: by its reference, its stored response, or, while it
 * is pending, its stored request. Otherwise the write stays unknown.
 */
#include "gate/background/reconciler_internal.h"

#include "core/probe/match.h"
#include "core/token.h"
#include "gate/background/late_probe.h"
#include "gate/probe/key_values.h"
#include "gate/upstream/default_reference.h"

enum {
	LISTED_IN_FULL = 10000, /* see list_page() */
	LISTED_MAX = 200000,
	READ_MAX = 5000,
};

struct other_writes {
	struct trial *trial;
	struct late_search own;
	struct str id;		/* of the hit; or empty */
	bool has_plain_id;	/* the hit's reference is the one that an undeclared write gets */
	bool has_seen_plain_id; /* on this path */
	bool is_past_own;	/* the rest of the list is older than the write */
	struct store_command list, find;
	struct arena list_mem, find_mem;
	size_t next, listed, read;
};

static void check_next(struct other_writes *others);

static bool differ(struct str a, struct str b, struct arena *mem)
{
	return a.len && b.len &&
	       !match_values(&(struct json_value){.type = JSON_STRING, .string = a},
			     &(struct json_value){.type = JSON_STRING, .string = b}, mem);
}

/* An idempotency key in `by` says nothing about the record. */
static bool has_other_search(struct other_writes *others)
{
	const struct policy *policy = &others->trial->policy;
	const struct rule_unique *unique = &policy->action->unique;
	bool is_command = policy->action->probe.command, has_part = false, has_other_part = false;
	const struct action *action;
	struct late_search search;

	if (late_probe_route(policy->settings, policy_upstream(policy), &others->find, &action))
		return false;
	if (action != policy->action)
		return true; /* another operation on a shared route */
	if (late_probe_read_search(policy, &others->find, &search) != 0)
		return false;
	for (size_t i = 0; i < unique->count; i++) {
		if (unique->by[i].is_idempotency_key)
			continue;
		has_part = true;
		has_other_part |= differ(search.parts[i], others->own.parts[i], &others->find_mem);
	}
	if (is_command)
		return has_other_part;
	return !str_equal_nocase(search.question, others->own.question) &&
	       (has_other_part || !has_part);
}

/* In JSON-RPC, the outer `id` only numbers the request. */
static struct str id_of(const struct action *action, const struct json_value *response,
			struct arena *mem)
{
	struct str pointer = action->response.reference;

	if (json_member(response, STR("jsonrpc")) && !(pointer.len && json_at(response, pointer)))
		response = json_member(response, STR("result"));
	return response ? ask_result_id(action, response, mem) : STR("");
}

static bool has_other_result(struct other_writes *others)
{
	const struct store_answer *answer = &others->find.operation.answer;
	const struct action *action = others->trial->policy.action;
	struct arena *mem = &others->find_mem;
	const struct json_value *response = ask_stored_response(answer->headers, answer->body, mem);
	struct str id = id_of(action, response, mem);

	if (id.len && others->id.len)
		return !str_equal(id, others->id);
	for (size_t i = 0; i < action->unique.count; i++) {
		const struct rule_part *part = &action->unique.by[i];

		if (part->pointer.len &&
		    differ(key_values_shown(part, response, mem), others->own.parts[i], mem))
			return true;
	}
	return false;
}

static void finish(struct other_writes *others, const char *why)
{
	arena_fini(&others->list_mem);
	others->trial->why = why;
	if (why)
		trial_end(others->trial);
	else
		trial_judge_hit(others->trial);
}

static void found(struct store_command *find)
{
	struct other_writes *others = find->owner;
	bool is_ruled_out =
		find->result == 0 &&
		(find->operation.state == STATE_UNKNOWN || find->operation.state == STATE_RUNNING
			 ? has_other_search(others)
			 : has_other_result(others));
	bool is_supplied = find->result == 0 && record_has_supplied_response(&find->operation);
	char id[OPERATION_ID_TEXT + 1];
	struct str why;

	arena_fini(&others->find_mem);
	if (is_ruled_out) {
		check_next(others);
		return;
	}
	operation_id_write(&others->list.list.found[others->next - 1].id, id);
	if (is_supplied)
		why = arena_printf(
			&others->trial->ask_mem,
			"The probe found a record, but by its supplied response, %s may "
			"have made it. If that response is wrong, replace it: counterfoil "
			"op resolve %s --happened --response FILE --why TEXT",
			id, id);
	else
		why = arena_printf(
			&others->trial->ask_mem,
			"The probe found a record, but %s may have made it. Check the API, "
			"and run op resolve without --probe.",
			id);
	finish(others, why.at ? why.at : "The gateway is out of memory.");
}

/* A write that was only recorded has no stored values, like one that bypassed the gateway. */
static bool needs_reading(struct other_writes *others, const struct store_operation *other)
{
	const struct store_operation *own = &others->trial->found.operation;
	const struct ask *ask = &others->trial->ask;

	if (operation_id_equal(&other->id, &own->id) || !str_equal(other->path, own->path) ||
	    !str_equal(other->method, own->method) ||
	    !upstreams_share_name(other->upstream, own->upstream) ||
	    (!other->action.len && str_starts_with(other->token, STR(KEYLESS_KEY_PREFIX))))
		return false;
	if (other->state == STATE_FAILED)
		return response_shows_failure(&ask->facts);
	if (other->state != STATE_COMPLETED)
		return other->state == STATE_UNKNOWN || other->state == STATE_RUNNING;
	if (!others->has_plain_id || !other->reference.len ||
	    str_contains(ask->found_body, other->reference))
		return true;
	others->has_seen_plain_id = true;
	return false;
}

static void listed(struct store_command *list)
{
	struct other_writes *others = list->owner;

	others->next = 0;
	others->listed += STORE_LIST_MAX;
	if (list->result != 0)
		finish(others, "The probe found a record, but the other writes could not be read.");
	else
		check_next(others);
}

/* On a busy gateway, the move's own check of references covers the older completed writes. */
static void list_page(struct other_writes *others)
{
	const struct operation_id before = others->list.page.next_before;
	bool is_covered = others->listed >= LISTED_IN_FULL && others->has_seen_plain_id &&
			  others->is_past_own;

	arena_fini(&others->list_mem);
	arena_init(&others->list_mem, BACKGROUND_ASK_MEMORY);
	others->list = (struct store_command){.kind = STORE_LIST,
					      .mem = &others->list_mem,
					      .done = listed,
					      .owner = others,
					      .page = {.before = before, .limit = STORE_LIST_MAX},
					      .list.filter_state = is_covered ? STATE_UNKNOWN : 0};
	gate_ask(&others->trial->background->station, &others->list);
}

static void check_next(struct other_writes *others)
{
	const struct store_list *list = &others->list.list;
	const struct store_operation *other = NULL;

	while (!other && others->next < list->found_count) {
		other = &list->found[others->next++];
		others->is_past_own |= operation_id_equal(&other->id, &others->trial->id);
		other = needs_reading(others, other) ? other : NULL;
	}
	if (!other && !others->list.page.has_more) {
		finish(others, NULL);
	} else if (others->trial->background->is_draining || others->listed >= LISTED_MAX ||
		   others->read >= READ_MAX) {
		finish(others,
		       "The probe found a record, but too many other writes may have made it. "
		       "Check the API, and run op resolve without --probe.");
	} else if (!other) {
		list_page(others);
	} else {
		others->read++;
		arena_init(&others->find_mem, BACKGROUND_MEMORY);
		others->find = gate_find_command(other->id, &others->find_mem, found, others);
		gate_ask(&others->trial->background->station, &others->find);
	}
}

void trial_check_keyed_hit(struct trial *trial)
{
	struct other_writes *others = arena_zalloc(&trial->ask_mem, sizeof(*others));
	struct ask *ask = &trial->ask;

	if (trial->policy.action->job.is_declared && ask->facts.job == JOB_PENDING)
		trial->why = "The probe found a job that has not finished. Try again later.";
	else if (!others || late_probe_read_search(&trial->policy, &trial->found, &others->own))
		trial->why = "The gateway is out of memory.";
	if (trial->why || !others) {
		trial_end(trial);
	} else if (ask->is_own) {
		trial_judge_hit(trial);
	} else {
		others->trial = trial;
		others->id =
			id_of(trial->policy.action,
			      ask_stored_response(STR(""), ask->found_body, ask->mem), ask->mem);
		others->has_plain_id =
			others->id.len && str_equal(others->id, ask->facts.reference) &&
			str_equal(others->id, default_reference_of_hit(ask->request.target,
								       ask->found_body, ask->mem));
		arena_init(&others->list_mem, 0);
		list_page(others);
	}
}
