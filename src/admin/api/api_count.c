/* Counts the pending operations that match a filter. */
#include "admin/api/api.h"

enum { PAGE_MEMORY = 32 << 20 };

struct counting {
	enum operation_state state;
	struct arena page;
	uint64_t count;
};

static void ask(struct api_call *call);

static void counted(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct counting *counting = call->state;
	struct json_writer json;
	struct buf body;

	arena_fini(&counting->page);
	if (api_operation_failed(call))
		return;
	counting->count += command->kind == STORE_LIST ? command->list.found_count
						       : command->counts[counting->state];
	if (command->kind == STORE_LIST && command->page.has_more) {
		command->page.before = command->page.next_before;
		ask(call);
		return;
	}
	api_json_begin(&json, &body);
	json_open_object(&json);
	json_name(&json, "count");
	json_integer(&json, (int64_t)counting->count);
	json_close_object(&json);
	api_json_end(call, 200, &body);
}

static void ask(struct api_call *call)
{
	struct counting *counting = call->state;

	arena_init(&counting->page, PAGE_MEMORY);
	api_ask_in(call, &counting->page, counted);
}

void api_count_operations(struct api_call *call)
{
	struct str query = call->exchange->request.parts.query;
	struct store_command *command = &call->command;

	if (!api_state_new(call, sizeof(struct counting)) || !api_read_filter(call, query))
		return;
	if (!command->list.filter_state || !operation_is_open(command->list.filter_state)) {
		api_problem(call, PROBLEM_QUERY_MALFORMED,
			    "state must be awaiting_approval, queued, running or unknown.");
		return;
	}
	((struct counting *)call->state)->state = command->list.filter_state;
	command->page.limit = STORE_LIST_MAX;
	if (!command->page.filter_account.len && str_find(query, '&') == query.len)
		command->kind = STORE_COUNT_STATES; /* the state is the only filter */
	ask(call);
}
