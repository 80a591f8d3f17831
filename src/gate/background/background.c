/*
 * The background: a loop without a listener, where the dispatcher and the reconciler live.
 *
 * It reloads, drains, gives up and stops as a worker does. Draining, it takes nothing new and
 * finishes what runs; what is left behind is running in the store, and the next gate calls it
 * unknown. Other threads reach it by a poke and by wishes: a poke says nothing but that it is
 * worth looking, a wish names an operation. Neither is remembered by more than this process, and
 * neither has to be: the store knows what is due.
 */
#include "gate/background/background_internal.h"

#include "base/err.h"
#include "config/project.h"
#include "core/rules/recovery_record.h"
#include "gate/caller/account.h"
#include "gate/probe/other_results.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"
#include "gate/upstream/transport.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* Lanes. */

struct lane *lane_find(struct background *background, struct str name)
{
	list_for_each_entry (struct lane, lane, &background->lanes, link) {
		if (str_equal(lane->name, name))
			return lane;
	}
	return NULL;
}

size_t lane_connections(const struct lane *lane)
{
	const struct background *background = lane->background;
	const struct settings *settings = lane->generation->settings;

	require(lane->is_declared);
	if (lane->index < settings->upstream_count) /* the others are MCP servers */
		return client_max_connections(lane->generation->clients[lane->index]);
	return gate_share(settings->upstreams[lane->index].max_connections,
			  gate_sharers(settings, background->generations.workers));
}

size_t lane_asks_max(const struct lane *lane)
{
	size_t half = lane_connections(lane) / 2;

	return half ? MIN(half, BACKGROUND_ASKS_MAX) : 1;
}

bool lane_is_ready(const struct lane *lane)
{
	return lane->is_declared &&
	       transport_reaches(lane->background->gate, lane->generation->settings, lane->index);
}

/* Look for what is due, if there is room for it. */
static void lane_look(struct lane *lane)
{
	dispatcher_look(lane);
	reconciler_look(lane);
	lane_wait(lane);
}

static void time_to_look(struct loop_timer *timer)
{
	lane_look(list_entry(timer, struct lane, timer));
}

static struct lane *lane_new(struct background *background, struct str name)
{
	struct lane *lane = calloc(1, sizeof(*lane) + name.len);

	if (!lane)
		return NULL;
	memcpy(lane + 1, name.at, name.len);
	lane->name = str_of((const char *)(lane + 1), name.len);
	lane->background = background;
	lane->generation = background->generation;
	list_init(&lane->wishes);
	list_init(&lane->dispatches);
	loop_timer_init(&lane->timer, time_to_look);
	list_append(&background->lanes, &lane->link);
	return lane;
}

static bool is_idle(const struct lane *lane)
{
	return !lane->sending && !lane->trying && !lane->is_taking && !lane->is_looking &&
	       list_is_empty(&lane->wishes);
}

static void lane_free(struct lane *lane)
{
	loop_timer_cancel(&lane->timer);
	list_remove(&lane->link);
	free(lane);
}

/* Who wishes for something there is called: nobody will find out. */
static void drop_wishes(struct lane *lane)
{
	list_for_each_entry (struct wish, wish, &lane->wishes, link) {
		waiting_call(&lane->background->gate->waiting, &wish->id);
		wish_free(lane, wish);
	}
}

static void free_idle_lanes(struct background *background)
{
	list_for_each_entry (struct lane, lane, &background->lanes, link) {
		if (!lane->is_declared)
			drop_wishes(lane);
		if (!lane->is_declared && is_idle(lane))
			lane_free(lane);
	}
}

struct generation *background_generation_of(struct background *background, struct str upstream)
{
	enum project_fit best_fit = PROJECT_SAME;
	struct generation *best = NULL, *adopter = NULL;

	list_for_each_entry (struct generation, generation, &background->generations.list, link) {
		enum project_fit fit =
			settings_fit(generation->settings, !generation->hold->project, upstream);

		if (!generation->is_retired && fit >= best_fit) {
			best = generation;
			best_fit = fit;
		}
	}
	if (best_fit > PROJECT_SAME)
		return best;
	/* A run's settings come before a background gateway's own, which lack its roots. */
	list_for_each_entry (struct generation, generation, &background->generations.list, link) {
		if (!generation->is_retired && (!adopter || generation->hold->project) &&
		    adoption_upstream(background->gate, generation->settings, upstream))
			adopter = generation;
	}
	return adopter ? adopter : best;
}

