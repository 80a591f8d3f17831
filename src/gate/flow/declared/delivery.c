/*
 * Records that a client gets a result (see delivery.h).
 *
 * A commit takes time, and a retry that arrives meanwhile is read after it. So each gateway also
 * remembers when it wrote the response. A newer entry may replace one, and then the store decides.
 */
#include "gate/flow/declared/delivery.h"

#include "gate/flow/declared/declared.h"
#include "gate/flow/declared/enclosing_call.h"

#include <stdio.h>
#include <stdlib.h>

enum { ENTRIES = 4093 };

#define NOT_WRITTEN INT64_MAX
#define WITHDRAWN   INT64_C(-1)

struct deliveries {
	pthread_mutex_t lock;
	struct delivery_entry {
		uint64_t tag;
		int64_t written_us; /* monotonic */
		int64_t run;	    /* see declared_write */
	} entries[ENTRIES];
	struct list requests; /* see deliveries_requests() */
	struct shared_results shared[SHARED_ACTIONS_MAX];
	size_t shared_count;
};

struct deliveries *deliveries_new(void)
{
	struct deliveries *all = calloc(1, sizeof(*all));

	if (!all)
		return NULL;
	pthread_mutex_init(&all->lock, NULL);
	list_init(&all->requests);
	return all;
}

struct list *deliveries_requests(struct deliveries *all)
{
	return &all->requests;
}

void deliveries_free(struct deliveries *all)
{
	if (all)
		pthread_mutex_destroy(&all->lock);
	free(all);
}

/* Sets the entry to `next_us` if it is `expected_us`. Returns what it was; zero stands for none. */
static struct delivery_entry swap_entry(const struct request *request,
					const struct operation_id *id, int64_t expected_us,
					int64_t next_us)
{
	struct deliveries *all = request->worker->gate->deliveries;
	uint64_t tag = bytes_to_u64(id->bytes) + bytes_to_u64(id->bytes + OPERATION_ID_SIZE / 2);
	struct delivery_entry *entry = &all->entries[tag % ENTRIES], found;

	pthread_mutex_lock(&all->lock);
	found = entry->tag == tag ? *entry : (struct delivery_entry){0};
	if (found.written_us == expected_us && found.written_us != next_us)
		*entry = (struct delivery_entry){tag, next_us, request->declared->run};
	pthread_mutex_unlock(&all->lock);
	return found;
}

bool delivery_is_later(const struct request *request, const struct operation_id *id)
{
	return swap_entry(request, id, 0, 0).written_us > request->input.began_us;
}

bool delivery_is_to_other_run(const struct request *request, const struct operation_id *id,
			      int64_t after_us)
{
	const struct delivery_entry entry = swap_entry(request, id, 0, 0);

	return entry.written_us > after_us && entry.run && entry.run != request->declared->run;
}

static void begin_report(struct request *request)
{
	request->declared->stored_report = true;
	swap_entry(request, &request->result.id, 0, NOT_WRITTEN);
	swap_entry(request, &request->result.id, WITHDRAWN, NOT_WRITTEN);
}

/* Another request's report, as this one has read it, may be withdrawn or may have been. */
static bool is_in_doubt(const struct request *request)
{
	int64_t written_us = swap_entry(request, &request->command.operation.id, 0, 0).written_us;

	return written_us == WITHDRAWN || written_us > request->input.began_us;
}

/* A request from SQL gets no response. */
static bool has_client(const struct request *request)
{
	return !request->input.intake && !request->must_settle && !request_has_left(request);
}

void delivery_add_to_settlement(struct request *request)
{
	if (!request_has_business_key(request) || !request->declared->claim.is_per_content ||
	    (request->event != EVENT_SUCCEEDED && request->event != EVENT_ACCEPTED) ||
	    !has_client(request) || enclosing_call_defers(request))
		return;
	request->command.move.has_client = true;
	begin_report(request);
}

static bool gives_result(const struct request *request)
{
	const struct request_result *result = &request->result;
	/* The sender of a tool call gets its result even if that is too large to store. */
	bool has_response = !result->problem.problem ||
			    (request->role == AS_SENDER && request->policy.transport &&
			     result->problem.problem == PROBLEM_RESPONSE_NOT_RETAINED);

	return has_client(request) && has_response && record_is_done(&request->command.operation);
}

size_t deliveries_list_shared(struct deliveries *all, struct shared_results out[SHARED_ACTIONS_MAX])
{
	size_t count;

	pthread_mutex_lock(&all->lock);
	count = all->shared_count;
	memcpy(out, all->shared, count * sizeof(*out));
	pthread_mutex_unlock(&all->lock);
	return count;
}

