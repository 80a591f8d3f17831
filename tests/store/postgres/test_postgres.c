/* Several stores on one PostgreSQL database, and that database's failures. Run by on-postgres. */
#include "store/postgres/ledger.h"

#include "ruled.h"

#include "store/logic/keys/old_keys.h"

#include <stdio.h>
#include <unistd.h>

enum { GATEWAYS = 3, RACES = 60, POLL_US = 10000, POLLS_MAX = 6000, SHORT_LEASE_MS = 4000 };

#define AWAIT(condition)                                                                           \
	for (int polls = 0; !(condition); usleep(POLL_US))                                         \
	assert_true(polls++ < POLLS_MAX)

static struct world worlds[GATEWAYS], *const a = &worlds[0], *const b = &worlds[1];
static char directory[STORE_DIRECTORY_SIZE];
static struct pg_connection db;

static void sql(const char *text)
{
	if (pg_script(&db, text) != 0)
		fail_msg("%s", db.why);
}

static int set_up(void **state)
{
	world_directory(directory);
	for (int i = 0; i < GATEWAYS; i++) {
		worlds[i].now_ms = 0;
		assert_int_equal(world_open(&worlds[i], directory), 0);
	}
	assert_int_equal(pg_connect(&db, test_postgres_url()), 0);
	sql("CREATE SCHEMA faults");
	return 0;
}

static int tear_down(void **state)
{
	test_postgres_options = (struct pg_options){0};
	for (int i = 0; i < GATEWAYS; i++)
		world_close(&worlds[i]);
	sql("SET LOCAL lock_timeout = 0; DROP SCHEMA faults CASCADE");
	pg_disconnect(&db);
	world_remove(directory);
	return 0;
}

static int reopen(struct world *world)
{
	world_close(world);
	return world_open(world, directory);
}

static struct pg_ledger *engine_of(struct world *world)
{
	return list_entry(world->script.engine, struct pg_ledger, base.engine);
}

static enum operation_state state_of(struct world *world, const struct store_operation *operation)
{
	return ruled_found(world, operation)->operation.state;
}

static uint64_t count_of(struct world *world, enum operation_state state)
{
	struct store_command *count = world_command(world, STORE_COUNT_STATES);

	assert_int_equal(world_do(world, count), 0);
	return count->counts[state];
}

/* All gateways claim at once, RACES times. Each claim wins or ends with `refusal`. */
static int race(void (*prepare)(struct store_command *, char round, char gateway), int refusal)
{
	struct store_command *claims[RACES * GATEWAYS];
	int won = 0;

	for (int i = 0; i < RACES * GATEWAYS; i++) {
		struct world *world = &worlds[i % GATEWAYS];

		claims[i] = ruled_claim(world,
					arena_printf(&world->mem, "%03d-%d", i / GATEWAYS, i).at);
		prepare(claims[i], (char)(1 + i / GATEWAYS), (char)(i % GATEWAYS));
		world_submit(world, claims[i]);
		for (int k = 0; (i + 1) % (4 * GATEWAYS) == 0 && k < GATEWAYS; k++)
			world_wait(&worlds[k], 4);
	}
	for (int i = 0; i < RACES * GATEWAYS; i++) {
		if (claims[i]->result != 0)
			assert_int_equal(claims[i]->result, refusal);
		won += claims[i]->result == 0;
	}
	assert_int_equal(count_of(b, STATE_RUNNING) + count_of(a, STATE_QUEUED), won);
	return won;
}

static void same_key(struct store_command *claim, char round, char gateway)
{
	claim->operation.token.len = 3;
}

static void one_gateway_wins_a_key(void **state)
{
	assert_int_equal(race(same_key, STORE_EXISTS), RACES);
}

static void same_business_key(struct store_command *claim, char round, char gateway)
{
	ruled_unique(claim, round);
}

static void one_gateway_wins_a_business_key(void **state)
{
	assert_int_equal(race(same_business_key, STORE_EXISTS), RACES);
}

