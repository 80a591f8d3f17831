/*
 * One probe on request: control thread -> background thread -> control thread.
 *
 * It uses the reconciler's transport and rules, but records nothing and takes no probe lease. It
 * holds a generation, so a shutdown breaks it off and waits for it.
 */
#include "gate/background/probe_check.h"

#include "core/rules/recovery_record.h"
#include "core/rules/template.h"
#include "gate/background/background_internal.h"
#include "gate/background/late_probe.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"

#include <stdlib.h>

static const char not_attached[] =
	"The run or MCP server that made this operation is not attached. Start it again with the "
	"same options. A run attaches a plain HTTP server at its first request.";

struct probe_check {
	struct loop_post post;
	struct background *background;
	probe_check_done *done;
	void *owner;
	struct str headers;		/* the operator's */
	struct operator_search *search; /* or NULL */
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

static bool is_completed(const struct probe_check *check)
{
	return check->found.result == 0 && check->found.operation.state == STATE_COMPLETED;
}

static void finish(struct probe_check *check, const char *why)
{
	struct generation *generation = check->generation;

	check->report.why = why;
	check->report.is_completed = is_completed(check);
	ask_fini(&check->ask);
	station_post(&check->background->gate->control, &check->post, deliver);
	generation_drop(generation);
}

/* When an absence starts to count; 0 if this one does, or if it is inconclusive for its age. */
static int64_t weigh_absence(struct probe_check *check)
{
	const struct store_operation *operation = &check->found.operation;
	const struct next_facts facts = {
		.policy = check->policy,
		.operation = operation,
		.trusted_ms = check->background->steps.trusted_ms,
		.gained_ms = steps_since(&check->background->steps, operation->updated_ms),
	};
	int64_t from_ms = next_settled_ms(&facts);

	if (check->asked_ms - check->ask.freshness.age_ms >= from_ms)
		return 0;
	if (check->asked_ms < from_ms)
		return from_ms;
	ask_doubt_age(&check->ask);
	return 0;
}

/* A completed operation knows its result. Its probe may fail for the lack of a credential. */
static void weigh_completed(struct probe_check *check)
{
	struct ask *ask = &check->ask;
	struct str reference = check->found.operation.reference, why;

	if (ask->verdict == INQUIRY_FOUND && reference.len && ask->facts.reference.len &&
	    !str_equal(reference, ask->facts.reference)) {
		ask_doubt(ask, "The probe finds another result than the operation's reference,",
			  reference, ".");
	} else if (ask->verdict != INQUIRY_FOUND && !check->headers.len &&
		   !ask->inquiry->call.len && !ask->inquiry->command &&
		   !policy_upstream(&check->policy)->credential.secret.len) {
		why = arena_printf(
			&check->mem,
			"%s The probe had no credential, because the client's headers are "
			"deleted when an operation completes. If the API needs one, pass "
			"it with --header, or as `headers` in the admin API.",
			ask->why);
		ask->why = why.at ? why.at : ask->why;
	}
}

static void asked(struct ask *ask)
{
	struct probe_check *check = ask->owner;
	int64_t counts_from_ms = 0;

	background_asked(check->background, ask);
	if (is_completed(check))
		weigh_completed(check);
	else if (ask->verdict == INQUIRY_ABSENT)
		counts_from_ms = weigh_absence(check);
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
	finish(check, ask_with_error_line(ask, ask->why));
}

/* NULL and *out_target, or why the probe cannot run. */
static const char *prepare(struct probe_check *check, struct str *out_target)
{
	const struct settings *settings = check->generation->settings;
	const struct store_operation *operation = &check->found.operation;
	const struct action *action = operation_action(settings, operation);
	const struct settings_upstream *upstream =
		adoption_upstream(check->background->gate, settings, operation->upstream);
	struct recovery_record recovery;
	const char *obstacle;
	int64_t unused;
	struct str question;

	if (check->found.result != 0)
		return "The operation could not be read.";
	if (check->background->is_draining)
		return "The gateway is shutting down.";
	if (operation->state != STATE_UNKNOWN && !is_completed(check))
		return "Only an unknown or completed operation can be probed.";
	if (record_is_erased(operation))
		return "The operation was erased, with the values that its probe searches for.";
	if (!upstream && upstream_plain_name(operation->upstream).len < operation->upstream.len)
		return not_attached;
	obstacle = upstream ? late_probe_find_action(settings, upstream, &check->found, &action)
			    : NULL;
	if (obstacle)
		return obstacle;
	if (!action || !upstream || !action->probe.get.len)
		return "The configuration declares no probe for this operation.";
	if (!action_has_deciding_probe(action))
		return "A scan without a marker decides nothing. Only a client's retry runs it.";
	check->policy = policy_of(settings, action);
	policy_use_upstream(&check->policy, (size_t)(upstream - settings->upstreams));
	check->policy.account = operation->account;
	obstacle = late_probe_apply(&check->policy, check->background->gate->vault, &check->found,
				    &unused);
	if (obstacle)
		return obstacle;
	recovery = recovery_record_read(operation->probe);
	if (!recovery.question.len && recovery.unmarked.len)
		return "The request could not carry the marker that the probe searches for.";
	if (!recovery.question.len)
		return "The request lacks a value that the probe needs, or was sent before the "
		       "probe "
		       "was declared.";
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
	struct generation *own, *exact;

	adopter_consider(check->background, &check->found.operation, true);
	own = background_generation_of(check->background, check->found.operation.upstream);
	if (!own)
		return false;
	exact = background_probing_generation(check->background, own, &check->found.operation);
	own = exact ? exact : own;
	generation_hold(own);
	generation_drop(check->generation);
	check->generation = own;
	return true;
}

/* What is left of a completed operation's request. Some APIs reject one without a User-Agent. */
static struct store_request remains_of_request(struct probe_check *check)
{
	const struct store_operation *operation = &check->found.operation;
	struct store_request request = {
		.method = operation->method, .target = operation->path, .headers = check->headers};
	struct str named = arena_printf(&check->mem, "%.*sUser-Agent: counterfoil\r\n",
					STR_ARG(check->headers));

