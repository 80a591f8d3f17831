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

void station_post(struct station *station, struct loop_post *post, void (*run)(struct loop_post *))
{
	post->run = run;
	loop_post(&station->loop, post);
}

static void run_stop(struct loop_post *post)
{
	loop_stop(&list_entry(post, struct station, stop)->loop);
}

void station_stop(struct station *station)
{
	station_post(station, &station->stop, run_stop);
	loop_join(&station->loop);
}

void gate_ask(struct station *station, struct store_command *command)
{
	command->home = &station->inbox;
	store_submit(station->gate->store, command);
}

struct store_command gate_find_command(struct operation_id id, struct arena *mem, store_done done,
				       void *owner)
{
	return (struct store_command){.kind = STORE_FIND,
				      .mem = mem,
				      .done = done,
				      .owner = owner,
				      .find.by_id = true,
				      .operation.id = id};
}
