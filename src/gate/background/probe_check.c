/*
 * One probe on request: control thread -> background thread -> control thread.
 *
 * It uses the reconciler's transport and rules, but records nothing and takes no probe lease. It
 * holds a generation, so a shutdown breaks it off and waits for it.
 */
#include "gate/background/probe_check.h"

#include "core/rules/pinned.h"
#include "core/rules/template.h"
#include "gate/background/background_internal.h"

#include <stdlib.h>

struct probe_check {
	struct loop_post post;
	struct background *background;
	probe_check_done *done;
	void *owner;
	struct generation *generation;
	struct store_command found;
	struct policy policy;
	struct ask ask;
	int64_t asked_ms;
	struct arena mem;
	struct probe_report report;
};

static void deliver(struct loop_post *post)
{
	struct probe_check *check = list_entry(post, struct probe_check, post);

	check->done(check->owner, &check->report);
	arena_fini(&check->mem);
	free(check);
}

static void finish(struct probe_check *check, const char *why)
{
	struct generation *generation = check->generation;

	check->report.why = why;
	ask_fini(&check->ask);
	check->post.run = deliver;
	loop_post(&check->background->gate->control.loop, &check->post);
	generation_drop(generation);
}

/* When an absence starts to count; 0 if this one does, or if it is inconclusive for its age. */
static int64_t weigh_absence(struct probe_check *check)
{
	const struct store_operation *operation = &check->found.operation;
	const struct plan_facts facts = {
		.policy = &check->policy,
		.operation = operation,
		.gained_ms = steps_since(&check->background->steps, operation->updated_ms),
	};
	int64_t from_ms;

	if (plan_absence_counts(&facts, check->asked_ms - check->ask.freshness.age_ms, &from_ms))
		return 0;
	if (check->asked_ms < from_ms)
		return from_ms;
	ask_doubt_age(&check->ask);
	return 0;
}

static void asked(struct ask *ask)
{
	struct probe_check *check = ask->owner;
	int64_t counts_from_ms;

	background_asked(check->background, ask);
	counts_from_ms = ask->verdict == INQUIRY_ABSENT ? weigh_absence(check) : 0;
	check->report = (struct probe_report){
		.has_run = true,
		.verdict = ask->verdict,
		.field = ask->field,
		.target = ask->target,
		.tool = arena_str(&check->mem, ask->inquiry->call),
		.status = ask->status,
		.reference = ask->facts.reference,
		.shows_failure =
			ask->verdict == INQUIRY_FOUND && response_shows_failure(&ask->facts),
		.counts_from_ms = counts_from_ms,
	};
	finish(check, ask->why);
}

/* NULL and *out_target, or why the probe cannot run. */
static const char *prepare(struct probe_check *check, struct str *out_target)
{
	const struct settings *settings = check->generation->settings;
	const struct store_operation *operation = &check->found.operation;
	const struct action *action = settings_action(settings, operation->action);
	const struct settings_upstream *upstream = settings_upstream(settings, operation->upstream);
	const struct pinned pinned = pinned_read(operation->probe);
	struct str question;

	if (check->found.result != 0)
		return "The operation could not be read.";
	if (check->background->is_draining)
		return "The gateway is shutting down.";
	if (operation->state != STATE_UNKNOWN)
		return "Only an unknown operation can be probed.";
	if (!action || !upstream || !action->probe.get.len)
		return "The configuration declares no probe for this operation.";
	if (!pinned.question.len && pinned.unmarked.len)
		return "The request could not carry the marker that the probe searches for.";
	if (!pinned.question.len)
		return "The request lacks a value that the probe needs, or was sent before the "
		       "probe "
		       "was declared.";
	check->policy = policy_of(settings, action);
	policy_use_upstream(&check->policy, (size_t)(upstream - settings->upstreams));
	check->policy.account = operation->account;
	if (plan_has_other_profile(&check->policy, operation))
		return "The profile was changed after the request was sent.";
	if (plan_question(&check->policy, operation, &question))
		return "The probe or its upstream was changed after the request was sent.";
	if (template_finish(question, &operation->id, &check->mem, out_target) != 0)
		return "The gateway is out of memory.";
	return NULL;
}

/* False while the project that made the operation is not attached. */
static bool use_its_settings(struct probe_check *check)
{
	struct generation *own =
		background_generation_of(check->background, check->found.operation.upstream);

	if (!own)
		return false;
	generation_hold(own);
	generation_drop(check->generation);
	check->generation = own;
	return true;
}

static void found(struct store_command *command)
{
	struct probe_check *check = command->owner;
	struct str target = STR("");
	const char *obstacle = command->result != 0 || use_its_settings(check)
				       ? prepare(check, &target)
				       : "The run or MCP server that made this operation is not "
					 "attached. Start it again.";

	if (obstacle) {
		finish(check, obstacle);
		return;
	}
	check->asked_ms = background_wall_ms(check->background);
	check->ask = (struct ask){
		.inquiry = &check->policy.action->probe,
		.policy = &check->policy,
		.target = target,
		.request = command->find.request,
		.token = command->operation.token,
		.operation = &command->operation,
		.clock_lost_ms =
			steps_lost_since(&check->background->steps, command->operation.sent_ms),
		.mem = &check->mem,
		.owner = check,
		.done = asked,
	};
	background_ask(check->background, check->generation, &check->ask);
}

static void begin(struct loop_post *post)
{
	struct probe_check *check = list_entry(post, struct probe_check, post);

	check->generation = check->background->generation;
	generation_hold(check->generation);
	gate_ask(&check->background->station, &check->found);
}

bool probe_check_start(struct gate *gate, const struct operation_id *id, probe_check_done *done,
		       void *owner)
{
	struct probe_check *check;

	if (!gate->background || atomic_load(&gate->is_draining))
		return false;
	check = calloc(1, sizeof(*check));
	if (!check)
		return false;
	check->post.run = begin;
	check->background = gate->background;
	check->done = done;
	check->owner = owner;
	check->found = (struct store_command){.kind = STORE_FIND,
					      .mem = &check->mem,
					      .done = found,
					      .owner = check,
					      .find.by_id = true,
					      .operation = {.id = *id}};
	arena_init(&check->mem, BACKGROUND_MEMORY);
	loop_post(&gate->background->station.loop, &check->post);
	return true;
}
