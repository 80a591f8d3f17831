/* A station: a loop that can send commands to the store and receives their results. */
#include "gate/gate.h"

#include "base/err.h"

static void answers_came(uv_async_t *async)
{
	struct station *station = async->data;

	store_deliver(&station->inbox);
}

static void wake_station(struct store_inbox *inbox)
{
	struct station *station = inbox->owner;

	uv_async_send(&station->answers);
}

int station_init(struct station *station, struct gate *gate)
{
	int r = loop_init(&station->loop, gate->env, gate->log);

	if (r != 0)
		return r;
	station->gate = gate;
	station->inbox = (struct store_inbox){.wake = wake_station, .owner = station};
	require(uv_async_init(&station->loop.uv, &station->answers, answers_came) == 0);
	station->answers.data = station;
	return 0;
}

void gate_ask(struct station *station, struct store_command *command)
{
	command->home = &station->inbox;
	store_submit(station->gate->store, command);
}