struct waiter_search {
	const struct operation_id *id;
	enum waiter_kind found;
	int64_t environment; /* of the last one that has any */
};

static void find_waiter(void *context, const struct waiter *waiter)
{
	struct waiter_search *search = context;

	if (!operation_id_equal(&waiter->id, search->id))
		return;
	if (waiter->environment)
		search->environment = waiter->environment;
	if (search->found != WAITER_FOR_RESEND)
		search->found = waiter->wants_resend ? WAITER_FOR_RESEND : WAITER_FOR_RESULT;
}

enum waiter_kind background_waiter(struct background *background, const struct operation_id *id)
{
	struct waiter_search search = {id, NO_WAITER};

	waiting_visit(&background->gate->waiting, find_waiter, &search);
	return search.found;
}

struct generation *background_probing_generation(struct background *background,
						 struct generation *newest,
						 const struct store_operation *operation)
{
	const struct action *action = operation_action(newest->settings, operation);
	struct waiter_search wanted = {&operation->id};
	uint64_t stored;

	if (!action || !action->probe.command)
		return newest;
	if (str_to_u64(recovery_record_read(operation->probe).gateway, INT64_MAX, &stored))
		wanted.environment = (int64_t)stored;
	waiting_visit(&background->gate->waiting, find_waiter, &wanted);
	if (!wanted.environment || wanted.environment == action->probe.command->environment)
		return newest;
	list_for_each_entry (struct generation, other, &background->generations.list, link) {
		action = other->is_retired ? NULL : operation_action(other->settings, operation);
		if (action && action->probe.command &&
		    action->probe.command->environment == wanted.environment &&
		    adoption_upstream(background->gate, other->settings, operation->upstream))
			return other;
	}
	return NULL;
}

static bool ensure_lane(struct background *background, struct str name)
{
	return lane_find(background, name) || lane_new(background, name);
}

static bool add_former_lanes(struct background *background,
			     const struct settings_upstream *upstream)
{
	struct str project = str_from_index(upstream->qualified_name, upstream->name.len);
	bool is_added = true;

	for (size_t i = 0; is_added && i < upstream->former_names.count; i++) {
		struct str name = upstream->former_names.texts[i];
		char qualified[PATH_MAX];

		snprintf(qualified, sizeof(qualified), "%.*s%.*s", STR_ARG(name), STR_ARG(project));
		is_added = ensure_lane(background, name) &&
			   ensure_lane(background, str_from(qualified));
	}
	return is_added;
}

/* One for each name that its operations may have. False: no memory; those there are go on. */
static bool add_lanes(struct background *background, const struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count + settings->mcp.server_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		if (!ensure_lane(background, upstream->name) ||
		    !add_former_lanes(background, upstream) ||
		    (upstream->qualified_name.len &&
		     !ensure_lane(background, upstream->qualified_name)))
			return false;
	}
	return true;
}

/* After every change to the generations, since a retired one may be gone. */
static void assign_lanes(struct background *background)
{
	list_for_each_entry (struct lane, lane, &background->lanes, link) {
		struct generation *owner = background_generation_of(background, lane->name);
		const struct settings_upstream *upstream =
			owner ? adoption_upstream(background->gate, owner->settings, lane->name)
			      : NULL;

		lane->is_declared = upstream != NULL;
		lane->generation = upstream ? owner : background->generation;
		lane->index = upstream ? (size_t)(upstream - owner->settings->upstreams) : 0;
	}
}

static void add_adopted_lane(void *background, struct str name)
{
	ensure_lane(background, name); /* the sweep frees it if no settings have those rules */
}

bool background_add_adopted(struct background *background)
{
	if (!adoption_take_names(background->gate, add_adopted_lane, background))
		return false;
	assign_lanes(background);
	return true;
}

void lane_rest(struct lane *lane)
{
	lane->quiet_until_ms = lane->background->station.loop.now_ms + BACKGROUND_FAILED_MS;
	lane_wait(lane);
}

static int64_t nearer(int64_t ms, int64_t due_ms, int64_t now_ms)
{
	if (!due_ms || due_ms - now_ms >= ms)
		return ms;
	return due_ms > now_ms ? due_ms - now_ms : 0;
}

