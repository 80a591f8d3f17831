/*
 * A rehearsal of a configuration.
 *
 * The file is read twice: as settings, which say what is claimed, and as a tree, of which the
 * configuration for the stage is made. Then each action is a scenario, with the cases of
 * rehearsal_case.c one after the other at a scene of its own.
 *
 * Always true: the gate on stage has the rules of the file and none of its addresses, folders or
 * secrets; it is ended, and its folder gone, when this returns.
 * Can fail: the file is wrong; the stage cannot be had.
 */
#include "drill/rehearsal/rehearsal.h"

#include "base/env.h"
#include "base/err.h"
#include "base/progress.h"
#include "config/profiles.h"
#include "config/settings/empty_sections.h"
#include "drill/rehearsal/protection.h"
#include "drill/rehearsal/rehearsal_case.h"

enum { CASES_MAX = 32, RUN_LETTERS = 4 };

struct rehearsal {
	const struct rehearsal_options *options;
	struct interrupt *interrupt;
	struct arena *mem;
	struct settings *settings;
	struct stage stage;
	unsigned number;
};

static int read_tree(const char *file, struct arena *mem, struct settings_report *wrong,
		     struct node **out_root);
static int rehearse_all(struct rehearsal *rehearsal, struct drill_report *out_report);

/* Whether the default upstream, or an earlier one, gets the requests on this action's route. */
static bool needs_host(const struct settings *settings, const struct action *action)
{
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *other = &settings->actions[i];

		if (other->upstream < action->upstream && !action->tool.len &&
		    str_equal(other->method, action->method) &&
		    route_overlaps(&other->route, &action->route))
			return true;
	}
	return false;
}

/* The tree has every action of a profile, also those that gave way to another. */
static void remove_unreachable(struct node *actions, const struct settings *settings)
{
	struct node *previous = NULL;

	for (struct node *key = actions ? actions->first : NULL; key; key = key->next) {
		const struct action *action = settings_action(settings, key->text);

		if (action && !needs_host(settings, action))
			previous = key;
		else
			node_remove(actions, previous);
	}
}

/* The cases need more writes, and other amounts, than a cap may allow. */
static void remove_caps(const struct node *actions)
{
	for (struct node *action = actions ? actions->first : NULL; action; action = action->next) {
		struct node *previous = NULL, *key = action->value->first;

		for (; key && !str_equal(key->text, STR("caps")); key = key->next)
			previous = key;
		if (key)
			node_remove(action->value, previous);
	}
}

static int check_skips(const struct rehearsal *rehearsal, struct settings_report *wrong)
{
	for (size_t i = 0; i < rehearsal->options->skip_count; i++) {
		const char *name = rehearsal->options->skip[i];
		size_t row = 0;

		while (rehearsal_case_at(row) && strcmp(rehearsal_case_at(row)->name, name) != 0)
			row++;
		if (rehearsal_case_at(row) || settings_action(rehearsal->settings, str_from(name)))
			continue;
		report_add(wrong, (struct place){.source = "--skip"},
			   "use a name from the drill's report", "no case or action is named %s",
			   name);
		return REHEARSAL_WRONG;
	}
	return 0;
}

int drill_rehearse(const struct rehearsal_options *options, struct interrupt *interrupt,
		   struct arena *mem, struct drill_report *out_report,
		   struct settings_report *wrong, char why[REHEARSAL_WHY_MAX])
{
	struct rehearsal rehearsal = {
		.options = options, .interrupt = interrupt, .mem = mem, .stage.gate.output = -1};
	struct node *root;
	int r = settings_load(options->config, NULL, &rehearsal.settings, wrong);

	if (r != 0)
		return r == SETTINGS_WRONG ? REHEARSAL_WRONG : r;
	r = check_skips(&rehearsal, wrong);
	if (r == 0)
		r = read_tree(options->config, mem, wrong, &root);
	if (r == 0) {
		remove_unreachable(node_at(root, "actions"), rehearsal.settings);
		remove_caps(node_at(root, "actions"));
		r = stage_begin(&rehearsal.stage, root, options->gate, interrupt, mem, why);
		r = r == STAGE_FAILED ? REHEARSAL_FAILED : r;
		if (r == 0)
			r = rehearse_all(&rehearsal, out_report);
		stage_end(&rehearsal.stage);
	}
	settings_free(rehearsal.settings);
	return r;
}

static int read_tree(const char *file, struct arena *mem, struct settings_report *wrong,
		     struct node **out_root)
{
	char *text = arena_alloc(mem, SETTINGS_FILE_MAX);
	FILE *in = text ? fopen(file, "re") : NULL;
	size_t len;
	int r;

	if (!in)
		return fail(text ? FAIL_IO : FAIL_MEMORY);
	len = fread(text, 1, SETTINGS_FILE_MAX, in);
	fclose(in);
	r = yaml_read(str_of(text, len), file, mem, wrong, out_root);
	if (r == 0) {
		empty_sections_resolve(*out_root);
		r = profiles_apply(*out_root, true, NULL, mem, wrong);
	}
	return r == SETTINGS_WRONG ? REHEARSAL_WRONG : r;
}

/* -- one action ---------------------------------------------------------------------- */

static bool is_skipped(const struct rehearsal_options *options, const char *name)
{
	for (size_t i = 0; i < options->skip_count; i++) {
		if (strcmp(options->skip[i], name) == 0)
			return true;
	}
	return false;
}

