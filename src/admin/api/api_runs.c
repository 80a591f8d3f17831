/* Lists agent runs, newest first. attach/record.c writes the documents. */
#include "admin/api/api.h"

#include "gate/peers/peers.h"
#include "gate/query.h"

#include <inttypes.h>
#include <stdio.h>

struct listing {
	size_t limit;
	struct str cursor, id;
	struct live_gateways live; /* empty with SQLite, where no other gateway can be running */
};

/* A gateway that died could not record the end of its runs. */
static const char *state_of(const struct api_call *call, const struct json_value *run)
{
	const struct listing *listing = call->state;
	struct str gateway = json_member_str(run, "gateway");
	char id[sizeof(call->admin->gate->id)];

	if (json_member_str(run, "ended").len)
		return "ended";
	for (int i = 0; i < listing->live.count; i++) {
		snprintf(id, sizeof(id), "%" PRId64, listing->live.ids[i]);
		if (str_equal(gateway, str_from(id)))
			return "open";
	}
	return str_equal(gateway, str_from(call->admin->gate->id)) ? "open" : "interrupted";
}

static void copy_member(struct json_writer *json, const struct json_value *run, const char *name,
			struct arena *mem)
{
	const struct json_value *value = json_member(run, str_from(name));
	struct str text;

	json_name(json, name);
	if (value && json_canonical_str(value, mem, &text) == 0)
		json_raw(json, text);
	else
		json_null(json);
}

static void write_run(struct json_writer *json, struct api_call *call, struct str id,
		      const struct json_value *run)
{
	static const char *const names[] = {"client", "client_version", "server", "account",
					    "agent",  "started",	"ended",  "task"};

	json_open_object(json);
	json_pair(json, "id", id);
	json_pair(json, "state", str_from(state_of(call, run)));
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		json_put_text(json, names[i], json_member_str(run, names[i]));
	copy_member(json, run, "attention", call->command.mem);
	copy_member(json, run, "replayed", call->command.mem);
	json_close_object(json);
}

static void answer(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	const struct str *cursor = &((struct listing *)call->state)->cursor;
	const struct str *id = &((struct listing *)call->state)->id;
	struct str last = STR(""), next = STR("");
	struct json_writer json;
	size_t count = 0;
	struct buf body;

	if (api_failed(call, NULL))
		return;
	api_json_begin(&json, &body);
	json_open_object(&json);
	json_name(&json, "runs");
	json_open_array(&json);
	for (size_t i = command->kept.document_count; i-- > 0 && !next.len;) {
		const struct store_document *document = &command->kept.documents[i];
		struct json_error unused;
		struct json_value *run;

		if ((cursor->len && str_compare(document->name, *cursor) >= 0) ||
		    (id->len && !str_equal(document->name, *id)) ||
		    json_read(document->value, &json_limits_default, command->mem, &run, &unused) !=
			    0 ||
		    !caller_may_see(&call->caller, json_member_str(run, "account")))
			continue;
		if (count++ == ((const struct listing *)call->state)->limit)
			next = last;
		else
			write_run(&json, call, document->name, run);
		last = document->name;
	}
	json_close_array(&json);
	json_put_text(&json, "next", next);
	json_close_object(&json);
	api_json_end(call, 200, &body);
}

/* Gateways are listed after the runs, so that one that has just started is not taken for dead. */
static void listed(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct listing *listing = call->state;

	command->done = answer;
	if (command->result != 0 || !call->admin->gate->peers)
		answer(command);
	else if (!peers_list_live(call->admin->gate, &listing->live, command))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

static const char *read_parameter(void *state, struct str name, struct str value)
{
	struct api_call *call = state;

	if (str_equal(name, STR("limit")))
		return query_limit(value, &((struct listing *)call->state)->limit);
	if (str_equal(name, STR("id"))) {
		((struct listing *)call->state)->id = value;
		return value.len ? NULL : "id must be the ID of a run.";
	}
	if (!str_equal(name, STR("cursor")))
		return "This list accepts only id, limit and cursor.";
	((struct listing *)call->state)->cursor = value;
	return str_starts_with(value, STR("run_"))
		       ? NULL
		       : "cursor must be the `next` value of the previous page.";
}

void api_list_runs(struct api_call *call)
{
	const char *wrong;

	if (!api_state_new(call, sizeof(struct listing)))
		return;
	call->command = (struct store_command){.kind = STORE_KEPT, .kept.kind = DOCUMENT_RUN};
	((struct listing *)call->state)->limit = STORE_LIST_MAX;
	wrong = query_read_all(call->exchange->request.parts.query, &call->exchange->mem,
			       read_parameter, call);
	if (wrong)
		api_problem(call, PROBLEM_QUERY_MALFORMED, wrong);
	else
		api_ask(call, listed);
}
