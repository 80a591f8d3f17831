/*
 * Finds the agent run of each call. Each MCP connection is one. Stateless HTTP clients share a
 * session, and are told apart by their credential and name.
 */
#include "attach/record.h"
#include "mcp/session/session.h"

#include <stdlib.h>

enum { SESSION_RUNS_MAX = 64 };

struct mcp_run {
	struct mcp_run *next; /* used less recently */
	struct run_record *record;
	int64_t active_ms;
};

static struct mcp_run *begin(struct mcp_call *call, struct str client, struct str info)
{
	const struct env *env = call->session->loop->env;
	struct mcp_run *run = calloc(1, sizeof(*run));
	char id[RUN_ID_SIZE];
	struct run_record facts = {
		.hub = call->session->hub->attach,
		.client = client,
		.version =
			str_cut(span_text(&call->editor, SPAN_AT(info, "version")), RUN_CLIENT_MAX),
		.server = str_from(call->session->hello.name),
		.task = str_from(call->session->hello.task.id),
		.account = call->caller.account,
		.agent = call->caller.agent,
		.credential = call->caller.credential,
		.started_ms = env_wall_ms(env),
	};

	run_record_write_id(env, facts.started_ms, id);
	facts.id = str_from(id);
	if (run)
		run->record = run_record_open(facts);
	if (run && run->record)
		return run;
	free(run);
	return NULL;
}

static void end(struct mcp_session *session, struct mcp_run **link)
{
	struct mcp_run *run = *link;

	*link = run->next;
	run_record_end(run->record,
		       session->is_shared ? run->active_ms : env_wall_ms(session->loop->env));
	run_record_free(run->record);
	free(run);
}

/* Unlinks the call's run, if it has one. Runs of a shared session end when they are idle. */
static struct mcp_run *take(struct mcp_call *call, struct str client, int64_t now_ms)
{
	struct mcp_session *session = call->session;
	int64_t idle_ms = mcp_settings(session)->mcp.session_idle_ms;
	struct mcp_run **link = &session->runs, *found = NULL;

	for (size_t count = 0; *link; count++) {
		struct mcp_run *run = *link;

		if (session->is_shared &&
		    (count >= SESSION_RUNS_MAX || now_ms - run->active_ms > idle_ms)) {
			end(session, link);
		} else if (!found &&
			   (!session->is_shared ||
			    (str_equal(run->record->client, client) &&
			     str_equal(run->record->credential, call->caller.credential)))) {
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
		str_cut(span_text(&call->editor, SPAN_AT(info, "name")), RUN_CLIENT_MAX);
	int64_t now_ms = env_wall_ms(session->loop->env);
	struct mcp_run *run = take(call, client, now_ms);

	if (run && client.len && !run->record->client.len) /* it names itself only now */
		run_record_name(run->record, client);
	if (!run)
		run = begin(call, client, info);
	if (!run)
		return;
	run->active_ms = now_ms;
	run->next = session->runs;
	session->runs = run;
	call->run = editor_copy(&call->editor, run->record->id);
	call->client_name = editor_copy(&call->editor, run->record->client);
}

void mcp_run_end(struct mcp_session *session)
{
	while (session->runs)
		end(session, &session->runs);
}
