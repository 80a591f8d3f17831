/*
 * The `job` rule: each state must have exactly one meaning.
 */
#include "config/settings/table.h"

#include "base/err.h"

enum { OUTCOMES = 3 };

static const char *const keys[OUTCOMES] = {"job.completed", "job.failed", "job.cancelled"};

static bool contains(const struct value_list *states, const struct json_value *state)
{
	for (size_t i = 0; i < states->count; i++) {
		if (value_is_same(states->values[i], state))
			return true;
	}
	return false;
}

static void check_states(struct reading *reading, const struct action_draft *draft,
			 struct value_list *const lists[OUTCOMES], size_t index)
{
	struct place place = draft_place(draft, keys[index]);

	for (size_t i = 0; i < lists[index]->count; i++) {
		const struct json_value *state = lists[index]->values[i];

		if (state->type == JSON_OBJECT || state->type == JSON_ARRAY) {
			report_add(reading->report, place, "list strings, numbers or booleans",
				   "%s contains a list or a mapping", keys[index]);
			return;
		}
		for (size_t other = 0; other < index; other++) {
			if (contains(lists[other], state))
				report_add(
					reading->report, place, "remove it from one of the lists",
					"a state is in both %s and %s", keys[other], keys[index]);
		}
	}
}

int check_job(struct reading *reading, struct action_draft *draft)
{
	struct rule_job *job = &draft->action.job;
	struct rule_condition *const conditions[OUTCOMES] = {&job->completed, &job->failed,
							     &job->cancelled};
	struct value_list *const lists[OUTCOMES] = {
		&draft->rules.job_completed, &draft->rules.job_failed, &draft->rules.job_cancelled};

	job->is_declared = true;
	for (size_t i = 0; i < OUTCOMES; i++) {
		if (values_resolve(reading, node_at(draft->key->value, keys[i]), NULL, lists[i]) !=
		    0)
			return FAIL_MEMORY;
		check_states(reading, draft, lists, i);
		*conditions[i] = (struct rule_condition){.pointer = job->state,
							 .choices = lists[i]->values,
							 .choice_count = lists[i]->count};
	}
	check_job_get(reading, draft);
	return 0;
}