void background_see_clock(struct background *background)
{
	const struct env *env = background->gate->env;

	steps_see(&background->steps, env_wall_ms(env), env_monotonic_ms(env));
	if (!background->started_ms)
		background->started_ms = background->steps.wall_ms;
}

/* By the wall clock, which may step; so never for long. */
void lane_wait(struct lane *lane)
{
	struct loop *loop = &lane->background->station.loop;
	int64_t now_ms = background_wall_ms(lane->background), ms = BACKGROUND_LOOK_MS;

	background_see_clock(lane->background);
	if (lane->background->is_draining || !lane->is_declared) {
		loop_timer_cancel(&lane->timer);
		return;
	}
	if (lane_is_ready(lane))
		ms = nearer(nearer(ms, lane->take_ms, now_ms), lane->ask_ms, now_ms);
	if (now_ms + ms == lane->yielded_ms)
		ms += BACKGROUND_SOON_MS;
	if (lane_rests(lane))
		ms = BACKGROUND_FAILED_MS;
	else if (ms == 0)
		ms = BACKGROUND_SOON_MS; /* it was due when we looked, and could not be taken */
	loop_timer_start(loop, &lane->timer, ms);
}

void background_look(struct background *background)
{
	background_add_adopted(background);
	adopter_look(background);
	list_for_each_entry (struct lane, lane, &background->lanes, link)
		lane_look(lane);
	lapser_look(&background->lapser);
	notifier_look(&background->notifier);
	health_look(background);
}

/* What other threads ask for. */

static void run_poke(struct loop_post *post)
{
	struct background *background = list_entry(post, struct background, poke);

	atomic_store(&background->is_poked, false); /* first: what comes now is seen by a new one */
	background_look(background);
}

void background_poke(struct gate *gate)
{
	struct background *background = gate->background;

	if (!atomic_exchange(&background->is_poked, true))
		loop_post(&background->station.loop, &background->poke);
}

bool background_is_dormant(const struct gate *gate)
{
	return atomic_load(&gate->background->is_dormant);
}

void background_wake(struct gate *gate)
{
	atomic_store(&gate->background->is_dormant, false);
	background_poke(gate);
}

static void run_wished(struct loop_post *post)
{
	struct background *background = list_entry(post, struct background, wished);

	pthread_mutex_lock(&background->lock);
	background->is_wished = false;
	pthread_mutex_unlock(&background->lock);
	reconciler_take_wishes(background);
}

struct wish *wish_find(struct list *wishes, const struct operation_id *id)
{
	list_for_each_entry (struct wish, wish, wishes, link) {
		if (operation_id_equal(&wish->id, id))
			return wish;
	}
	return NULL;
}

/* Under the lock. */
static bool add_wish(struct background *background, const struct wish *wanted)
{
	struct wish *wish;

	if (wish_find(&background->wishes, &wanted->id))
		return true;
	if (background->wish_count >= BACKGROUND_WISHES_MAX)
		return false;
	wish = calloc(1, sizeof(*wish));
	if (!wish)
		return false;
	*wish = *wanted;
	list_append(&background->wishes, &wish->link);
	background->wish_count++;
	if (!background->is_wished)
		loop_post(&background->station.loop, &background->wished);
	background->is_wished = true;
	return true;
}

bool background_wish(struct gate *gate, const struct operation_id *id, enum wish_kind kind)
{
	struct background *background = gate->background;
	bool is_added;

	if (atomic_load(&gate->is_draining))
		return false;
	pthread_mutex_lock(&background->lock);
	is_added = add_wish(background, &(struct wish){.id = *id, .kind = kind});
	pthread_mutex_unlock(&background->lock);
	return is_added;
}

bool background_next_wish(struct background *background, struct wish *out)
{
	struct wish *wish = NULL;

	pthread_mutex_lock(&background->lock);
	if (!list_is_empty(&background->wishes)) {
		wish = list_entry(background->wishes.next, struct wish, link);
		list_remove(&wish->link);
		background->wish_count--;
	}
	pthread_mutex_unlock(&background->lock);
	if (!wish)
		return false;
	*out = *wish;
	free(wish);
	return true;
}

/* The log. */

void background_line(struct log_line *line, const struct background *background, const char *event,
		     const struct store_operation *operation)
{
	log_begin(line, background->gate->log, LOG_INFO, event);
	log_text(line, "operation", FORMAT_ID(&operation->id));
	if (operation->action.len)
		log_str(line, "action", operation->action);
	log_str(line, "account", account_shown(operation->account));
}