static void same_global_lock(struct store_command *claim, char round, char gateway)
{
	ruled_lock(claim, round)->operation.account.len -= (size_t)gateway;
}

static void one_account_wins_a_global_lock(void **state)
{
	assert_int_equal(race(same_global_lock, STORE_LOCKED), RACES);
}

static void same_budget(struct store_command *claim, char round, char gateway)
{
	ruled_budget(claim, 'b', 10);
}

static void a_budget_is_never_overspent(void **state)
{
	ruled_open_budget(a, "opener", 'b', 1005);
	assert_int_equal(race(same_budget, STORE_OVER_BUDGET), 100);
}

static void a_contended_lock_changes_hands(void **state)
{
	struct store_command *last[GATEWAYS] = {0};
	uint64_t fence = 0;

	for (int round = 0; round < RACES; round++) {
		for (int i = 0; i < GATEWAYS; i++) {
			struct world *world = &worlds[i];
			const char *key = arena_printf(&world->mem, "%d-%d", round, i).at;

			if (last[i] && last[i]->fence)
				last[i] = world_settle(world, &last[i]->operation, EVENT_SUCCEEDED);
			else
				last[i] = ruled_lock(ruled_claim(world, key), 'l');
			world_submit(world, last[i]);
		}
		for (int i = 0; i < GATEWAYS; i++) {
			world_wait(&worlds[i], 1);
			if (last[i]->result != 0)
				assert_int_equal(last[i]->result, STORE_LOCKED);
			else if (last[i]->kind == STORE_CLAIM)
				assert_int_equal(last[i]->fence, ++fence);
		}
		assert_true(count_of(a, STATE_RUNNING) <= 1);
	}
	assert_true(fence >= RACES / 2);
}

static void same_origin(struct store_command *claim, char round, char gateway)
{
	claim->operation.account.len -= (size_t)gateway;
	claim->operation.origin = (struct store_origin){ORIGIN_TRACKED, ruled_hash('o', round), 7};
}

static void a_changed_credential_is_detected(void **state)
{
	assert_int_equal(race(same_origin, STORE_CREDENTIAL_CHANGED), RACES);
}

static void queued(struct store_command *claim, char round, char gateway)
{
	ruled_outbox(claim);
}

/* Runs the same command on all gateways at once. */
static void run_everywhere(enum store_kind kind, struct store_command *out[GATEWAYS])
{
	for (int i = 0; i < GATEWAYS; i++) {
		out[i] = world_command(&worlds[i], kind);
		out[i]->operation.upstream = STR("default");
		if (kind == STORE_NOTICES)
			out[i]->notices.limit = 7;
		if (kind == STORE_TAKE)
			out[i]->take.limit = 7;
		world_submit(&worlds[i], out[i]);
	}
	for (int i = 0; i < GATEWAYS; i++) {
		world_wait(&worlds[i], 1);
		assert_int_equal(out[i]->result, 0);
	}
}

static void work_is_taken_and_purged_once(void **state)
{
	struct store_command *commands[GATEWAYS];
	uint64_t taken = 0, purged = 0;
	int total = race(queued, 0);

	for (int round = 0; round < total && count_of(a, STATE_QUEUED); round++) {
		run_everywhere(STORE_TAKE, commands);
		for (int i = 0; i < GATEWAYS; i++)
			for (size_t k = 0; k < commands[i]->take.errand_count; k++, taken++)
				assert_int_equal(
					ruled_settled(&worlds[i],
						      &commands[i]->take.errands[k].operation,
						      EVENT_SUCCEEDED)
						->result,
					0);
	}
	assert_int_equal(taken, total);
	for (int i = 0; i < GATEWAYS; i++)
		worlds[i].now_ms += DAY_MS + 1;
	for (int round = 0; round < total && count_of(a, STATE_COMPLETED); round++) {
		run_everywhere(STORE_PURGE, commands);
		for (int i = 0; i < GATEWAYS; i++)
			purged += commands[i]->purge.purged;
	}
	assert_int_equal(purged, total);
}

