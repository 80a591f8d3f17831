/*
 * Records an agent run: a document that GET /api/runs lists, and an audit entry at each end. Each
 * MCP connection is one. Stateless HTTP clients share a session, and are told apart by their
 * credential and name. No call waits for these records or depends on them.
 */
#include "mcp/session/run.h"

#include "mcp/session/session.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	RUNS_KEPT = 2000, /* older ones remain in the audit log */
	PRUNE_EVERY = 100,
	UPDATES_MAX = 1000, /* with this many waiting, a new run gets audit entries only */
	SESSION_RUNS_MAX = 64,
};

struct mcp_run {
	struct mcp_run *next; /* used less recently */
	struct mcp_hub *hub;
	struct editor editor;
	struct str id, client, version, server, account, agent, credential;
	int64_t started_ms, active_ms;
	bool has_document;
};

/* A store command that nobody waits for. It holds a generation, so shutdown does. */
struct update {
	struct store_command command;
	struct editor editor;
	struct mcp_hub *hub;
	struct generation *generation;
};

static void update_free(struct store_command *command)
{
	struct update *update = list_entry(command, struct update, command);

	update->hub->run_updates--;
	editor_fini(&update->editor);
	generation_drop(update->generation);
	free(update);
}

static struct update *update_new(struct mcp_hub *hub, enum store_kind kind, struct str id)
{
	struct update *update = hub->worker->is_drained ? NULL : calloc(1, sizeof(*update));

	if (!update)
		return NULL;
	editor_init(&update->editor);
	hub->run_updates++;
	update->hub = hub;
	update->generation = hub->worker->generation;
	generation_hold(update->generation);
	update->command = (struct store_command){
		.kind = kind,
		.mem = &update->editor.mem,
		.done = update_free,
		.keep.document = {.kind = DOCUMENT_RUN, .name = editor_copy(&update->editor, id)},
	};
	return update;
}

static void submit(struct update *update)
{
	if (update && update->editor.has_failed)
		update_free(&update->command);
	else if (update)
		gate_ask(&update->hub->worker->station, &update->command);
}

/* Ids sort by time. */
static void drop_oldest(struct store_command *command)
{
	struct mcp_hub *hub = list_entry(command, struct update, command)->hub;

	hub->is_listing_runs = false;
	for (size_t i = 0; command->result == 0 && i + RUNS_KEPT < command->kept.document_count;
	     i++)
		submit(update_new(hub, STORE_DROP, command->kept.documents[i].name));
	update_free(command);
}

/* Runs once a new run is saved. Any earlier, the listing would miss those still queued. */
static void prune(struct store_command *saved)
{
	struct mcp_hub *hub = list_entry(saved, struct update, command)->hub;
	struct update *update = hub->is_listing_runs ? NULL : update_new(hub, STORE_KEPT, STR(""));

	if (update) {
		update->command.done = drop_oldest;
		hub->is_listing_runs = !update->editor.has_failed;
	}
	submit(update);
	update_free(saved);
}

static void save_document(const struct mcp_run *run, const struct store_administration *entry,
			  int64_t ended_ms)
{
	struct update *update = update_new(run->hub, STORE_KEEP, run->id);
	struct json_writer json;
	struct buf out;

	if (!update)
		return;
	buf_init(&out, STORE_DOCUMENT_VALUE_MAX);
	json_writer_init(&json, &out);
	json_open_object(&json);
	json_pair(&json, "client", run->client);
	json_pair(&json, "client_version", run->version);
	json_pair(&json, "server", run->server);
	json_pair(&json, "account", run->account);
	json_pair(&json, "agent", run->agent);
	json_pair(&json, "gateway", str_from(run->hub->worker->gate->id));
	json_put_time(&json, "started", run->started_ms);
	if (ended_ms)
		json_put_time(&json, "ended", ended_ms);
	json_close_object(&json);
	update->command.keep.document.value = editor_take(&update->editor, &out);
	update->command.keep.administration = (struct store_administration){
		.event = entry->event,
		.subject = update->command.keep.document.name,
		.account = editor_copy(&update->editor, entry->account),
		.agent = editor_copy(&update->editor, entry->agent),
		.by = entry->by,
		.why = editor_copy(&update->editor, entry->why),
	};
	if (entry->event && !ended_ms && run->hub->run_count++ % PRUNE_EVERY == 0)
		update->command.done = prune;
	submit(update);
}

/* `event` NULL: no audit entry. `ended_ms` 0: it has not ended. */
static void save(const struct mcp_run *run, const char *event, int64_t ended_ms)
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

void mcp_run_write_id(const struct env *env, int64_t started_ms, char out[MCP_RUN_ID_SIZE])
{
	uint32_t random;

	env_random(env, &random, sizeof(random));
	snprintf(out, MCP_RUN_ID_SIZE, "run_%011" PRIx64 "%08" PRIx32, (uint64_t)started_ms,
		 random);
}

