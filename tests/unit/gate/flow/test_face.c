/*
 * Drives the request flow through an in-memory face and transport, with a real store. There is no
 * listener, HTTP exchange or socket.
 */
#include "gate_test.h"
#include "version_2.h"

#include "faulty_store.h"
#include "gate/flow/request.h"
#include "gate/flow/status_query.h"
#include "gate/upstream/transport.h"

#include <unistd.h>

enum { WAIT_MS = 20000, MAX_RESPONSE = 1024, MEMORY = 1024 * 1024 };

static const char config[] = "upstreams: {default: {url: 'http://127.0.0.1:1'}}\n"
			     "limits: {max_response: 1KiB}\n"
			     "log: {requests: false}\n";

static struct world {
	struct gate gate;
	struct worker worker;
	struct store_script script;
	struct arena mem;
	struct loop_timer deadline;
	struct forward *in_flight;
	int sends;
} world;

/* One client call, and what it was told. */
struct client_call {
	struct arena mem;
	struct request *request;
	struct loop_task deliver;
	struct request_result result;
	bool is_done;
};

static void turn(void)
{
	uv_run(&world.worker.station.loop.uv, UV_RUN_NOWAIT);
	usleep(100);
}

static void upstream_start(struct generation *generation, struct forward *forward)
{
	assert_text(forward->headers, STR("X-Face: memory\r\n"));
	world.in_flight = forward;
	world.sends++;
}

/* Judges by the body, as a protocol without status codes would. */
static void upstream_classify(struct forward *forward)
{
	forward->event = str_equal(buf_str(&forward->answer_body), STR("error")) ? EVENT_REFUSED
										 : EVENT_SUCCEEDED;
}

static void upstream_fini(struct forward *forward)
{
}

static const struct transport memory_transport = {
	.start = upstream_start,
	.classify = upstream_classify,
	.fini = upstream_fini,
};

static void await_send(void)
{
	while (!world.in_flight)
		turn();
}

static void respond(enum sending sending, struct str body)
{
	struct forward *forward;

	await_send();
	forward = world.in_flight;
	world.in_flight = NULL;
	if (sending == SENDING_ANSWERED) {
		forward->status = 200;
		forward_head(forward);
		assert_true(forward_data(forward, body));
	}
	forward_done(forward, sending);
}

static void face_write_lines(const struct request *request, struct buf *out)
{
	buf_append_str(out, STR("X-Face: memory\r\n"));
}

static void deliver(struct loop_task *task)
{
	flow_delivered(list_entry(task, struct client_call, deliver)->request, DELIVERY_DONE);
}

static void face_answer(struct request *request)
{
	struct client_call *call = request->owner;

	call->result = request->result;
	call->result.body = arena_str(&world.mem, request->result.body);
	loop_task_init(&call->deliver, deliver);
	loop_soon(request->loop, &call->deliver);
}

static void face_release(struct request *request)
{
	struct client_call *call = request->owner;

	arena_fini(&call->mem);
	call->is_done = true;
}

static const struct face memory_face = {
	.collect = flow_wake_soon,
	.write_lines = face_write_lines,
	.answer = face_answer,
	.release = face_release,
};

static struct client_call *begin(const char *key, const char *body)
{
	struct client_call *call = arena_zalloc(&world.mem, sizeof(*call));

	arena_init(&call->mem, MEMORY);
	call->request = flow_new(&world.worker, world.worker.generation, NULL, &memory_face, call,
				 &call->mem);
	call->request->input = (struct request_input){
		.caller = {.account = STR("alice"), .role = ROLE_AGENT},
		.token = str_from(key),
		.request_id = STR("request"),
		.wait_ms = 2 * (int64_t)WAIT_MS,
		.began_us = env_monotonic_us(world.gate.env),
		.method = STR("POST"),
		.target = STR("/tickets"),
		.parts = {.path = STR("/tickets")},
		.body = str_from(body),
		.has_body = true,
	};
	flow_begin(call->request);
	return call;
}

static const struct request_result *result_of(const struct client_call *call)
{
	while (!call->is_done)
		turn();
	return &call->result;
}

static const struct request_result *write_once(enum sending sending, struct str response)
{
	const struct client_call *call = begin("key", "one");

	respond(sending, response);
	return result_of(call);
}

static void query_refused(struct status_query *query, enum problem problem, const char *detail)
{
	struct client_call *call = query->owner;

	call->result.problem.problem = problem;
	call->result.state = query->command.operation.state;
	call->is_done = true;
}

static void query_answered(struct status_query *query)
{
	query_refused(query, PROBLEM_NONE, NULL);
}

static struct status_query *query_by(const char *account, struct operation_id id)
{
	struct status_query *query = arena_zalloc(&world.mem, sizeof(*query));

	*query = (struct status_query){
		.worker = &world.worker,
		.generation = world.worker.generation,
		.mem = &world.mem,
		.caller = {.account = str_from(account), .role = ROLE_AGENT},
		.id = id,
		.owner = arena_zalloc(&world.mem, sizeof(struct client_call)),
		.answer = query_answered,
		.refuse = query_refused,
	};
	return query;
}

static void timed_out(struct loop_timer *timer)
{
	impossible("the flow did not finish");
}

