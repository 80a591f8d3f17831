/* Receipts on their way to the store (see delivery.h). */
#include "gate/flow/delivery.h"

#include <stdlib.h>

enum { RECEIPT_MEMORY = 64 * 1024 };

struct pending_receipt {
	struct store_command command;
	struct store_digests digests;
	struct store_task task;
	struct operation_id id;
	struct list link; /* in worker->task_receipts, if it has a task */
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
	pending->generation = worker->generation;
	generation_hold(pending->generation);
	list_init(&pending->link);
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
		if (!worker->task_receipts.next)
			list_init(&worker->task_receipts);
		list_append(&worker->task_receipts, &pending->link);
	}
	gate_ask(&worker->station, &pending->command);
}

bool delivery_is_pending(const struct worker *worker, const struct operation_id *id)
{
	for (const struct list *link = worker->task_receipts.next;
	     link && link != &worker->task_receipts; link = link->next) {
		if (operation_id_equal(&list_entry(link, struct pending_receipt, link)->id, id))
			return true;
	}
	return false;
}