	if (named.at && !http_line_value(check->headers, STR("User-Agent")).len)
		request.headers = named;
	return request;
}

static void searched(struct ask *ask)
{
	struct probe_check *check = ask->owner;

	list_remove(&ask->link); /* it has no verdict to count */
	check->report = (struct probe_report){
		.has_run = true, .target = ask->target, .status = ask->status};
	finish(check,
	       operator_search_read(check->search, ask, background_wall_ms(check->background)));
}

static void found_for_search(struct store_command *command)
{
	struct probe_check *check = command->owner;
	const char *obstacle = not_attached;

	if (command->result != 0 || check->background->is_draining) {
		obstacle = "The store is unavailable, or the gateway is shutting down.";
	} else if (use_its_settings(check)) {
		const struct settings *settings = check->generation->settings;
		struct str name = command->operation.upstream;
		const struct settings_upstream *upstream =
			adoption_upstream(check->background->gate, settings, name);

		if (upstream || upstream_plain_name(name).len == name.len)
			obstacle = operator_search_prepare(check->search, settings, upstream,
							   command, &check->policy, &check->ask);
	}
	if (obstacle) {
		finish(check, obstacle);
		return;
	}
	check->ask.owner = check;
	check->ask.done = searched;
	background_ask(check->background, check->generation, &check->ask);
}

static void found(struct store_command *command)
{
	struct probe_check *check = command->owner;
	struct str target = STR("");
	const char *obstacle = command->result != 0 || use_its_settings(check)
				       ? prepare(check, &target)
				       : not_attached;

	if (obstacle) {
		finish(check, obstacle);
		return;
	}
	check->asked_ms = background_wall_ms(check->background);
	check->ask = (struct ask){
		.inquiry = &check->policy.action->probe,
		.policy = &check->policy,
		.target = target,
		.request = is_completed(check) ? remains_of_request(check) : command->find.request,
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

bool probe_check_start(struct gate *gate, const struct operation_id *id, struct str headers,
		       struct operator_search *search, probe_check_done *done, void *owner)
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
	check->headers = headers;
	check->search = search;
	check->found =
		gate_find_command(*id, &check->mem, search ? found_for_search : found, check);
	arena_init(&check->mem, BACKGROUND_MEMORY);
	loop_post(&gate->background->station.loop, &check->post);
	return true;
}