static void a_lock_queue_keeps_its_order_despite_clock_skew(void **state)
{
	struct store_operation line[3];

	b->now_ms += 500;
	line[0] = ruled_done(a, ruled_queue(ruled_claim(a, "holder"), 'l'));
	line[1] = ruled_done(b, ruled_queue(ruled_claim(b, "first"), 'l'));
	line[2] = ruled_done(a, ruled_queue(ruled_claim(a, "second"), 'l'));
	assert_int_equal(ruled_taken(b, 8)->take.errand_count, 0);
	ruled_settled(a, &line[0], EVENT_SUCCEEDED);
	for (int i = 1; i < 3; i++) {
		const struct store_command *take = ruled_taken(b, 8);

		assert_int_equal(take->take.errand_count, 1);
		assert_same_id(&take->take.errands->operation.id, &line[i].id);
		assert_int_equal(take->take.errands->fence, i + 1);
		ruled_settled(b, &take->take.errands->operation, EVENT_SUCCEEDED);
	}
}

static _Atomic bool must_pause, has_paused;

/* Stops a transaction between its first read and its locks. */
static void pause_after_begin(void *context, struct pg_writer *writer)
{
	(void)pg_wait(&writer->db);
	for (int polls = 0; must_pause && polls < POLLS_MAX; polls++) {
		has_paused = true;
		usleep(POLL_US);
	}
}

static void a_claim_that_began_earlier_does_not_stall_a_lock_queue(void **state)
{
	struct store_command *line[2];

	test_postgres_options.hooks = (struct pg_hooks){.begin = pause_after_begin};
	assert_int_equal(reopen(a), 0);
	b->now_ms += 1;
	line[0] = ruled_outbox(ruled_queue(ruled_claim(b, "first"), 'l'));
	line[1] = ruled_outbox(ruled_queue(ruled_claim(a, "second"), 'l'));
	ruled_done(a, ruled_claim(a, "unrelated"));
	count_of(a, STATE_QUEUED); /* the first sweep is over */
	must_pause = true;
	world_submit(a, line[1]);
	AWAIT(has_paused);
	ruled_done(b, line[0]);
	must_pause = false;
	world_wait(a, 1);
	assert_int_equal(line[1]->result, 0);
	for (int i = 0; i < 2; i++) {
		const struct store_command *take = ruled_taken(b, 8);

		assert_int_equal(take->take.errand_count, 1);
		assert_same_id(&take->take.errands->operation.id, &line[i]->operation.id);
		ruled_settled(b, &take->take.errands->operation, EVENT_SUCCEEDED);
	}
}

static void only_a_stopped_gateways_operations_become_unknown(void **state)
{
	struct store_operation alive = ruled_done(a, ruled_claim(a, "alive"));
	struct store_operation lost = ruled_done(b, ruled_claim(b, "lost"));

	assert_int_equal(reopen(b), 0);
	AWAIT(state_of(a, &lost) == STATE_UNKNOWN);
	assert_int_equal(state_of(b, &alive), STATE_RUNNING);
	assert_int_equal(world_do(b, world_settle(b, &lost, EVENT_NOT_SENT)), STORE_LOST);
	assert_int_equal(world_do(b, world_settle(b, &alive, EVENT_NOT_SENT)), STORE_LOST);
	assert_int_equal(world_do(a, world_settle(a, &alive, EVENT_SUCCEEDED)), 0);
}