struct mcp_run *mcp_run_open(struct mcp_hub *hub, const struct mcp_run_facts *facts)
{
	struct mcp_run *run = calloc(1, sizeof(*run));
	struct editor *editor;

	if (!run)
		return NULL;
	editor = &run->editor;
	editor_init(editor);
	run->hub = hub;
	run->started_ms = facts->started_ms;
	run->id = editor_copy(editor, facts->id);
	run->client = editor_copy(editor, facts->client);
	run->version = editor_copy(editor, facts->version);
	run->server = editor_copy(editor, facts->server);
	run->account = editor_copy(editor, facts->caller->account);
	run->agent = editor_copy(editor, facts->caller->agent);
	run->credential = editor_copy(editor, facts->caller->credential);
	run->has_document = hub->run_updates < UPDATES_MAX;
	save(run, "run_started", 0);
	return run;
}

void mcp_run_close(struct mcp_run *run, int64_t ended_ms)
{
	save(run, "run_ended", ended_ms);
	editor_fini(&run->editor);
	free(run);
}

static struct mcp_run *begin(struct mcp_call *call, struct str client, struct str info)
{
	const struct env *env = call->session->loop->env;
	char id[MCP_RUN_ID_SIZE];
	struct mcp_run_facts facts = {
		.client = client,
		.version = str_cut(span_text(&call->editor, SPAN_AT(info, "version")),
				   MCP_RUN_CLIENT_MAX),
		.server = str_from(call->session->hello.name),
		.caller = &call->caller,
		.started_ms = env_wall_ms(env),
	};

	mcp_run_write_id(env, facts.started_ms, id);
	facts.id = str_from(id);
	return mcp_run_open(call->session->hub, &facts);
}

static void end(struct mcp_session *session, struct mcp_run **link)
{
	struct mcp_run *run = *link;

	*link = run->next;
	mcp_run_close(run, session->is_shared ? run->active_ms : env_wall_ms(session->loop->env));
}

/* Unlinks the call's run, if it has one. Runs of a shared session end when they are idle. */
static struct mcp_run *take(struct mcp_call *call, struct str client, int64_t now_ms)
{
	struct mcp_session *session = call->session;
	int64_t idle_ms = session->hub->worker->generation->settings->mcp.session_idle_ms;
	struct mcp_run **link = &session->runs, *found = NULL;

	for (size_t count = 0; *link; count++) {
		struct mcp_run *run = *link;

		if (session->is_shared &&
		    (count >= SESSION_RUNS_MAX || now_ms - run->active_ms > idle_ms)) {
			end(session, link);
		} else if (!found && (!session->is_shared ||
				      (str_equal(run->client, client) &&
				       str_equal(run->credential, call->caller.credential)))) {
			found = run;
			*link = run->next;
		} else {
			link = &run->next;
		}
	}
	return found;
}

void mcp_run_observe(struct mcp_call *call)
{
	struct mcp_session *session = call->session;
	struct str params = call->message.params;
	struct str info = span_is(call->message.method, "initialize")
				  ? SPAN_AT(params, "clientInfo")
				  : SPAN_AT(params, "_meta", MCP_META_CLIENT);
	struct str client =
		str_cut(span_text(&call->editor, SPAN_AT(info, "name")), MCP_RUN_CLIENT_MAX);
	int64_t now_ms = env_wall_ms(session->loop->env);
	struct mcp_run *run = take(call, client, now_ms);

	if (run && client.len && !run->client.len) { /* it names itself only now */
		run->client = editor_copy(&run->editor, client);
		save(run, NULL, 0);
	}
	if (!run)
		run = begin(call, client, info);
	if (!run)
		return;
	run->active_ms = now_ms;
	run->next = session->runs;
	session->runs = run;
	call->run = editor_copy(&call->editor, run->id);
	call->client_name = editor_copy(&call->editor, run->client);
}

void mcp_run_end(struct mcp_session *session)
{
	while (session->runs)
		end(session, &session->runs);
}

void mcp_run_identify_gateway(struct gate *gate, const char *data)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct hasher hasher;
	struct hash place;

	if (gate->peers) /* it has the id of its lease */
		return;
	gethostname(host, HOST_NAME_MAX);
	hasher_init(&hasher);
	hasher_add_part(&hasher, str_from(host));
	hasher_add_part(&hasher, str_from(data));
	hasher_end(&hasher, &place);
	hex_write(place.bytes, 8, gate->id);
	snprintf(gate->id + 16, sizeof(gate->id) - 16, "-%" PRId64, env_wall_ms(gate->env));
}
