/* Reads and ends batches of enqueued requests, and purges the SQL functions' tables. */
#include "gate/peers/internal.h"

#include "store/postgres/intake.h"

enum {
	BATCH_BYTES = 1024 * 1024, /* and one more request */
	BATCH_MEMORY = 16 * BATCH_BYTES,
	PROBLEM_MAX = 1024 * 1024,
	PURGE_MS = 1000,
	PURGE_ROWS = 1000,
};

void intake_clear(struct intake *intake)
{
	for (int i = 0; i < intake->count; i++) {
		arena_fini(&intake->requests[i].mem);
		buf_fini(&intake->requests[i].problem);
	}
	arena_fini(&intake->mem);
	intake->count = 0;
}

static void run_on_worker(struct loop_post *post)
{
	struct intake *intake = list_entry(post, struct intake, post);
	int count = intake->count;

	for (int i = 0; i < count; i++)
		intake_begin(intake->gate->workers, &intake->requests[i]);
}

/* The workers have started by the time the control loop runs. */
static void run_on_control(struct loop_post *post)
{
	struct intake *intake = list_entry(post, struct intake, post);

	station_post(&intake->gate->workers->station, post, run_on_worker);
}

static void begin_batch(struct intake *intake, struct pg_connection *db)
{
	struct pg_intake_row rows[INTAKE_BATCH_MAX];
	int count;

	arena_init(&intake->mem, BATCH_MEMORY);
	count = pg_intake_read_due(db, INTAKE_BATCH_MAX, BATCH_BYTES, &intake->mem, rows);
	for (; intake->count < count; intake->count++) {
		const struct pg_intake_row *row = &rows[intake->count];
		struct intake_request *item = &intake->requests[intake->count];

		*item = (struct intake_request){.intake = intake,
						.row = row->id,
						.account = row->account,
						.token = row->token,
						.role = row->role,
						.head = row->head,
						.body = row->body};
		buf_init(&item->problem, PROBLEM_MAX);
	}
	if (!intake->count)
		return;
	atomic_store(&intake->unfinished, intake->count);
	station_post(&intake->gate->control, &intake->post, run_on_control);
}

static void log_if_failed(struct peers *peers, int r)
{
	if (r < 0)
		log_note(peers->gate->log, LOG_WARNING, "store_statement_failed", "why",
			 peers->db.why);
}

static void end_batch(struct peers *peers)
{
	struct pg_connection *db = &peers->db;

	pg_begin(db);
	for (int i = 0; i < peers->intake.count; i++) {
		const struct intake_request *item = &peers->intake.requests[i];
		struct str problem = item->problem.is_spoiled ? STR("{}") : buf_str(&item->problem);

		if (item->result == INTAKE_ACCEPTED)
			pg_intake_accept(db, item->row, &item->operation);
		else if (item->result == INTAKE_REFUSED)
			pg_intake_refuse(db, item->row, problem);
		else
			pg_intake_defer(db, item->row, problem);
	}
	log_if_failed(peers, pg_commit(db));
}

static void purge(struct peers *peers)
{
	int64_t now_ms = env_monotonic_ms(peers->gate->env);
	int r;

	if (now_ms < peers->intake.purge_ms)
		return;
	r = pg_intake_purge(&peers->db, PURGE_ROWS);
	log_if_failed(peers, r);
	peers->intake.purge_ms = r > 0 ? now_ms : now_ms + PURGE_MS;
}

bool intake_poll(struct peers *peers)
{
	struct intake *intake = &peers->intake;

	if (atomic_load(&intake->unfinished))
		return true;
	if (intake->count)
		end_batch(peers);
	intake_clear(intake);
	if (!cluster_status(peers->cluster).is_leader || atomic_load(&peers->gate->is_draining))
		return false;
	purge(peers);
	intake->gate = peers->gate;
	begin_batch(intake, &peers->db);
	return intake->count > 0;
}