static int set_up(void **state)
{
	struct gate *gate = &world.gate;
	struct worker *worker = &world.worker;
	const struct settings_override none = {0};
	struct settings *settings = NULL;
	struct settings_report report = {};
	char why[128];

	memset(&world, 0, sizeof(world));
	arena_init(&world.mem, MEMORY);
	assert_int_equal(parse_version_2(str_from(config), "test", &none, &settings, &report), 0);
	settings_report_fini(&report);
	gate->env = &env_machine;
	gate->log = log_new(gate->env, STDERR_FILENO, LOG_ERROR);
	waiting_room_init(&gate->waiting);
	memory_init(&gate->memory);
	memory_set_limit(&gate->memory, (size_t)256 << 20);
	assert_int_equal(faulty_store_open(&world.script, gate->env, gate->log, &gate->store), 0);
	assert_int_equal(settings_hold_new(settings, NULL, &gate->hold, why, sizeof(why)), 0);
	worker->gate = gate;
	assert_int_equal(station_init(&worker->station, gate), 0);
	generations_init(&worker->generations, &worker->station.loop, 1);
	worker->generation = generation_new(&worker->generations, gate->hold);
	worker->generation->transports[0] = &memory_transport;
	loop_timer_init(&world.deadline, timed_out);
	loop_timer_start(&worker->station.loop, &world.deadline, WAIT_MS);
	return 0;
}

static int tear_down(void **state)
{
	assert_int_equal(world.worker.generations.requests, 0);
	loop_timer_cancel(&world.deadline);
	store_close(world.gate.store);
	worker_free(&world.worker);
	waiting_room_fini(&world.gate.waiting);
	log_free(world.gate.log);
	arena_fini(&world.mem);
	return 0;
}

static void test_retry_replays_and_changed_body_conflicts(void **state)
{
	const struct request_result *first = write_once(SENDING_ANSWERED, STR("ticket 1"));
	const struct request_result *retry = result_of(begin("key", "one"));

	assert_int_equal(first->outcome, OUTCOME_CREATED);
	assert_text(first->body, STR("ticket 1"));
	assert_int_equal(retry->outcome, OUTCOME_REPLAYED);
	assert_text(retry->body, STR("ticket 1"));
	assert_memory_equal(&retry->id, &first->id, sizeof(first->id));
	assert_int_equal(result_of(begin("key", "two"))->problem.problem, PROBLEM_KEY_REUSED);
	assert_int_equal(world.sends, 1);
}

static void test_missing_key_sends_nothing(void **state)
{
	assert_int_equal(result_of(begin("", "one"))->problem.problem, PROBLEM_KEY_MISSING);
	assert_int_equal(world.sends, 0);
}

static void test_transport_classifies_the_response(void **state)
{
	assert_int_equal(write_once(SENDING_ANSWERED, STR("error"))->state, STATE_FAILED);
}

static void test_only_an_unsent_write_is_sent_again(void **state)
{
	assert_int_equal(write_once(SENDING_NEVER_LEFT, STR(""))->outcome, OUTCOME_NOT_SENT);
	assert_int_equal(write_once(SENDING_UNCLEAR, STR(""))->outcome, OUTCOME_UNKNOWN);
	assert_int_equal(result_of(begin("key", "one"))->outcome, OUTCOME_UNKNOWN);
	assert_int_equal(world.sends, 2);
}

static void test_oversized_response_is_not_retained(void **state)
{
	static const char large[MAX_RESPONSE + 1] = "";
	const struct request_result *result =
		write_once(SENDING_ANSWERED, str_of(large, sizeof(large)));

	assert_int_equal(result->state, STATE_COMPLETED);
	assert_int_equal(result->problem.problem, PROBLEM_RESPONSE_NOT_RETAINED);
}

static void test_disconnect_ends_the_wait_but_not_the_write(void **state)
{
	struct client_call *first = begin("key", "one"), *leaves, *stays;

	await_send();
	leaves = begin("key", "one");
	stays = begin("key", "one");
	while (!leaves->request->waiter.is_sitting || !stays->request->waiter.is_sitting)
		turn();
	flow_gone(first->request);
	flow_gone(leaves->request);
	assert_int_equal(result_of(leaves)->outcome, OUTCOME_RUNNING);
	respond(SENDING_ANSWERED, STR("ticket 1"));
	assert_text(result_of(stays)->body, STR("ticket 1"));
	assert_int_equal(result_of(first)->state, STATE_COMPLETED);
	assert_int_equal(world.sends, 1);
}

static void test_only_the_owner_finds_and_cancels(void **state)
{
	struct operation_id id = write_once(SENDING_NEVER_LEFT, STR(""))->id;
	struct status_query *other = query_by("bob", id);
	struct status_query *find = query_by("alice", id), *cancel = query_by("alice", id);

	status_query_cancel(other);
	assert_int_equal(result_of(other->owner)->problem.problem, PROBLEM_NOT_FOUND);
	status_query_find(find, 0);
	assert_int_equal(result_of(find->owner)->state, STATE_QUEUED);
	status_query_cancel(cancel);
	assert_int_equal(result_of(cancel->owner)->state, STATE_CANCELLED);
}

static void test_expired_credential_leaves_no_waiter_behind(void **state)
{
	struct status_query *query = query_by("alice", write_once(SENDING_NEVER_LEFT, STR(""))->id);

	status_query_find(query, WAIT_MS);
	query->caller.expires_ms = 1; /* expires during the first read of the store */
	assert_int_equal(result_of(query->owner)->problem.problem, PROBLEM_UNAUTHENTICATED);
	assert_int_equal(atomic_load(&world.gate.waiting.count), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_retry_replays_and_changed_body_conflicts),
		TEST(test_missing_key_sends_nothing),
		TEST(test_transport_classifies_the_response),
		TEST(test_only_an_unsent_write_is_sent_again),
		TEST(test_oversized_response_is_not_retained),
		TEST(test_disconnect_ends_the_wait_but_not_the_write),
		TEST(test_only_the_owner_finds_and_cancels),
		TEST(test_expired_credential_leaves_no_waiter_behind),
	};

	require(client_init_process() == 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
