/*
 * Inject failures between the committer and the engine.
 *
 * The linker redirects committer_start() here (--wrap), where the engine's function table is
 * replaced before the store's thread starts. The product needs no hook for it.
 */
#include "faulty_store.h"

#include "base/err.h"
#include "store/postgres/postgres.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { HELD_POLL_US = 500, SHARED_MEMORY_MIN = 1 << 30 };

struct wrapper {
	struct engine_kind kind; /* first: engine->kind points here */
	const struct engine_kind *real;
	struct store_script *script;
	char directory[STORE_DIRECTORY_SIZE]; /* removed on close; empty: the test owns it */
};

static thread_local struct wrapper armed;

int real_committer_start(struct engine *take_engine, const struct env *env, struct log *log,
			 struct store **out_store) __asm__("__real_committer_start");
int faulty_committer_start(struct engine *take_engine, const struct env *env, struct log *log,
			   struct store **out_store) __asm__("__wrap_committer_start");

static struct wrapper *wrapper_of(struct engine *engine)
{
	return (struct wrapper *)engine->kind;
}

static void count_prefetched(struct engine *engine, const struct store_command *first)
{
	if (wrapper_of(engine)->real->prefetch)
		wrapper_of(engine)->real->prefetch(engine, first);
	for (; first; first = first->next)
		wrapper_of(engine)->script->prefetched++;
}

static int faulty_begin(struct engine *engine)
{
	wrapper_of(engine)->script->transactions++;
	while (wrapper_of(engine)->script->is_begin_held)
		usleep(HELD_POLL_US);
	return wrapper_of(engine)->real->begin(engine);
}

static uint64_t count_operations(struct engine *engine)
{
	uint64_t counts[STATE_COUNT], total = 0;

	engine->kind->count(engine, counts);
	for (int state = 0; state < STATE_COUNT; state++)
		total += counts[state];
	return total;
}

/* A claim fails after it has written its rows, so that the rollback has something to undo. */
static int faulty_apply(struct engine *engine, struct store_command *command)
{
	const struct store_script *script = wrapper_of(engine)->script;
	int r = wrapper_of(engine)->real->apply(engine, command);

	if (r != 0 || command->kind != STORE_CLAIM)
		return r;
	if (script->full_after && count_operations(engine) > script->full_after)
		return FAIL_STORE;
	if (script->poison && str_equal(command->operation.token, str_from(script->poison)))
		return FAIL_UNPLANNED;
	return 0;
}

static enum store_fault_kind current_fault(const struct store_script *script)
{
	for (int i = 0; i < script->fault_count; i++)
		if (script->faults[i].transaction == script->transactions)
			return script->faults[i].kind;
	return STORE_FAULT_NONE;
}

static int faulty_commit(struct engine *engine)
{
	const struct wrapper *wrapper = wrapper_of(engine);
	enum store_fault_kind fault = current_fault(wrapper->script);

	while (wrapper->script->is_held)
		usleep(HELD_POLL_US);
	if (fault == STORE_FAULT_NONE)
		return wrapper->real->commit(engine);
	if (fault == STORE_FAULT_UNCERTAIN_APPLIED)
		require(wrapper->real->commit(engine) == 0);
	else
		wrapper->real->rollback(engine);
	if (fault == STORE_FAULT_REFUSED)
		return FAIL_STORE;
	engine->doubts++;
	return FAIL_UNCERTAIN;
}

static void faulty_close(struct engine *engine)
{
	struct wrapper *wrapper = wrapper_of(engine);

	engine->kind = wrapper->real;
	engine->kind->close(engine);
	if (wrapper->directory[0])
		world_remove(wrapper->directory);
	free(wrapper);
}

int faulty_committer_start(struct engine *take_engine, const struct env *env, struct log *log,
			   struct store **out_store)
{
	if (armed.script) {
		struct wrapper *wrapper = malloc(sizeof(*wrapper));

		require(wrapper);
		*wrapper = armed;
		wrapper->real = take_engine->kind;
		wrapper->kind = *wrapper->real;
		wrapper->kind.prefetch = count_prefetched;
		wrapper->kind.begin = faulty_begin;
		wrapper->kind.apply = faulty_apply;
		wrapper->kind.commit = faulty_commit;
		wrapper->kind.close = faulty_close;
		take_engine->kind = &wrapper->kind;
		armed.script->engine = take_engine;
		armed.script = NULL;
	}
	return real_committer_start(take_engine, env, log, out_store);
}

void faulty_store_arm(struct store_script *script)
{
	armed = (struct wrapper){.script = script};
}

const char *test_postgres_url(void)
{
	return getenv("COUNTERFOIL_TEST_STORE_URL");
}

struct pg_options test_postgres_options;

/* Much faster than creating the schema again. */
static const char empty_sql[] =
	"DO $$ DECLARE t text; BEGIN"
	" FOR t IN SELECT tablename FROM pg_tables WHERE schemaname = 'counterfoil'"
	"  AND tablename <> 'schema_version' LOOP"
	"  EXECUTE CASE t"
	"   WHEN 'store' THEN 'UPDATE counterfoil.store SET legacy_op = 0, restored_ms = 0'"
	"   ELSE format('DELETE FROM counterfoil.%I', t) END;"
	" END LOOP; END $$";

void test_postgres_run(const char *sql)
{
	struct pg_connection db = {0};

	require(pg_connect(&db, test_postgres_url()) == 0);
	require(pg_script(&db, sql) == 0);
	pg_disconnect(&db);
}

int test_store_open(const char *directory, const struct store_options *options,
		    const struct env *env, struct log *log, struct store **out_store,
		    uint64_t *out_interrupted, char *why, size_t why_size)
{
	static char current[STORE_DIRECTORY_SIZE];
	struct pg_options postgres = test_postgres_options;

	if (!test_postgres_url())
		return store_open_sqlite(directory, options, env, log, out_store, out_interrupted,
					 why, why_size);
	if (strcmp(current, directory) != 0)
		test_postgres_run(empty_sql);
	snprintf(current, sizeof(current), "%s", directory);
	postgres.url = postgres.url ? postgres.url : test_postgres_url();
	postgres.vault = options ? options->vault : NULL;
	return store_open_postgres(&postgres, env, log, out_store, out_interrupted, why, why_size);
}

int faulty_store_open(struct store_script *script, const struct env *env, struct log *log,
		      struct store **out_store)
{
	uint64_t interrupted;
	char why[512];
	int r;

	faulty_store_arm(script);
	world_directory(armed.directory);
	r = test_store_open(armed.directory, NULL, env, log, out_store, &interrupted, why,
			    sizeof(why));
	if (r != 0) {
		fprintf(stderr, "%s\n", why);
		world_remove(armed.directory);
	}
	faulty_store_arm(NULL);
	return r;
}

/* Prefer tmpfs: fsync is free there, and a killed process leaves the same files as on a disk. */
void world_directory(char out[STORE_DIRECTORY_SIZE])
{
	struct statvfs memory;
	bool fits = access("/dev/shm", W_OK) == 0 && statvfs("/dev/shm", &memory) == 0 &&
		    (uint64_t)memory.f_bavail * memory.f_frsize >= SHARED_MEMORY_MIN;

	snprintf(out, STORE_DIRECTORY_SIZE, "%s/counterfoil-store-XXXXXX",
		 fits ? "/dev/shm" : "/tmp");
	require(mkdtemp(out));
}

static int remove_one(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
	return remove(path);
}

void world_remove(const char *directory)
{
	nftw(directory, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}