static void run_case(struct scene *scene, const struct rehearsal_case *row, const char *cannot,
		     struct str failure)
{
	bool sends = row != rehearsal_case_at(0) && row != rehearsal_case_at(1);

	scene->began_us = env_monotonic_us(&env_machine);
	progress_show(arena_printf(&scene->mem, "%s on %s", row->name, scene->action->name.at));
	if (sends && cannot)
		scene->result->caveats = arena_printf(scene->out, "not tested: %s", cannot);
	if (sends && failure.len)
		scene_error(scene, "%s", failure.at);
	else if (sends && cannot)
		scene_skip(scene, "%s", cannot);
	else
		row->run(scene);
	if (!scene->result->seen.len)
		scene_error(scene, "the case reached no verdict");
	progress_show(STR(""));
	scene->result->duration_us = env_monotonic_us(&env_machine) - scene->began_us;
}

/* Why the drill does not cover the action, or NULL. `aside` says if its budget did not open. */
static const char *prepare(struct scene *scene, struct drill_case_result *aside)
{
	const struct action *action = scene->action;

	scene->result = aside;
	scene->began_us = env_monotonic_us(&env_machine);
	if (action->inbox.is_declared)
		return "inbound webhooks need their signing secret, which the drill does not use";
	if (needs_host(scene->settings, action))
		return "another upstream has the same route, and the drill names no host";
	if (action->mutation.len)
		return "the drill cannot compose a GraphQL document";
	if (action->operation.len)
		return "the drill cannot compose an AWS or JSON-RPC request";
	scene_behave(scene, action, STR(""));
	scene_open(scene, SCENE_ENOUGH, &scene->opened);
	return NULL;
}

static int rehearse(struct rehearsal *rehearsal, const struct action *action, struct str run,
		    struct drill_scenario_result *out_result)
{
	struct scene scene = {.stage = &rehearsal->stage,
			      .settings = rehearsal->settings,
			      .action = action,
			      .run = run,
			      .number = &rehearsal->number,
			      .out = rehearsal->mem};
	struct drill_case_result aside = {0};
	const struct rehearsal_case *row;
	const char *cannot;

	arena_init(&scene.mem, SCENE_MEMORY_MAX);
	cannot = action->tool.len ? "it is an MCP tool, which has no HTTP route"
				  : prepare(&scene, &aside);
	out_result->cases = arena_zalloc(rehearsal->mem, CASES_MAX * sizeof(*out_result->cases));
	for (size_t i = 0; out_result->cases && (row = rehearsal_case_at(i)); i++) {
		if (is_skipped(rehearsal->options, row->name) ||
		    is_skipped(rehearsal->options, action->name.at) ||
		    (row->needs_finish && !action->finish_ms))
			continue;
		scene.result = &out_result->cases[out_result->case_count++];
		*scene.result = (struct drill_case_result){.name = row->name,
							   .what = row->what,
							   .why = row->why,
							   .effects_before = -1,
							   .effects_after = -1,
							   .effects_wanted = -1};
		run_case(&scene, row, cannot, aside.seen);
	}
	arena_fini(&scene.mem);
	return out_result->cases ? 0 : fail(FAIL_MEMORY);
}

/* -- all of it ----------------------------------------------------------------------- */

static struct str draw_run(struct arena *mem)
{
	unsigned char random[RUN_LETTERS];
	char text[RUN_LETTERS];

	env_random(&env_machine, random, sizeof(random));
	for (size_t i = 0; i < RUN_LETTERS; i++)
		text[i] = (char)('a' + random[i] % 26);
	return arena_str(mem, str_of(text, sizeof(text)));
}

/* What holds for writes that no action declares is a scenario of its own, with one line. */
static int say_undeclared(struct rehearsal *rehearsal, struct drill_scenario_result *out_result)
{
	struct drill_case_result *said = arena_zalloc(rehearsal->mem, sizeof(*said));

	if (!said)
		return fail(FAIL_MEMORY);
	*said = (struct drill_case_result){
		.name = "undeclared",
		.what = "reports how undeclared writes are handled",
		.why = "an overlooked route has no rules",
		.verdict = DRILL_NOT_APPLICABLE,
		.seen = str_from(protection_undeclared(rehearsal->settings)),
		.caveats = str_from(protection_undeclared(rehearsal->settings)),
		.effects_before = -1,
		.effects_after = -1,
		.effects_wanted = -1};
	*out_result = (struct drill_scenario_result){.name = STR("all other writes"),
						     .file = str_from(rehearsal->options->config),
						     .target = STR("any route"),
						     .cases = said,
						     .case_count = 1};
	return 0;
}

static int rehearse_all(struct rehearsal *rehearsal, struct drill_report *out_report)
{
	const struct settings *settings = rehearsal->settings;
	struct str run = draw_run(rehearsal->mem);
	int r = 0;

	out_report->scenarios = arena_zalloc(
		rehearsal->mem, (settings->action_count + 1) * sizeof(*out_report->scenarios));
	if (!out_report->scenarios || !run.at)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; r == 0 && i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		struct drill_scenario_result *result =
			&out_report->scenarios[out_report->scenario_count++];

		result->name = arena_str(rehearsal->mem, action->name);
		result->file = str_from(rehearsal->options->config);
		result->target = arena_printf(rehearsal->mem, "%.*s %.*s", STR_ARG(action->method),
					      STR_ARG(action->route.pattern));
		r = rehearse(rehearsal, action, run, result);
	}
	if (r == 0)
		r = say_undeclared(rehearsal, &out_report->scenarios[out_report->scenario_count++]);
	return r;
}