static void an_expired_lease_stops_sending_but_accepts_late_responses(void **state)
{
	struct store_operation late, decided;

	sql("SET LOCAL lock_timeout = 0; CREATE TABLE faults.outage ();"
	    " CREATE FUNCTION faults.refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
	    " ASSERT NEW.lease_ms > 4000 OR NOT EXISTS (TABLE faults.outage); RETURN NEW; END $$;"
	    " CREATE TRIGGER refuse BEFORE INSERT ON counterfoil.owner"
	    " FOR EACH ROW EXECUTE FUNCTION faults.refuse()");
	test_postgres_options.lease_ms = SHORT_LEASE_MS;
	assert_int_equal(reopen(a), 0);
	test_postgres_options.lease_ms = 0;
	late = ruled_done(a, ruled_claim(a, "late"));
	decided = ruled_done(a, ruled_claim(a, "decided"));
	sql("INSERT INTO faults.outage DEFAULT VALUES");
	AWAIT(count_of(b, STATE_UNKNOWN) == 2);
	assert_false(permit_is_valid(late.permit));
	AWAIT(!store_is_healthy(a->store));
	assert_int_equal(world_do(a, ruled_claim(a, "refused")), FAIL_STORE);
	ruled_moved(b, &decided, EVENT_FOUND_FAILED);
	assert_int_equal(reopen(b), 0); /* takes over the expired gateway's writer row */

	sql("DELETE FROM faults.outage");
	AWAIT(store_is_healthy(a->store));
	assert_false(permit_is_valid(late.permit));
	assert_int_equal(world_do(a, world_settle(a, &decided, EVENT_SUCCEEDED)), STORE_LOST);
	assert_int_equal(world_do(a, world_settle(a, &late, EVENT_SUCCEEDED)), 0);
	assert_int_equal(ruled_found(b, &late)->operation.answer.status, 201);
	assert_int_equal(count_of(b, STATE_UNKNOWN) + count_of(b, STATE_RUNNING), 0);
	assert_true(permit_is_valid(ruled_done(b, ruled_claim(b, "refused")).permit));
}

static void interrupted_commits_are_resolved(void **state)
{
	int64_t fence = engine_of(a)->fence;

	sql("SET LOCAL lock_timeout = 0; CREATE SEQUENCE faults.commits;"
	    " CREATE FUNCTION faults.cut() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
	    " CASE nextval('faults.commits')"
	    "  WHEN 1 THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(5);"
	    "  WHEN 3 THEN RAISE WARNING 'canceling wait for synchronous replication';"
	    "  ELSE END CASE; RETURN NEW; END $$;"
	    " CREATE CONSTRAINT TRIGGER cut AFTER INSERT ON counterfoil.operation"
	    " INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION faults.cut()");
	ruled_done(a, ruled_claim(a, "rolled-back"));
	assert_int_equal(engine_of(a)->fence, fence + 1);
	ruled_done(a, ruled_claim(a, "committed"));
	assert_int_equal(engine_of(a)->fence, fence + 2);
	assert_int_equal(count_of(b, STATE_RUNNING), 2);
	assert_int_equal(world_do(b, ruled_claim(b, "rolled-back")), STORE_EXISTS);
	assert_int_equal(world_do(b, ruled_claim(b, "committed")), STORE_EXISTS);
}

static void a_database_that_lost_commits_is_refused(void **state)
{
	world_completed(a, "acme", "lost");
	sql("DELETE FROM counterfoil.name; UPDATE counterfoil.writer SET batch = batch - 1");
	assert_int_equal(world_do(a, ruled_claim(a, "lost")), FAIL_STORE);
	assert_false(store_is_healthy(a->store));
}

/* Takes an advisory lock in a transaction of `db`, as another gateway's batch does. */
static void hold_lock(int64_t number)
{
	pg_begin(&db);
	sql("SET LOCAL idle_in_transaction_session_timeout = 0");
	assert_int_equal(
		pg_get(&db, "SELECT pg_advisory_xact_lock($1)", PG_VALUES(PG_NUM(number)), NULL),
		0);
}

static void a_busy_command_does_not_delay_its_batch(void **state)
{
	struct store_operation held = ruled_done(a, ruled_claim(a, "held"));
	struct store_command *settle = world_settle(a, &held, EVENT_SUCCEEDED);
	struct store_command *other = ruled_claim(a, "other");

	hold_lock(id_op(&held.id));
	world_hold(a);
	world_submit(a, settle);
	world_submit(a, other);
	world_release(a);
	world_wait(a, 1);
	assert_int_equal(other->result, 0);
	assert_int_equal(world_do(b, ruled_claim(b, "held")), STORE_EXISTS);
	pg_rollback(&db);
	world_wait(a, 1);
	assert_int_equal(settle->result, 0);
}

