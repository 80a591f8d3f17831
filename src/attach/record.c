/*
 * Records an agent run: a document that GET /api/runs lists, and an audit entry at each end. No
 * request waits for these records or depends on them.
 */
#include "attach/record.h"

#include "attach/hub.h"
#include "gate/flow/request.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define REMOTE_PREFIX "proxy_" /* sorts before the IDs of local runs */

enum {
	RUNS_KEPT = 2000, /* each of local and remote ones; the audit log has the older ones */
	PRUNE_EVERY = 100,
	UPDATES_MAX = 1000, /* with this many waiting, a new run gets audit entries only */
	RECORD_MEMORY = 64 * 1024 * 1024, /* pruning loads all of them */
	REMOTE_DIGEST_SIZE = 16,
};

/* A store command that nobody waits for. It holds a generation, so shutdown does. */
struct update {
	struct store_command command;
	struct arena mem;
	bool has_failed; /* to copy a string */
	struct attach_hub *hub;
	struct generation *generation;
};

/* Empty without memory. */
static struct str copy(struct arena *mem, struct str text)
{
	struct str copied = arena_str(mem, text);

	return copied.at ? copied : STR("");
}

static struct str update_copy(struct update *update, struct str text)
{
	struct str copied = copy(&update->mem, text);

	update->has_failed |= copied.len != text.len;
	return copied;
}

static void update_free(struct store_command *command)
{
	struct update *update = list_entry(command, struct update, command);

	update->hub->run_updates--;
	arena_fini(&update->mem);
	generation_drop(update->generation);
	free(update);
}

static struct update *update_new(struct attach_hub *hub, enum store_kind kind, struct str id)
{
	struct update *update = hub->worker->is_drained ? NULL : calloc(1, sizeof(*update));

	if (!update)
		return NULL;
	arena_init(&update->mem, RECORD_MEMORY);
	hub->run_updates++;
	update->hub = hub;
	update->generation = hub->worker->generation;
	generation_hold(update->generation);
	update->command = (struct store_command){
		.kind = kind,
		.mem = &update->mem,
		.done = update_free,
		.keep.document = {.kind = DOCUMENT_RUN, .name = update_copy(update, id)},
	};
	return update;
}

static void submit(struct update *update)
{
	if (update && update->has_failed)
		update_free(&update->command);
	else if (update)
		gate_ask(&update->hub->worker->station, &update->command);
}

static int compare_updates(const void *left, const void *right)
{
	const struct store_document *one = left, *other = right;

	return (one->updated_ms > other->updated_ms) - (one->updated_ms < other->updated_ms);
}

/* The IDs of local runs sort by time. */
static void drop_oldest(struct store_command *command)
{
	struct attach_hub *hub = list_entry(command, struct update, command)->hub;
	struct store_document *runs = command->kept.documents;
	size_t count = command->result == 0 ? command->kept.document_count : 0, remote = 0;

	hub->is_listing_runs = false;
	while (remote < count && str_starts_with(runs[remote].name, STR(REMOTE_PREFIX)))
		remote++;
	if (remote)
		qsort(runs, remote, sizeof(*runs), compare_updates);
	for (size_t i = 0; i < count; i++) {
		if (i + RUNS_KEPT < (i < remote ? remote : count))
			submit(update_new(hub, STORE_DROP, runs[i].name));
	}
	update_free(command);
}

/* Runs once a new run is saved. Any earlier, the listing would miss those still queued. */
static void prune(struct store_command *saved)
{
	struct attach_hub *hub = list_entry(saved, struct update, command)->hub;
	struct update *update = hub->is_listing_runs ? NULL : update_new(hub, STORE_KEPT, STR(""));

	if (update) {
		update->command.done = drop_oldest;
		hub->is_listing_runs = !update->has_failed;
	}
	submit(update);
	update_free(saved);
}

/* The position sorts among the IDs of local runs. */
static void write_remote(struct json_writer *json, const struct run_record *run)
{
	char position[RUN_ID_SIZE];

	run_record_write_id(run->hub->worker->gate->env, run->started_ms, position);
	json_pair(json, "id", run->id);
	json_pair(json, "position", str_from(position));
}

