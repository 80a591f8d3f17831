/* Receipts on their way to the store (see delivery.h). */
#include "gate/flow/delivery.h"

#include <stdlib.h>

enum { RECEIPT_MEMORY = 64 * 1024 };

struct pending_receipt {
	struct store_command command;
	struct store_digests digests;
	struct store_task task;
	struct operation_id id;
	bool is_read;
	struct list link; /* in worker->receipts */
	struct generation *generation;
	struct arena mem;
};

static void on_stored(struct store_command *command)
{
	struct pending_receipt *pending = command->owner;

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
	pending->id = *id;
	pending->is_read = receipt->kind == STORE_RECEIPT_READ;
	pending->generation = worker->generation;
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