/* `busy` needs that lock. Its batch commits without it, and it succeeds once the lock is free. */
static void assert_waits_alone(struct store_command *busy, int64_t lock, const char *token)
{
	struct store_command *other = ruled_claim(a, token);

	hold_lock(lock);
	world_hold(a);
	world_submit(a, other);
	world_submit(a, busy);
	world_release(a);
	world_wait(a, 1);
	assert_int_equal(other->result, 0);
	assert_int_equal(world_do(b, ruled_claim(b, token)), STORE_EXISTS);
	pg_rollback(&db);
	world_wait(a, 1);
	assert_int_equal(busy->result, 0);
}

static void a_claim_that_is_busy_after_writing_is_stored_once(void **state)
{
	struct store_command *claim = ruled_claim(a, "busy");
	const union pg_key alias = {ruled_hash('s', 's')};

	claim->claim.definitions.has_scoped_key = true;
	claim->claim.definitions.scoped_key = ruled_hash('s', 's');
	assert_waits_alone(claim, alias.number, "other");
	assert_int_equal(count_of(b, STATE_RUNNING), 2);
}

static void an_approval_waits_for_its_operation(void **state)
{
	struct store_operation asked = ruled_done(a, ruled_asking(ruled_claim(a, "asked"), 1));

	assert_waits_alone(ruled_answering(a, STORE_APPROVE, &asked, "ann"), id_op(&asked.id),
			   "other");
	assert_int_equal(state_of(b, &asked), STATE_QUEUED);
}

static void probe_results_of_one_action_take_turns(void **state)
{
	struct store_operation lost = ruled_done(a, ruled_claim(a, "lost"));
	struct store_command *move = world_command(a, STORE_MOVE);

	ruled_settled(a, &lost, EVENT_LOST_SIGHT);
	move->operation.id = lost.id;
	move->operation.reference = STR("ticket-7");
	move->move.event = EVENT_FOUND_DONE;
	move->move.any_epoch = move->move.checks_reference = true;
	assert_waits_alone(move, ~pg_token_name(engine_of(a), lost.action, lost.account).number,
			   "other");
	assert_int_equal(state_of(b, &lost), STATE_COMPLETED);
}

/* A claim of a project whose action has the same name as another server's. */
static int claim_in_project(const char *token)
{
	struct store_command *claim = ruled_unique(ruled_claim(b, token), 'u');
	struct old_keys keys = {.rules = &claim->claim.rules,
				.host = STR("a.test:443"),
				.run_host = STR("a.test"),
				.is_name_shared = true};

	claim->claim.declared = NULL;
	claim->claim.old_keys = &keys;
	return world_do(b, claim);
}

static void the_run_of_an_old_key_names_its_server(void **state)
{
	struct store_command *old = ruled_unique(ruled_claim(a, "old"), 'u');
	struct store_command *keep = world_command(a, STORE_KEEP);

	old->claim.declared = NULL;
	old->attempt.run = STR("run-1");
	ruled_done(a, old);
	assert_int_equal(claim_in_project("first"), STORE_SERVER_UNCLEAR);
	keep->keep.document =
		(struct store_document){DOCUMENT_RUN, STR("run-1"), STR("{\"server\":\"a.test\"}")};
	assert_int_equal(world_do(a, keep), 0);
	assert_int_equal(claim_in_project("second"), STORE_REUSED);
}

static void a_peer_stopped_mid_pipeline_loses_its_locks(void **state)
{
	struct store_operation held = ruled_done(a, ruled_claim(a, "held"));

	pg_begin(&db);
	assert_int_equal(pg_get(&db, "SELECT pg_advisory_xact_lock($1)",
				PG_VALUES(PG_NUM(id_op(&held.id))), NULL),
			 0);
	pg_send(&db, "SELECT 1", NULL);
	assert_int_equal(PQflush(db.link), 0);
	for (int tries = 0; world_do(a, world_settle(a, &held, EVENT_SUCCEEDED)) != 0; tries++)
		assert_true(tries < 5);
	assert_true(pg_commit(&db) < 0);
	assert_int_equal(pg_connect(&db, test_postgres_url()), 0);
}

