/*
 * Asking the store before there is a loop to be answered on: what the gate has to know before it
 * serves. The answer is waited for right here; only while it starts.
 */
#include "gate/gate.h"

#include "base/err.h"

static void wake(struct store_inbox *inbox)
{
	uv_sem_post(inbox->owner);
}

static void done(struct store_command *command)
{
}

void gate_ask_now(struct store *store, struct store_command *command)
{
	uv_sem_t answered;
	struct store_inbox inbox = {.wake = wake, .owner = &answered};

	require(uv_sem_init(&answered, 0) == 0);
	command->home = &inbox;
	command->done = done;
	store_submit(store, command);
	uv_sem_wait(&answered);
	store_deliver(&inbox);
	uv_sem_destroy(&answered);
}