static void save_document(const struct run_record *run, const struct store_administration *entry,
			  int64_t ended_ms)
{
	struct update *update =
		update_new(run->hub, STORE_KEEP, run->name.len ? run->name : run->id);
	struct json_writer json;
	struct buf out;

	if (!update)
		return;
	json_begin_object(&json, &out, STORE_DOCUMENT_VALUE_MAX);
	if (run->name.len)
		write_remote(&json, run);
	json_pair(&json, "client", run->client);
	json_pair(&json, "client_version", run->version);
	json_pair(&json, "server", run->server);
	if (run->task.len)
		json_pair(&json, "task", run->task);
	json_pair(&json, "account", run->account);
	json_pair(&json, "agent", run->agent);
	json_pair(&json, "gateway", str_from(run->hub->worker->gate->id));
	json_put_time(&json, "started", run->started_ms);
	if (ended_ms)
		json_put_time(&json, "ended", ended_ms);
	if (run->write_count) {
		json_put_integer(&json, "write_count", run->write_count);
		json_put_integer(&json, "replay_count", run->replay_count);
		json_put_integer(&json, "refusal_count", run->refusal_count);
		json_put_integer(&json, "made_count", run->made_count);
		json_put_integer(&json, "failure_count", run->failure_count);
	}
	if (run->has_jobs)
		json_put_boolean(&json, "has_jobs", true);
	if (run->report.len)
		json_put_raw(&json, "attention", buf_str(&run->report));
	if (run->replays.len)
		json_put_raw(&json, "replayed", buf_str(&run->replays));
	json_close_object(&json);
	update->command.keep.document.value = update_copy(update, buf_str(&out));
	update->has_failed |= out.is_spoiled;
	buf_fini(&out);
	update->command.keep.administration = (struct store_administration){
		.event = entry->event,
		.subject = update_copy(update, run->id),
		.account = update_copy(update, entry->account),
		.agent = update_copy(update, entry->agent),
		.by = entry->by,
		.why = update_copy(update, entry->why),
	};
	update->command.keep.must_be_new = run->name.len && !ended_ms;
	if (entry->event && (!ended_ms || run->name.len) &&
	    run->hub->run_count++ % PRUNE_EVERY == 0)
		update->command.done = prune;
	submit(update);
}

/* `event` NULL: no audit entry. `ended_ms` 0: it has not ended. */
static void save(const struct run_record *run, const char *event, int64_t ended_ms)
{
	const struct store_administration entry = {
		.event = event,
		.subject = run->id,
		.account = run->account,
		.agent = run->agent,
		.by = STR("caller"),
		.why = run->client,
	};

	if (run->has_document)
		save_document(run, &entry, ended_ms);
	else if (event)
		store_tell_administration(run->hub->worker->gate->store, &entry);
}

void run_record_write_id(const struct env *env, int64_t started_ms, char out[RUN_ID_SIZE])
{
	uint32_t random;

	env_random(env, &random, sizeof(random));
	snprintf(out, RUN_ID_SIZE, "run_%011" PRIx64 "%08" PRIx32, (uint64_t)started_ms, random);
}

struct run_record *run_record_open(struct run_record facts)
{
	struct run_record *run = malloc(sizeof(*run));
	struct str *const texts[] = {&facts.id,	    &facts.client,    &facts.version,
				     &facts.server, &facts.task,      &facts.account,
				     &facts.agent,  &facts.credential};

	if (!run)
		return NULL;
	arena_init(&facts.mem, RECORD_MEMORY);
	buf_init(&facts.report, STORE_DOCUMENT_VALUE_MAX);
	buf_init(&facts.replays, STORE_DOCUMENT_VALUE_MAX);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		*texts[i] = copy(&facts.mem, *texts[i]);
	facts.has_document = facts.hub->run_updates < UPDATES_MAX;
	*run = facts;
	save(run, "run_started", 0);
	return run;
}

void run_record_save_remote(struct run_record run)
{
	char name[sizeof(REMOTE_PREFIX) + 2 * (size_t)REMOTE_DIGEST_SIZE] = REMOTE_PREFIX;
	struct hasher hasher = hasher_of(run.account);
	struct hash digest;

	hasher_add_part(&hasher, run.task);
	hasher_add_part(&hasher, run.id);
	hasher_end(&hasher, &digest);
	hex_write(digest.bytes, REMOTE_DIGEST_SIZE, name + strlen(REMOTE_PREFIX));
	run.name = str_from(name);
	run.has_document = run.hub->run_updates < UPDATES_MAX;
	if (!run.hub->worker->is_drained)
		save(&run, run.ended_ms ? "run_ended" : "run_started", run.ended_ms);
}

void run_record_name(struct run_record *run, struct str client)
{
	run->client = copy(&run->mem, client);
	save(run, NULL, 0);
}

void run_record_report(struct run_record *run, struct str json, struct str replays)
{
	if (str_equal(json, buf_str(&run->report)) && str_equal(replays, buf_str(&run->replays)))
		return;
	buf_clear(&run->replays);
	buf_clear(&run->report);
	if (buf_append_str(&run->report, json) == 0 && buf_append_str(&run->replays, replays) == 0)
		save(run, NULL, run->ended_ms);
}

void run_record_end(struct run_record *run, int64_t ended_ms)
{
	run->ended_ms = ended_ms;
	save(run, "run_ended", ended_ms);
}

void run_record_free(struct run_record *run)
{
	if (!run)
		return;
	buf_fini(&run->report);
	buf_fini(&run->replays);
	arena_fini(&run->mem);
	free(run);
}

void run_record_identify_gateway(struct gate *gate, const char *data)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct hasher hasher;
	struct hash place;

	if (gate->peers) /* it has the id of its lease */
		return;
	gethostname(host, HOST_NAME_MAX);
	hasher = hasher_of(str_from(host));
	hasher_add_part(&hasher, str_from(data));
	hasher_end(&hasher, &place);
	hex_write(place.bytes, 8, gate->id);
	snprintf(gate->id + 16, sizeof(gate->id) - 16, "-%" PRId64, env_wall_ms(gate->env));
}