static void probes_and_notifications_are_leased(void **state)
{
	struct store_operation unknown = ruled_done(a, ruled_claim(a, "unknown"));
	struct store_command *asking = ruled_asking(ruled_claim(a, "asked"), 1), *finds[2];
	struct store_command *notices[GATEWAYS];

	ruled_settled(a, &unknown, EVENT_LOST_SIGHT);
	for (int i = 0; i < 2; i++) {
		finds[i] = ruled_found(&worlds[i], &unknown);
		finds[i]->find.leases_probe = true;
		assert_int_equal(world_do(&worlds[i], finds[i]), i ? STORE_LOCKED : 0);
	}
	asking->approval.is_told = true;
	ruled_done(a, asking);
	assert_int_equal(reopen(a), 0);
	AWAIT(world_do(b, finds[1]) == 0);
	for (int round = 0; round < 2; round++) {
		size_t count = 0;

		run_everywhere(STORE_NOTICES, notices);
		for (int i = 0; i < GATEWAYS; i++) {
			count += notices[i]->notices.notice_count;
			assert_int_equal(reopen(&worlds[i]), 0);
		}
		assert_int_equal(count, 2); /* the unknown outcome and the approval request */
	}
}

static size_t take_due(struct world *world)
{
	struct store_command *due = world_command(world, STORE_DUE);

	due->operation.upstream = STR("default");
	due->take.limit = 1;
	assert_int_equal(world_do(world, due), 0);
	return due->take.errand_count;
}

static void a_probe_that_never_began_is_handed_over(void **state)
{
	struct store_operation unknown = ruled_done(a, ruled_claim(a, "unknown"));

	ruled_settled_until(a, &unknown, EVENT_LOST_SIGHT, -1);
	assert_int_equal(take_due(a), 1);
	assert_int_equal(take_due(b), 0);
	assert_int_equal(reopen(a), 0);
	AWAIT(take_due(b) == 1);
}

static uint64_t trips_at_begin, trips_of_commit;

static void note_begin(void *context, struct pg_writer *writer)
{
	trips_at_begin = writer->db.round_trips;
}

static int note_save(void *context, struct pg_writer *writer)
{
	trips_of_commit = writer->db.round_trips - trips_at_begin + 1;
	return 0;
}

static void claims_and_settlements_take_two_round_trips(void **state)
{
	test_postgres_options.hooks = (struct pg_hooks){.begin = note_begin, .save = note_save};
	assert_int_equal(reopen(a), 0);
	ruled_open_budget(a, "opener", 'b', 100);
	assert_int_equal(trips_of_commit, 2);
	for (char round = 1; round <= 3; round++) {
		struct store_command *claim = ruled_claim(a, (char[]){(char)('a' + round), 0});

		same_origin(claim, round, 0);
		if (round > 1)
			ruled_budget(ruled_queue(ruled_unique(claim, round), 'l'), 'b', 1);
		ruled_done(a, claim);
		assert_int_equal(trips_of_commit, 2);
		ruled_settled(a, &claim->operation, round == 2 ? EVENT_REFUSED : EVENT_SUCCEEDED);
		assert_int_equal(trips_of_commit, 2);
	}
}

static void errors_never_contain_the_password(void **state)
{
	static const char *const passwords[] = {"hunter2", "hunter2%zz", "x@hunter2", "hunter2/x",
						"x?hunter2"};
	static char url[512];

	test_postgres_options.url = url;
	for (size_t i = 0; i < sizeof(passwords) / sizeof(passwords[0]); i++) {
		snprintf(url, sizeof(url), "postgresql://counterfoil:%s%s", passwords[i],
			 strchr(test_postgres_url(), '@'));
		assert_int_equal(reopen(a), FAIL_STORE);
		assert_non_null(strstr(a->why, i ? "percent-encode" : "authentication failed"));
		assert_null(strstr(a->why, "hunter2"));
	}
}