void background_warn(struct background *background, const struct store_operation *operation,
		     const char *what)
{
	struct log_line line;

	if (background->warnings++ >= BACKGROUND_WARNINGS_MAX)
		return;
	log_begin(&line, background->gate->log, LOG_WARNING, "operation-waits");
	log_text(&line, "operation", FORMAT_ID(&operation->id));
	if (operation->action.len)
		log_str(&line, "action", operation->action);
	log_str(&line, "upstream", upstream_plain_name(operation->upstream));
	log_text(&line, "what", what);
	log_end(&line);
}

/* Life. */

static bool is_done(const struct background *background)
{
	return background->is_draining && background->generations.requests == 0 &&
	       background->commands == 0;
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct background *background = list_entry(sweeper, struct background, sweeper);

	free_idle_lanes(background);
	adopter_look(background);
	if (is_done(background))
		atomic_store(&background->gate->is_background_drained, true);
}

static int prepare(struct background *background, struct settings_hold *hold)
{
	int r = station_init(&background->station, background->gate);

	if (r != 0)
		return r;
	background->has_loop = true;
	generations_init(&background->generations, &background->station.loop,
			 background->gate->worker_count);
	atomic_fetch_add(&hold->holders, 1);
	background->generation = generation_new(&background->generations, hold);
	if (!background->generation || !add_lanes(background, hold->settings))
		return fail(FAIL_MEMORY);
	assign_lanes(background);
	background->sweeper.sweep = sweep;
	loop_add_sweeper(&background->station.loop, &background->sweeper);
	return 0;
}

int background_open(struct gate *gate)
{
	struct background *background = calloc(1, sizeof(*background));

	if (!background)
		return fail(FAIL_MEMORY);
	gate->background = background;
	background->gate = gate;
	background->is_dormant = gate->overrides.is_background;
	list_init(&background->lanes);
	list_init(&background->tries);
	list_init(&background->questions);
	list_init(&background->wishes);
	pthread_mutex_init(&background->lock, NULL);
	lapser_init(&background->lapser, background);
	notifier_init(&background->notifier, background);
	health_init(background);
	background->poke.run = run_poke;
	background->wished.run = run_wished;
	snprintf(background->steps.file, PATH_MAX, "%s/clock", gate_settings(gate)->data.at);
	background_see_clock(background);
	return prepare(background, gate->hold);
}

static void run_begin(struct loop_post *post)
{
	struct background *background = list_entry(post, struct background, begin);

	if (!background->gate->overrides.is_background)
		adoption_request_review(background->gate);
	stranded_look(background);
	background_look(background);
}

int background_start(struct gate *gate)
{
	struct background *background = gate->background;
	int r = loop_start(&background->station.loop);

	background->is_running = r == 0;
	if (r == 0)
		station_post(&background->station, &background->begin, run_begin);
	return r;
}

static void run_reload(struct loop_post *post)
{
	struct background *background = list_entry(post, struct background, reload);
	struct generation *old = background->generation;
	struct generation *next = generation_new(&background->generations, background->next_hold);

	if (next && add_lanes(background, next->settings)) {
		background->generation = next;
		background->warnings = 0;
		generation_retire(old);
		assign_lanes(background);
		adoption_request_review(background->gate);
		stranded_look(background);
		background_look(background);
	} else if (next) {
		generation_free(next);
	}
	atomic_store(&background->is_reloading, false);
}

void background_reload(struct gate *gate, struct settings_hold *hold)
{
	struct background *background = gate->background;

	require(!atomic_exchange(&background->is_reloading, true));
	atomic_fetch_add(&hold->holders, 1);
	background->next_hold = hold;
	station_post(&background->station, &background->reload, run_reload);
}

struct project_change {
	struct loop_post post;
	struct background *background;
	uint64_t project;
	struct settings_hold *hold;
};

