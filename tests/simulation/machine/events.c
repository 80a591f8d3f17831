/* Simulated time and randomness. The clock moves only from one event to the next. */
#include "machine.h"

#include "base/env.h"

enum { EVENTS_MAX = 4096 };
static const int64_t boot_us = 1000000000, epoch_ms = 1800000000000;

static struct event {
	int64_t due;
	event_fn *run;
	void *argument;
} events[EVENTS_MAX]; /* the next one last */
static int event_count;
static int64_t clock_us, wall_offset_ms, asleep_ms;
/* Separate, so that a gateway that draws more random bytes gets the same schedule. */
static uint64_t schedule_state, gateway_state;

void events_reset(uint64_t seed)
{
	event_count = 0;
	clock_us = wall_offset_ms = asleep_ms = 0;
	schedule_state = ~seed;
	gateway_state = seed << 32;
}

bool events_step(void)
{
	struct event next;

	if (!event_count)
		return false;
	next = events[--event_count];
	clock_us = next.due;
	next.run(next.argument);
	return true;
}

void event_after(int64_t delay, event_fn *run, void *argument)
{
	const struct event event = {clock_us + (delay > 0 ? delay : 0), run, argument};
	int place = event_count++;

	require(place < EVENTS_MAX);
	for (; place > 0 && events[place - 1].due <= event.due; place--)
		events[place] = events[place - 1];
	events[place] = event;
}

void event_within(int64_t delay, event_fn *run, void *argument)
{
	for (int i = event_count - 1; i >= 0 && events[i].due <= clock_us + delay; i--) {
		if (events[i].run == run && events[i].argument == argument)
			return;
	}
	event_cancel(run, argument);
	event_after(delay, run, argument);
}

void event_cancel(event_fn *run, const void *argument)
{
	int kept = 0;

	for (int i = 0; i < event_count; i++) {
		if (events[i].run != run || (argument && events[i].argument != argument))
			events[kept++] = events[i];
	}
	event_count = kept;
}

int64_t now(void)
{
	return clock_us;
}

void clock_step_wall(int64_t step_ms)
{
	wall_offset_ms += step_ms;
}

void clock_sleep(int64_t for_ms)
{
	asleep_ms += for_ms;
}

/* SplitMix64. */
int random_below(uint64_t *state, int bound)
{
	uint64_t bits = *state += 0x9e3779b97f4a7c15;

	bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
	bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
	return (int)((bits ^ (bits >> 31)) % (uint64_t)bound);
}

int64_t jitter(void)
{
	int bound = random_below(&schedule_state, 8) ? 200 : 2 * MS;

	return 10 + random_below(&schedule_state, bound);
}

static int64_t wall_ms(const struct env *env)
{
	return epoch_ms + wall_offset_ms + asleep_ms + clock_us / MS;
}

static int64_t monotonic_us(const struct env *env)
{
	return boot_us + clock_us;
}

static int64_t uptime_ms(const struct env *env)
{
	return monotonic_us(env) / MS + asleep_ms;
}

static void random_bytes(const struct env *env, void *out, size_t len)
{
	for (size_t i = 0; i < len; i++)
		((uint8_t *)out)[i] = (uint8_t)random_below(&gateway_state, 256);
}

WRAPPED(env_machine);
const struct env __wrap_env_machine = {wall_ms, monotonic_us, random_bytes, NULL, uptime_ms};
