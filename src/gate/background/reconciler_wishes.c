/*
 * Which operations the reconciler tries: those that somebody wishes to know about, and those that
 * are due (see reconciler.c).
 *
 * A wish comes by an operation's id alone, so it is looked up before it has a lane; where that has
 * no room it waits there. Wishes come before what is merely due. What the store has handed out as
 * due is leased to us, and nobody else tries it meanwhile.
 *
 * Due operations wait there too while the lane is full, and accounts take turns.
 */
#include "gate/background/reconciler_internal.h"

#include <stdlib.h>

enum { BACKLOG_MAX = 8192, BACKLOG_PAGE = 16 };

static struct trial *find_trial(const struct background *background, const struct operation_id *id)
{
	list_for_each_entry (struct trial, trial, &background->tries, link) {
		if (operation_id_equal(&trial->id, id))
			return trial;
	}
	return NULL;
}

/* `lane` NULL: it is not known yet where it belongs. False: no memory. */
static bool try_it(struct background *background, struct lane *lane, const struct operation_id *id,
		   const struct wish *wish)
{
	struct trial *trial = calloc(1, sizeof(*trial));

	if (!trial)
		return false;
	trial->background = background;
	trial->id = *id;
	trial->is_wished = wish && wish->kind != WISH_DUE;
	trial->only_probes = wish && wish->kind == WISH_PROBE;
	trial->is_slow = wish && wish->kind == WISH_SLOW;
	trial->lane = lane;
	trial_start(trial);
	return true;
}

/* Is somebody already going to find out, so that whoever waits for it will be called? */
static bool is_seen_to(struct background *background, const struct wish *wish)
{
	struct trial *trial = find_trial(background, &wish->id);

	list_for_each_entry (struct lane, lane, &background->lanes, link) {
		struct wish *waiting = wish_find(&lane->wishes, &wish->id);

		if (waiting && waiting->kind <= wish->kind)
			return true;
		if (waiting)
			wish_free(lane, waiting);
	}
	if (trial)
		trial->is_awaited = true;
	return trial != NULL;
}

void reconciler_take_wishes(struct background *background)
{
	struct wish wish;

	while (!background->is_draining && background->finds < BACKGROUND_FINDS_MAX &&
	       background_next_wish(background, &wish)) {
		if (!is_seen_to(background, &wish) && !try_it(background, NULL, &wish.id, &wish))
			call_waiters(background, &wish.id);
	}
}

/* Wishes that wait for room come before what is merely due. */
static void grant_wishes(struct lane *lane)
{
	list_for_each_entry (struct wish, wish, &lane->wishes, link) {
		if (lane->trying >= lane_asks_max(lane))
			return;
		if (!try_it(lane->background, lane, &wish->id, wish))
			call_waiters(lane->background, &wish->id);
		wish_free(lane, wish);
	}
}

/* What is due. */

/* They are leased to us: where a wish has taken the room meanwhile, they are tried all the same. */
static void told_due(struct store_command *command)
{
	struct lane *lane = command->owner;
	struct background *background = lane->background;

	background->commands--;
	if (command->result == 0)
		lane->ask_ms = command->take.due_ms;
	else
		lane_rest(lane);
	for (size_t i = 0; command->result == 0 && i < command->take.errand_count; i++) {
		const struct store_operation *operation = &command->take.errands[i].operation;

		if (background->is_draining || find_trial(background, &operation->id) ||
		    (lane->backlog && wish_find(&lane->wishes, &operation->id)))
			continue;
		lane->looks_again |= command->take.is_deferred;
		if (command->take.is_deferred)
			wish_wait_in(lane, operation, (struct wish){.kind = WISH_DUE});
		else
			try_it(background, lane, &operation->id, NULL);
	}
	arena_fini(&lane->due_mem);
	lane->is_looking = false; /* only now, since the next look reuses the command */
	if (lane->looks_again)
		reconciler_look(lane);
	lane_wait(lane);
}

static void look(struct lane *lane)
{
	bool is_full = lane->trying >= lane_asks_max(lane);

	arena_init(&lane->due_mem, BACKGROUND_MEMORY);
	lane->due = (struct store_command){
		.kind = STORE_DUE,
		.mem = &lane->due_mem,
		.done = told_due,
		.owner = lane,
		.take.limit = is_full ? BACKLOG_PAGE : lane_asks_max(lane) - lane->trying,
		.take.is_deferred = is_full,
		.operation = {.upstream = lane->name},
	};
	lane->is_looking = true;
	lane->looks_again = false;
	lane->background->commands++;
	gate_ask(&lane->background->station, &lane->due);
}

static bool takes_more(const struct lane *lane)
{
	return lane->trying < lane_asks_max(lane) || lane->backlog < BACKLOG_MAX;
}

void reconciler_look(struct lane *lane)
{
	if (lane->background->is_draining || !lane->is_declared)
		return;
	grant_wishes(lane);
	if (lane->is_looking)
		lane->looks_again = true;
	else if (takes_more(lane) && !lane_rests(lane) && lane_is_ready(lane) &&
		 lane->background->station.loop.now_ms >= lane->handed_over_ms)
		look(lane);
}

/* Within an account, a waiting client goes before what is only due. */
static struct list *place_of(struct lane *lane, const struct wish *wish)
{
	list_for_each_entry (struct wish, other, &lane->wishes, link) {
		if (wish->kind != WISH_DUE && other->kind == WISH_DUE &&
		    other->account == wish->account)
			return &other->link;
	}
	return &lane->wishes;
}

void wish_wait_in(struct lane *lane, const struct store_operation *operation, struct wish wanted)
{
	struct wish *wish = lane->backlog < 2 * BACKLOG_MAX ? malloc(sizeof(*wish)) : NULL;

	if (!wish) {
		call_waiters(lane->background, &operation->id);
		return;
	}
	*wish = wanted;
	wish->id = operation->id;
	wish->account = fair_account(operation->account) | 1;
	lane->backlog++;
	list_append(place_of(lane, wish), &wish->link);
}

void wish_free(struct lane *lane, struct wish *wish)
{
	lane->backlog--;
	list_remove(&wish->link);
	free(wish);
}

void wishes_end_turn(struct lane *lane, struct str account)
{
	uint64_t served = fair_account(account) | 1;
	struct list *link = lane->wishes.next;

	for (unsigned left = lane->backlog; left; left--) {
		struct wish *wish = list_entry(link, struct wish, link);

		link = link->next;
		if (wish->account != served)
			continue;
		list_remove(&wish->link);
		list_append(&lane->wishes, &wish->link);
	}
}