/* Without memory for its generation, the project's operations wait. */
static void run_change(struct loop_post *post)
{
	struct project_change *change = list_entry(post, struct project_change, post);
	struct background *background = change->background;
	struct generation *next = NULL;

	list_for_each_entry (struct generation, generation, &background->generations.list, link) {
		if (generation->hold->project == change->project && !generation->is_retired)
			generation_retire(generation);
	}
	if (change->hold)
		next = generation_new(&background->generations, change->hold);
	if (next && !add_lanes(background, next->settings))
		generation_free(next);
	free(change);
	assign_lanes(background);
	if (!background->gate->peers)
		adoption_request_review(background->gate);
	background_poke(background->gate);
}

bool background_set_project(struct gate *gate, uint64_t project, struct settings_hold *hold)
{
	struct project_change *change = malloc(sizeof(*change));

	if (!change)
		return false;
	if (hold)
		atomic_fetch_add(&hold->holders, 1);
	*change = (struct project_change){{.run = run_change}, gate->background, project, hold};
	loop_post(&gate->background->station.loop, &change->post);
	return true;
}

bool background_is_reloading(struct gate *gate)
{
	return atomic_load(&gate->background->is_reloading);
}

/*
 * A step of the clock is seen only by the process that runs through it. So the time that another
 * process recorded may be too late, also once our clock has caught up with it. Without peers, that
 * process had at least ended before this one began.
 */
static int64_t earliest_attempt_ms(const struct background *background, const struct ask *ask)
{
	const int64_t error_max_ms = 24 * 60 * 60 * 1000; /* more than a wrong time zone makes */
	struct str gateway = recovery_record_read(ask->operation->probe).gateway;
	int64_t sent_ms = ask->operation->sent_ms - ask->clock_lost_ms;
	int64_t started_ms = background->started_ms;

	if (gateway.len && str_equal(gateway, str_from(background->gate->id)))
		return 0;
	if (!background->gate->peers && started_ms < sent_ms)
		sent_ms = started_ms;
	return sent_ms - error_max_ms;
}

void background_ask(struct background *background, struct generation *generation, struct ask *ask)
{
	background_see_clock(background);
	if (ask->operation && ask->inquiry->scan.is_declared)
		ask->earliest_ms = earliest_attempt_ms(background, ask);
	other_results_attach(&background->station, ask);
	list_append(&background->questions, &ask->link);
	ask_start(generation, ask);
}

void background_asked(struct background *background, struct ask *ask)
{
	list_remove(&ask->link);
	metrics_add(&background->metrics.asked[ask->verdict], 1);
}

static void break_off_questions(struct background *background)
{
	list_for_each_entry (struct ask, ask, &background->questions, link)
		ask_break_off(ask);
}

static void run_drain(struct loop_post *post)
{
	struct background *background = list_entry(post, struct background, drain);

	background->is_draining = true;
	list_for_each_entry (struct lane, lane, &background->lanes, link)
		lane_wait(lane);
	loop_timer_cancel(&background->lapser.timer);
	notifier_stop(&background->notifier);
	health_stop(background);
	break_off_questions(background);
	sweep(&background->sweeper, background->station.loop.now_ms); /* it may be idle already */
}

bool background_has_requests(const struct gate *gate)
{
	return gate->background && gate->background->generations.requests;
}

void background_drain(struct gate *gate)
{
	station_post(&gate->background->station, &gate->background->drain, run_drain);
}

static void run_give_up(struct loop_post *post)
{
	generations_give_up(&list_entry(post, struct background, give_up)->generations);
}

void background_give_up(struct gate *gate)
{
	station_post(&gate->background->station, &gate->background->give_up, run_give_up);
}

void background_stop(struct gate *gate)
{
	if (gate->background && gate->background->is_running)
		station_stop(&gate->background->station);
}

/* What is left behind keeps what it needs: the process is about to end. */
void background_close(struct gate *gate)
{
	[[maybe_unused]] static struct background *volatile left_behind; /* for leak checkers */
	struct background *background = gate->background;

	if (!background || background->generations.requests || background->commands) {
		left_behind = background;
		return;
	}
	while (background_next_wish(background, &(struct wish){}))
		continue;
	list_for_each_entry (struct lane, lane, &background->lanes, link) {
		drop_wishes(lane);
		lane_free(lane);
	}
	if (background->generation)
		generations_free(&background->generations);
	if (background->has_loop)
		loop_fini(&background->station.loop);
	pthread_mutex_destroy(&background->lock);
	free(background);
	gate->background = NULL;
}

const struct metrics *background_metrics(const struct gate *gate)
{
	return gate->background ? &gate->background->metrics : NULL;
}
