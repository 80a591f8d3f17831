/* Asynchronous jobs, the uncertainty flag, and references that a probe found. */
#include "ruled.h"

static struct store_operation sent(struct world *world, const char *key, char lock,
				   enum operation_event event)
{
	struct store_operation operation =
		ruled_done(world, ruled_queue(ruled_claim(world, key), lock));
	struct store_command *settle = world_settle(world, &operation, event);

	settle->move.schedule.next_ms = world->now_ms + DAY_MS;
	if (event == EVENT_ACCEPTED) {
		settle->move.answer = (struct store_answer){.status = 202, .is_kept = true};
		settle->operation.job.state = STR("pending");
	}
	assert_int_equal(world_do(world, settle), 0);
	return operation;
}

static struct store_command *move(struct world *world, const struct store_operation *operation,
				  enum operation_event event)
{
	struct store_command *command = world_command(world, STORE_MOVE);

	command->operation.id = operation->id;
	command->move.any_epoch = true;
	command->move.event = event;
	return command;
}

static void job_survives_a_restart(void **state)
{
	static struct world world;
	char directory[STORE_DIRECTORY_SIZE];
	struct store_operation job;
	struct store_command *found;

	world_directory(directory);
	assert_int_equal(world_open(&world, directory), 0);
	job = sent(&world, "job", 'x', EVENT_ACCEPTED);
	ruled_done(&world, ruled_claim(&world, "interrupted"));
	world_close(&world);
	assert_int_equal(world_open(&world, directory), 0);
	assert_int_equal(world.interrupted, 1);
	found = world_find_id(&world, &job.id, "acme");
	assert_int_equal(found->operation.state, STATE_RUNNING);
	assert_int_equal(found->operation.answer.status, 202);
	assert_str(found->operation.job.state, "pending");
	assert_true(found->view.holds_lock);
	assert_int_equal(ruled_looked(&world, 10)->take.errand_count, 1);
	assert_int_equal(ruled_taken(&world, 10)->take.errand_count, 0);
	world_close(&world);
	world_remove(directory);
}

static void job_is_never_sent_again(void **state)
{
	struct world *world = world_of(state);
	struct store_operation job = sent(world, "job", 'x', EVENT_ACCEPTED);

	assert_int_equal(world_do(world, world_settle(world, &job, EVENT_NOT_SENT)), STORE_LOST);
	assert_int_equal(world_do(world, world_settle(world, &job, EVENT_SUCCEEDED)), STORE_LOST);
	assert_int_equal(world_do(world, move(world, &job, EVENT_NOT_SENT)), STORE_LOST);
	assert_true(ruled_moved(world, &job, EVENT_LOST_SIGHT)->operation.was_uncertain);
	assert_int_equal(world_do(world, move(world, &job, EVENT_RESENT)), STORE_LOST);
}

static void only_a_successful_job_keeps_its_response(void **state)
{
	struct world *world = world_of(state);
	struct store_operation job = sent(world, "bad", 'x', EVENT_ACCEPTED);

	ruled_moved(world, &job, EVENT_JOB_CANCELLED);
	assert_int_equal(ruled_found(world, &job)->operation.answer.status, 0);
	job = sent(world, "good", 'x', EVENT_ACCEPTED);
	ruled_moved(world, &job, EVENT_SUCCEEDED);
	assert_int_equal(ruled_found(world, &job)->operation.answer.status, 202);
	assert_int_equal(ruled_looked(world, 10)->take.due_ms, 0);
}

static void only_an_operator_clears_uncertainty(void **state)
{
	struct world *world = world_of(state);
	struct store_operation lost = sent(world, "key", 'x', EVENT_LOST_SIGHT);
	struct store_command *resolve = move(world, &lost, EVENT_FOUND_NOT_DONE);

	ruled_moved(world, &lost, EVENT_FOUND_NOT_DONE);
	ruled_settled(world, &ruled_taken(world, 1)->take.errands[0].operation, EVENT_NOT_SENT);
	assert_true(ruled_found(world, &lost)->operation.was_uncertain);
	ruled_settled(world, &ruled_taken(world, 1)->take.errands[0].operation, EVENT_LOST_SIGHT);
	resolve->attempt.by = ACTOR_OPERATOR;
	assert_int_equal(world_do(world, resolve), 0);
	assert_false(ruled_found(world, &lost)->operation.was_uncertain);
}

static int probe_finds(struct world *world, const char *key, const char *path,
		       enum operation_event event)
{
	struct store_command *command = ruled_claim(world, key);
	struct store_operation operation;

	command->operation.path = str_from(path);
	operation = ruled_done(world, command);
	ruled_settled(world, &operation, EVENT_LOST_SIGHT);
	command = move(world, &operation, event);
	command->move.checks_reference = true;
	command->operation.reference = STR("1");
	return world_do(world, command);
}

static void reference_belongs_to_one_operation(void **state)
{
	struct world *world = world_of(state);

	assert_int_equal(probe_finds(world, "k1", "/a", EVENT_FOUND_DONE), 0);
	assert_int_equal(probe_finds(world, "k2", "/A", EVENT_FOUND_DONE), STORE_REUSED);
	assert_int_equal(probe_finds(world, "k3", "/b", EVENT_FOUND_DONE), 0);
	assert_int_equal(probe_finds(world, "k4", "/c", EVENT_FOUND_FAILED), STORE_REUSED);
}

static void reference_lists_operations_with_and_without_an_action(void **state)
{
	static const char *const keys[] = {"k0", "k1", "k2", "k3", "k4"};
	struct world *world = world_of(state);
	struct store_command *list = world_command(world, STORE_LIST);

	for (int i = 0; i < 5; i++) {
		struct store_command *command = world_claim(world, "acme", keys[i], 'a');

		command->operation.action = i % 2 ? STR("tickets.create") : STR("");
		assert_int_equal(world_do(world, command), 0);
		command = world_settle(world, &command->operation, EVENT_SUCCEEDED);
		command->operation.reference = i < 4 ? STR("wanted") : STR("other");
		assert_int_equal(world_do(world, command), 0);
	}
	list->page.limit = 10;
	list->list.filter_reference = STR("wanted");
	assert_int_equal(world_do(world, list), 0);
	assert_int_equal(list->list.found_count, 4);
	for (int i = 0; i < 4; i++)
		assert_str(list->list.found[i].token, keys[3 - i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(job_survives_a_restart),
		WORLD_TEST(job_is_never_sent_again),
		WORLD_TEST(only_a_successful_job_keeps_its_response),
		WORLD_TEST(only_an_operator_clears_uncertainty),
		WORLD_TEST(reference_belongs_to_one_operation),
		WORLD_TEST(reference_lists_operations_with_and_without_an_action),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