static void a_newer_schema_is_refused(void **state)
{
	int r;

	sql("UPDATE counterfoil.schema_version SET version = version + 1");
	r = reopen(a);
	sql("UPDATE counterfoil.schema_version SET version = version - 1");
	assert_int_equal(r, FAIL_STORE);
	assert_non_null(strstr(a->why, "upgrade counterfoil"));
}

static void an_unreadable_schema_version_is_refused(void **state)
{
	for (int i = 0; i < GATEWAYS; i++)
		world_close(&worlds[i]);
	sql("SET LOCAL lock_timeout = 0;"
	    " ALTER TABLE counterfoil.schema_version RENAME version TO renamed");
	assert_int_equal(world_open(a, directory), FAIL_STORE);
	assert_non_null(strstr(a->why, "does not exist"));
	sql("ALTER TABLE counterfoil.schema_version RENAME renamed TO version");
	assert_int_equal(world_open(a, directory), 0);
}

static void asynchronous_replicas_need_an_opt_in(void **state)
{
	sql("SELECT pg_create_physical_replication_slot('standby', true)");
	assert_int_equal(reopen(a), FAIL_STORE);
	assert_non_null(strstr(a->why, "synchronous_standby_names"));
	AWAIT(!store_is_healthy(b->store));
	test_postgres_options.allows_async_replicas = true;
	assert_int_equal(reopen(a), 0);
	sql("SELECT pg_drop_replication_slot('standby')");
	AWAIT(store_is_healthy(b->store));
}

/* Zero would mean, for example, that there is no restore hold. */
static void a_missing_row_or_column_does_not_read_as_zero(void **state)
{
	int64_t first = 0, second = 0;

	assert_int_equal(pg_get(&db, "SELECT 1", NULL, PG_VALUES(PG(first), PG(second))),
			 FAIL_STORE);
	assert_int_equal(pg_read(db.rows, 1, NULL, PG_VALUES(PG(first))), FAIL_STORE);
	assert_int_equal(pg_read(db.rows, 0, NULL, PG_VALUES(PG(second))), 0);
	assert_int_equal(second, 1);
}

#define SHARED(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SHARED(one_gateway_wins_a_key),
		SHARED(one_gateway_wins_a_business_key),
		SHARED(one_account_wins_a_global_lock),
		SHARED(a_budget_is_never_overspent),
		SHARED(a_contended_lock_changes_hands),
		SHARED(a_changed_credential_is_detected),
		SHARED(work_is_taken_and_purged_once),
		SHARED(a_lock_queue_keeps_its_order_despite_clock_skew),
		SHARED(a_claim_that_began_earlier_does_not_stall_a_lock_queue),
		SHARED(only_a_stopped_gateways_operations_become_unknown),
		SHARED(an_expired_lease_stops_sending_but_accepts_late_responses),
		SHARED(interrupted_commits_are_resolved),
		SHARED(a_database_that_lost_commits_is_refused),
		SHARED(a_busy_command_does_not_delay_its_batch),
		SHARED(a_claim_that_is_busy_after_writing_is_stored_once),
		SHARED(an_approval_waits_for_its_operation),
		SHARED(probe_results_of_one_action_take_turns),
		SHARED(the_run_of_an_old_key_names_its_server),
		SHARED(a_peer_stopped_mid_pipeline_loses_its_locks),
		SHARED(probes_and_notifications_are_leased),
		SHARED(a_probe_that_never_began_is_handed_over),
		SHARED(claims_and_settlements_take_two_round_trips),
		SHARED(errors_never_contain_the_password),
		SHARED(a_newer_schema_is_refused),
		SHARED(an_unreadable_schema_version_is_refused),
		SHARED(a_missing_row_or_column_does_not_read_as_zero),
		SHARED(asynchronous_replicas_need_an_opt_in),
	};

	if (!test_postgres_url()) {
		fputs("run this with tests/store/on-postgres\n", stderr);
		return 2;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
