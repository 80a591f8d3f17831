/* Shows that a line behind a full pipe leaves only while its lease holds, and never in part. */
#include "../net/net_test.h"
#include "mcp/process/channel.h"

enum { FILLER_SIZE = 1024 * 1024, LEASE_MS = 3600 * 1000, TURNS_MAX = 10000 };

struct world {
	struct twin twin;
	struct loop loop;
	struct loop_task changed;
	struct mcp_channel channel;
	struct lease lease;
	struct mcp_ticket filler, write;
	struct buf received;
	int peer_fd;
};

static void ignore_change(struct loop_task *task)
{
}

/* Leaves "write" and "after" queued behind a line that the pipe has taken in part. */
static int set_up(void **state)
{
	static char filler[FILLER_SIZE];
	struct world *world = calloc(1, sizeof(*world));
	int fds[2];

	twin_init(&world->twin);
	assert_int_equal(loop_init(&world->loop, &world->twin.env, NULL), 0);
	assert_int_equal(pipe2(fds, O_NONBLOCK), 0);
	loop_task_init(&world->changed, ignore_change);
	world->channel = (struct mcp_channel){.loop = &world->loop, .changed = &world->changed};
	world->peer_fd = fds[0];
	mcp_channel_open(&world->channel, -1, fds[1]);
	buf_init(&world->received, (size_t)2 * FILLER_SIZE);
	lease_extend(&world->lease, lease_clock_ms() + LEASE_MS);
	world->filler.permit = world->write.permit = lease_permit(&world->lease);
	memset(filler, 'x', sizeof(filler));
	assert_true(
		mcp_channel_send(&world->channel, str_of(filler, sizeof(filler)), &world->filler));
	assert_true(mcp_channel_send(&world->channel, STR("write"), &world->write));
	assert_true(mcp_channel_send(&world->channel, STR("after"), NULL));
	assert_true(world->filler.has_left && !world->write.has_left);
	*state = world;
	return 0;
}

static int tear_down(void **state)
{
	struct world *world = *state;

	while (!mcp_channel_close(&world->channel))
		turn(&world->loop);
	loop_task_cancel(&world->changed);
	loop_fini(&world->loop);
	close(world->peer_fd);
	buf_fini(&world->received);
	free(world);
	return 0;
}

static void assert_peer_reads(struct world *world, struct str after_filler)
{
	for (int i = 0; i < TURNS_MAX; i++) {
		char piece[4096];
		ssize_t n = read(world->peer_fd, piece, sizeof(piece));

		if (n > 0)
			buf_append(&world->received, piece, (size_t)n);
		else if (world->channel.backlog)
			turn(&world->loop);
		else
			break;
	}
	assert_true(
		str_equal(str_from_index(buf_str(&world->received), FILLER_SIZE), after_filler));
	assert_null(world->write.queued);
}

static void lines_leave_in_order_while_the_lease_holds(void **state)
{
	struct world *world = *state;

	assert_peer_reads(world, STR("\nwrite\nafter\n"));
	assert_true(world->write.has_left);
}

static void an_expired_lease_drops_only_the_unstarted_line(void **state)
{
	struct world *world = *state;

	lease_extend(&world->lease, 0);
	assert_peer_reads(world, STR("\nafter\n"));
	assert_false(world->write.has_left);
}

static void a_regained_lease_does_not_cover_an_old_line(void **state)
{
	struct world *world = *state;

	lease_extend(&world->lease, 0);
	lease_extend(&world->lease, lease_clock_ms() + LEASE_MS);
	assert_peer_reads(world, STR("\nafter\n"));
}

static void only_an_unstarted_line_can_be_withdrawn(void **state)
{
	struct world *world = *state;

	mcp_channel_withdraw(&world->channel, &world->filler);
	mcp_channel_withdraw(&world->channel, &world->write);
	assert_peer_reads(world, STR("\nafter\n"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(lines_leave_in_order_while_the_lease_holds),
		TEST(an_expired_lease_drops_only_the_unstarted_line),
		TEST(a_regained_lease_does_not_cover_an_old_line),
		TEST(only_an_unstarted_line_can_be_withdrawn),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
