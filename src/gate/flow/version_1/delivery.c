/* Receipts on their way to the store (see delivery.h). */
#include "gate/flow/version_1/delivery.h"

#include <stdlib.h>

enum {
	RECEIPT_MEMORY = 64 * 1024,
	BACKOFF_STEP_MS = 4,
	BACKOFF_MAX_MS = 1000, /* reached after two minutes, when the receipt is dropped */
};

struct pending_receipt {
	struct store_command command;
	struct store_digests digests;
	struct store_task task;
	struct operation_id id;
	bool is_read;
	struct list link; /* in worker->receipts */
	struct worker *worker;
	struct loop_timer retry;
	int64_t backoff_ms;
	struct generation *generation;
	struct arena mem;
};

static void resubmit(struct loop_timer *timer)
{
	struct pending_receipt *pending = list_entry(timer, struct pending_receipt, retry);

	gate_ask(&pending->worker->station, &pending->command);
}

/* Only an operation's receipt is retried: others would pile up while the store is down. */
static bool needs_retry(const struct pending_receipt *pending)
{
	if (pending->command.result < 0)
		return !pending->worker->is_draining &&
		       !operation_id_equal(&pending->id, &(struct operation_id){0});
	/* It has overtaken the receipt that it corrects. */
	return pending->command.receipt.is_correction &&
	       delivery_is_pending(pending->worker, &pending->id, true);
}

static void on_stored(struct store_command *command)
{
	struct pending_receipt *pending = command->owner;

	if (needs_retry(pending) && pending->backoff_ms < BACKOFF_MAX_MS) {
		pending->backoff_ms += BACKOFF_STEP_MS;
		loop_timer_init(&pending->retry, resubmit);
		loop_timer_start(&pending->worker->station.loop, &pending->retry,
				 pending->backoff_ms);
		return;
	}
	list_remove(&pending->link);
	generation_drop(pending->generation);
	arena_fini(&pending->mem);
	free(pending);
}

/* It holds the generation, so that a gateway that drains waits for it. */
void delivery_store(struct worker *worker, const struct store_receipt *receipt,
		    const struct operation_id *id)
{
	struct pending_receipt *pending = worker->is_drained ? NULL : malloc(sizeof(*pending));

	if (!pending)
		return;
	*pending = (struct pending_receipt){.worker = worker, .generation = worker->generation};
	pending->id = operation_id_equal(id, &(struct operation_id){0}) ? receipt->sent : *id;
	pending->is_read = receipt->kind == STORE_RECEIPT_READ;
	generation_hold(pending->generation);
	if (!worker->receipts.next)
		list_init(&worker->receipts);
	list_append(&worker->receipts, &pending->link);
	arena_init(&pending->mem, RECEIPT_MEMORY);
	pending->command = (struct store_command){
		.kind = STORE_DELIVERED,
		.mem = &pending->mem,
		.done = on_stored,
		.owner = pending,
		.operation.id = *id,
		.receipt = *receipt,
	};
	pending->command.receipt.at_ms = env_wall_ms(worker->gate->env);
	if (receipt->digests) {
		pending->digests = *receipt->digests;
		pending->command.receipt.digests = &pending->digests;
	}
	if (receipt->task) {
		pending->task = *receipt->task;
		pending->command.receipt.task = &pending->task;
	}
	gate_ask(&worker->station, &pending->command);
}

bool delivery_is_pending(const struct worker *worker, const struct operation_id *id, bool is_read)
{
	if (!worker->receipts.next)
		return false;
	list_for_each_entry (const struct pending_receipt, pending, &worker->receipts, link) {
		if (pending->is_read == is_read && operation_id_equal(&pending->id, id))
			return true;
	}
	return false;
}