/* Returns whether it is the action's first. */
static bool count_shared(struct deliveries *all, struct str action, int64_t now_ms)
{
	struct shared_results first = {.last_ms = now_ms, .count = 1};
	bool is_first;
	size_t i = 0;

	snprintf(first.action, sizeof(first.action), "%.*s", STR_ARG(action));
	pthread_mutex_lock(&all->lock);
	while (i < all->shared_count && strcmp(all->shared[i].action, first.action) != 0)
		i++;
	is_first = i == all->shared_count && i < SHARED_ACTIONS_MAX;
	if (i < all->shared_count) {
		all->shared[i].count++;
		all->shared[i].last_ms = now_ms;
	} else if (is_first) {
		all->shared[all->shared_count++] = first;
	}
	pthread_mutex_unlock(&all->lock);
	return is_first;
}

/*
 * Another client has the result that this request is about to get. If they are two jobs, one write
 * is lost. A redelivered job looks the same, so the gateway only warns.
 */
static void warn_if_shared(struct request *request)
{
	const struct action *action = request->policy.action;
	struct gate *gate = request->worker->gate;
	struct log_line line;

	if (request_owns_write(request) || request->decided.is_keyed_retry ||
	    request->input.is_tool_call || request->input.sender.task.len ||
	    !action->unique.is_per_content || action->unique.for_ms ||
	    enclosing_call_repeats(request, &request->command.operation))
		return;
	request->decided.is_shared = true;
	if (!count_shared(gate->deliveries, action->name, env_wall_ms(request->loop->env)))
		return;
	log_begin(&line, gate->log, LOG_WARNING, "result-shared");
	log_str(&line, "action", action->name);
	log_text(&line, "operation", FORMAT_ID(&request->result.id));
	log_text(&line, "what",
		 "two connected clients sent an identical write, and both got the result of one; "
		 "if they are separate jobs, give each its own Counterfoil-Task");
	log_end(&line);
}

static bool precedes_answer(struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	struct declared_write *own = request->declared;
	int64_t written_us;

	/* An unconfirmed commit may say that the client has its result, but it gets an error. */
	if (request->must_settle)
		return own->stored_report && request->step == STEP_SETTLE &&
		       request->may_be_settled;
	if (!own->stored_report && own->claim.is_per_content && enclosing_call_defers(request)) {
		own->is_deferred = gives_result(request);
		if (own->is_deferred)
			enclosing_call_give(request, &request->result.id, REPORTS_SUCCESS);
		return false;
	}
	if (!own->stored_report && !write->is_per_content)
		return false;
	if (!gives_result(request))
		return own->stored_report;
	if (!own->stored_report && (!write->is_reported || is_in_doubt(request)))
		return true;
	written_us =
		swap_entry(request, &write->id, NOT_WRITTEN, env_monotonic_us(request->loop->env))
			.written_us;
	if (write->is_reported || (written_us > 0 && written_us != NOT_WRITTEN))
		warn_if_shared(request);
	return false;
}

bool step_deliver_precedes(struct request *request, enum step next)
{
	request->declared->after_report = next;
	if (next == STEP_ANSWER)
		return precedes_answer(request);
	if (next != STEP_FINISH)
		return false;
	list_remove(&request->declared->link);
	if (request->declared->is_deferred && request->delivery == DELIVERY_FAILED)
		enclosing_call_give(request, &request->result.id, REPORTS_NOTHING);
	return request->declared->stored_report &&
	       (request->delivery == DELIVERY_FAILED || request->must_settle);
}

/* After a failure the client is answered anyway, and at worst its next equal write is replayed. */
static void on_stored(struct store_command *find)
{
	struct request *request = find->owner;

	/* That commit may still take effect, so withdraw again once the write is settled. */
	if (request->must_settle && request->declared->after_report == STEP_ANSWER &&
	    (find->result != 0 || !record_is_done(&find->operation)))
		request->declared->stored_report = true;
	else if (find->find.withdraws_report && find->result == 0)
		swap_entry(request, &request->result.id, NOT_WRITTEN, WITHDRAWN);
	flow_wake(request);
}

enum step step_deliver_start(struct request *request)
{
	struct declared_write *own = request->declared;
	bool stored = own->stored_report;
	struct store_command *find;

	own->stored_report = false;
	if (!stored)
		begin_report(request);
	arena_init(&own->report_mem, INT32_MAX); /* the response was bounded when it was stored */
	find = arena_alloc(&own->report_mem, sizeof(*find));
	if (!find)
		return step_deliver_finish(request);
	*find = gate_find_command(request->result.id, &own->report_mem, on_stored, request);
	find->find.report = REPORTS_SUCCESS;
	find->find.withdraws_report = stored;
	gate_ask(&request->worker->station, find);
	return FLOW_WAITS;
}

enum step step_deliver_finish(struct request *request)
{
	arena_fini(&request->declared->report_mem);
	return request->declared->after_report;
}
