/* Claims and settles the operation of an unprotected write (see recorder.h). */
#include "gate/report/recorder.h"

#include "base/err.h"
#include "core/rules/tool_call.h"
#include "core/token.h"
#include "gate/report/coverage.h"
#include "gate/report/run_history.h"

#include <stdlib.h>

enum { RECORDING_WAIT_MS = 500, KEY_RANDOM_BYTES = 16, WORKFLOW_ID_MAX = 255 };

struct recording {
	struct worker *worker;
	struct generation *generation; /* held, so that a gateway that drains waits */
	struct arena mem, results;     /* of the copies; of the store */
	bool lacks_memory;

	struct store_command command;
	struct store_operation operation; /* epoch 0: it is not stored */
	int64_t retention_ms, pause_ms;
	struct loop_timer pause;
	bool is_claiming, has_result;
	struct recorded_result result;

	/* Until the caller is told. */
	struct interception *run; /* held; or NULL */
	struct report_item line;
	int64_t digest; /* from undeclared_add(); or 0 */
	struct loop_timer patience;
	recording_done done;
	void *owner;
};

static struct str copy(struct recording *recording, struct str text)
{
	struct str own = text.len ? arena_str(&recording->mem, text) : STR("");

	recording->lacks_memory |= !own.at;
	return own.at ? own : STR("");
}

static void destroy(struct recording *recording)
{
	generation_drop(recording->generation);
	arena_fini(&recording->results);
	arena_fini(&recording->mem);
	free(recording);
}

/* Only the first call counts. */
static void tell(struct recording *recording)
{
	enum operation_event event = recording->result.event;
	/* A tool's error does not prove that nothing happened. */
	bool is_tool =
		recording->digest && str_equal(recording->operation.method, STR(TOOL_CALL_METHOD));
	bool may_have_run =
		event != EVENT_NOT_SENT &&
		(event != EVENT_REFUSED || (is_tool && recording->result.answer.is_kept));
	bool is_listed = recording->line.kind && may_have_run;
	struct interception *run = recording->run;

	loop_timer_cancel(&recording->patience);
	if (run && recording->is_claiming && is_listed) /* on_claimed() would be too late */
		run_report_add(run->report, &recording->line);
	if (run && !recording->is_claiming && recording->line.kind && !is_listed)
		run_report_retract(run->report, &recording->line, 1);
	if (run && !may_have_run)
		undeclared_remove(&run->history->undeclared, recording->digest);
	if (run) {
		run->counters->declined += !may_have_run;
		run->counters->made += event == EVENT_SUCCEEDED;
		run->counters->answered++;
		adoption_drop(&run->adoption);
	}
	if (recording->done)
		recording->done(recording->owner, is_listed ? &recording->line : NULL);
	recording->run = NULL;
	recording->done = NULL;
}

static void lose_patience(struct loop_timer *timer)
{
	tell(list_entry(timer, struct recording, patience));
}

static void on_settled(struct store_command *command)
{
	struct recording *recording = command->owner;

	tell(recording);
	if (command->result >= 0 || recording->worker->is_draining) {
		destroy(recording);
		return;
	}
	recording->pause_ms = gate_next_pause_ms(recording->pause_ms);
	loop_timer_start(&recording->worker->station.loop, &recording->pause, recording->pause_ms);
}

static void submit(struct recording *recording, store_done done)
{
	recording->command.operation = recording->operation;
	recording->command.mem = &recording->results;
	recording->command.done = done;
	recording->command.owner = recording;
	gate_ask(&recording->worker->station, &recording->command);
}

/* An unsent write fails, because no retry would pick it up from the queue. */
static void settle(struct recording *recording)
{
	enum operation_event event = recording->result.event;
	enum outcome outcome = event == EVENT_LOST_SIGHT ? OUTCOME_UNKNOWN : OUTCOME_CREATED;

	if (!recording->operation.epoch) {
		tell(recording);
		destroy(recording);
		return;
	}
	recording->operation.reference = recording->result.reference;
	recording->operation.reason = recording->result.reason;
	recording->command = (struct store_command){
		.kind = STORE_SETTLE,
		.move.event = event == EVENT_NOT_SENT ? EVENT_REFUSED : event,
		.move.answer = recording->result.answer,
		.move.retention_ms = recording->retention_ms,
		.attempt.outcome = event == EVENT_NOT_SENT ? OUTCOME_NOT_SENT : outcome,
		.attempt_number = 1,
	};
	submit(recording, on_settled);
}

static void end_pause(struct loop_timer *timer)
{
	settle(list_entry(timer, struct recording, pause));
}

/* A repeat is listed at once, because its command may exit before the upstream responds. */
static void on_claimed(struct store_command *command)
{
	struct recording *recording = command->owner;
	struct report_item *line = &recording->line;

	recording->is_claiming = false;
	if (command->result == 0 || command->result == FAIL_UNCERTAIN) {
		line->id = recording->operation.id = command->operation.id;
		recording->operation.epoch = command->operation.epoch;
	}
	if (!recording->operation.epoch) {
		line->kind = REPORT_UNRECORDED;
		line->note[0] = '\0';
	}
	if (recording->run && line->kind)
		run_report_add(recording->run->report, line);
	if (recording->has_result)
		settle(recording);
}

