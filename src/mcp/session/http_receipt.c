/* Remembers the results whose client has vanished, so that a retry is held instead of run. */
#include "mcp/session/http.h"
#include "net/receipt.h"

#include <stdlib.h>

struct ack_watch {
	struct receipt_watch watch;
	_Atomic int64_t *slot; /* in the hub, once the acknowledgement is overdue */
	struct mcp_hub *hub;
	int64_t op;
};

static void on_ack(struct receipt_watch *watch, enum receipt receipt)
{
	struct ack_watch *it = list_entry(watch, struct ack_watch, watch);

	if (watch->is_overdue && !it->slot) {
		it->slot =
			&it->hub->unacknowledged[it->hub->unacknowledged_count++ % MCP_UNREAD_MAX];
		*it->slot = it->op;
	} else if (it->slot && receipt == RECEIPT_READ) {
		atomic_compare_exchange_strong(it->slot, &it->op, 0);
	}
}

static void on_end(struct receipt_watch *watch, enum receipt receipt)
{
	free(list_entry(watch, struct ack_watch, watch));
}

void mcp_http_await_ack(struct mcp_http *http)
{
	struct ack_watch *it = http->result_op ? malloc(sizeof(*it)) : NULL;

	if (!it)
		return;
	*it = (struct ack_watch){.watch = {.on_sent = on_ack, .on_ack = on_ack, .on_end = on_end},
				 .hub = http->worker->gate->mcp,
				 .op = http->result_op};
	http->exchange->watch = &it->watch;
}
