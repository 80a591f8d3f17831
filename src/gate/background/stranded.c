/*
 * Operations that wait for an upstream that nobody declares any more.
 *
 * They are the gate's own to send, or to find out about, but lanes are those of declared upstreams:
 * nobody would ever see to them, and nobody say so. So after a start and after each reload a page
 * each of queued, running and unknown operations is looked through, and the log names some.
 * The same pass ends the finishing of writes whose action has lost `finish`.
 */
#include "gate/background/background_internal.h"

#include "core/rules/recovery_record.h"
#include "gate/peers_status.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"

enum { STRANDED_MEMORY = 8 * 1024 * 1024 };

static void list_state(struct background *background, enum operation_state state);

static bool is_the_gates(const struct store_operation *operation)
{
	return operation->state == STATE_QUEUED ? operation->is_dispatched : operation->due_ms != 0;
}

/* Other jobs share the database, and `serve` may not have adopted the write yet. */
static bool is_another_runs(struct background *background, const struct store_operation *operation)
{
	return gate_is_for_runs_on_server(background->gate) ||
	       adoption_match(background->generation->settings, operation->upstream,
			      recovery_record_read(operation->probe).rules);
}

static void warn_of(struct background *background, const struct store_operation *operation)
{
	const struct lane *lane = lane_find(background, operation->upstream);

	if (is_the_gates(operation) && !is_another_runs(background, operation) &&
	    !(lane && lane->is_declared))
		background_warn(background, operation, "its upstream is no longer declared");
	else if (lane && record_is_finishing(operation) &&
		 finish_obstacle(operation_action(lane->generation->settings, operation), operation,
				 background_wall_ms(background)))
		(void)background_wish(background->gate, &operation->id, WISH_PROBE);
}

static void listed(struct store_command *command)
{
	struct background *background = command->owner;
	enum operation_state state = command->list.filter_state;

	background->commands--;
	for (size_t i = 0; command->result == 0 && i < command->list.found_count; i++)
		warn_of(background, &command->list.found[i]);
	arena_fini(&background->listing_mem);
	background->is_listing = false;
	if (state != STATE_UNKNOWN && !background->is_draining)
		list_state(background, state == STATE_QUEUED ? STATE_RUNNING : STATE_UNKNOWN);
}

static void list_state(struct background *background, enum operation_state state)
{
	arena_init(&background->listing_mem, STRANDED_MEMORY);
	background->listing = (struct store_command){
		.kind = STORE_LIST,
		.mem = &background->listing_mem,
		.done = listed,
		.owner = background,
		.list.filter_state = state,
		.list.filter_blocking = state == STATE_UNKNOWN,
		.page.limit = STORE_LIST_MAX,
	};
	background->is_listing = true;
	background->commands++;
	gate_ask(&background->station, &background->listing);
}

void stranded_look(struct background *background)
{
	if (!background->is_listing)
		list_state(background, STATE_QUEUED);
}