static void describe_operation(struct recording *recording, const struct recorded_write *write)
{
	char key[sizeof(KEYLESS_KEY_PREFIX) + (size_t)2 * KEY_RANDOM_BYTES] = KEYLESS_KEY_PREFIX;
	struct str upstream = policy_stored_upstream(write->policy, &recording->mem);
	uint8_t random[KEY_RANDOM_BYTES];
	struct hasher hasher;

	env_random(recording->worker->gate->env, random, sizeof(random));
	hex_write(random, sizeof(random), key + strlen(key));
	recording->lacks_memory |= !upstream.at;
	recording->operation = (struct store_operation){
		.account = copy(recording, write->caller->account),
		.token = copy(recording, str_from(key)),
		.method = copy(recording, write->method),
		.path = copy(recording, write->path),
		.upstream = copy(recording, upstream),
		.tenant = write->caller->tenant,
		.header_digests = copy(recording, write->header_digests),
		.summary = copy(recording, write->summary),
	};
	hasher = hasher_of(write->caller->account);
	hasher_add(&hasher, &write->content, HASH_SIZE);
	hasher_end(&hasher, &recording->operation.fingerprint);
}

static struct store_attempt attempt_of(struct recording *recording,
				       const struct recorded_write *write)
{
	const struct caller *caller = write->caller;
	bool names_account = str_equal(caller->credential, caller->account);

	return (struct store_attempt){
		.at_ms = env_wall_ms(recording->worker->gate->env),
		.agent = copy(recording, caller->agent),
		.credential = names_account ? STR("") : copy(recording, caller->credential),
		.task = copy(recording,
			     str_cut(caller_task(caller, write->attempt.task), WORKFLOW_ID_MAX)),
		.step = copy(recording, str_cut(write->attempt.step, WORKFLOW_ID_MAX)),
		.request_id = copy(recording, write->attempt.request_id),
		.trace = copy(recording, write->attempt.trace),
		.run = copy(recording, write->attempt.run),
		.client = copy(recording, write->attempt.client),
		.note = STR("only recorded, not protected"),
		.delivered = -1,
	};
}

struct recording *recording_begin(struct worker *worker, const struct recorded_write *write)
{
	struct recording *recording = worker->is_drained ? NULL : calloc(1, sizeof(*recording));

	if (!recording)
		return NULL;
	recording->worker = worker;
	recording->generation = worker->generation;
	generation_hold(recording->generation);
	arena_init(&recording->mem, INT32_MAX); /* the originals were bounded */
	arena_init(&recording->results, INT32_MAX);
	loop_timer_init(&recording->patience, lose_patience);
	loop_timer_init(&recording->pause, end_pause);
	recording->command.kind = STORE_CLAIM;
	recording->command.attempt = attempt_of(recording, write);
	describe_operation(recording, write);
	recording->command.claim.blocking.kind = BLOCKING_WINDOW;
	recording->retention_ms = write->policy->plain_retention_ms;
	recording->command.claim.retention_ms = recording->retention_ms;
	if (recording->lacks_memory) {
		destroy(recording);
		return NULL;
	}
	recording->line.place = write->place;
	recording->run = (struct interception *)write->run;
	if (recording->run) {
		adoption_hold(&recording->run->adoption);
		recording->run->counters->writes++;
		recording->run->coverage->has_unprotected_write = true;
		coverage_add_route(recording->run->coverage, &write->place);
	}
	if (write->run && write->payload)
		recording->digest =
			undeclared_add(&write->run->history->undeclared, write, &recording->line);
	if (write->run || write->enclosing)
		later_writes_withdraw(write->run ? write->run->report : write->enclosing,
				      &recording->operation);
	recording->is_claiming = true;
	submit(recording, on_claimed);
	return recording;
}

void recording_end(struct recording *recording, const struct recorded_result *result,
		   recording_done done, void *owner)
{
	struct store_answer *answer = &recording->result.answer;
	struct loop *loop = &recording->worker->station.loop;

	recording->result = *result;
	recording->result.reference = copy(recording, result->reference);
	recording->result.reason = copy(recording, result->reason);
	if (answer->is_kept) {
		answer->length = answer->body.len;
		hash_bytes(answer->body.at, answer->body.len, &answer->digest);
	}
	answer->headers = copy(recording, answer->headers);
	answer->body = answer->is_kept ? copy(recording, answer->body) : STR("");
	answer->is_kept &= !recording->lacks_memory;
	if (result->event == EVENT_LOST_SIGHT && answer->status < 400)
		*answer = (struct store_answer){0};
	recording->has_result = true;
	recording->done = done;
	recording->owner = owner;
	loop_timer_start(loop, &recording->patience, RECORDING_WAIT_MS);
	if (recording->operation.epoch)
		settle(recording);
	else if (!recording->is_claiming)
		loop_timer_start(loop, &recording->pause, 0);
}
