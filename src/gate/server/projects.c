/*
 * Loads, reloads and retires the settings of attached commands (see gate/project/project.h).
 *
 * The control thread frees a project, and only after the first worker has left it and run all its
 * posts. The background thread knows it only by number.
 */
#include "gate/project/project.h"

#include "base/err.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "config/project.h"
#include "gate/background/background.h"
#include "gate/credential/credential.h"
#include "gate/project/resource_limits.h"
#include "gate/server/changes/changes.h"
#include "gate/server/documents.h"
#include "gate/server/realms.h"
#include "gate/server/refused_reload.h"
#include "gate/server/renames.h"

#include <sodium.h>
#include <stdlib.h>

enum { ENDED_KEPT = 64, ENDED_MEMORY = 8 * 1024 * 1024, SOURCE_MEMORY = 1024 * 1024 };
enum { LOADS_MAX = 8 };

struct update {
	struct loop_post post;
	struct project *project;
	struct settings_hold *hold;
};

static void apply_edits(struct gate *gate, const char *file, const struct settings *loaded);

static void project_free(struct project *project)
{
	struct project_source *source = &project->source;

	list_remove(&project->link);
	settings_hold_drop(project->hold);
	if (source->extension)
		source->extension->release(source->extension);
	if (source->environment.len)
		sodium_memzero((char *)source->environment.at, source->environment.len);
	arena_fini(&project->mem);
	free(project);
}

static int out_of_memory(char why[PROJECT_WHY_SIZE])
{
	snprintf(why, PROJECT_WHY_SIZE, "the gateway is out of memory");
	return fail(FAIL_MEMORY);
}

/*
 * The file's upstream that gets the requests of `added`, if it has that profile; or NULL.
 * A background gateway may also give the profile to an upstream that has none.
 */
static const struct settings_upstream *find_declared(const struct settings *settings,
						     const struct settings_run_upstream *added,
						     bool is_background)
{
	const struct host host =
		host_of_url(&settings_upstream(settings, str_from(added->name))->url);

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		if (str_equal(upstream->name, str_from(added->name)) ||
		    !upstream_intercepts(upstream, &host))
			continue;
		if (upstream->profile.len ? str_equal(upstream->profile, str_from(added->profile))
					  : is_background && !upstream->url.base_path.len)
			return upstream;
	}
	return NULL;
}

/* Only a loaded file tells which hosts it has, so it is loaded again to give those the profile. */
static int add_profiles_to_file(const char *file, struct settings_override overrides,
				struct settings **settings, struct settings_report *report)
{
	struct settings *first = *settings;
	size_t count = overrides.run_upstream_count;
	struct settings_run_upstream *all = arena_alloc(&first->mem, 2 * count * sizeof(*all));
	int r;

	if (!all)
		return fail(FAIL_MEMORY);
	memcpy(all, overrides.run_upstreams, count * sizeof(*all));
	overrides.run_upstreams = all;
	for (size_t i = 0; i < count; i++) {
		const struct settings_upstream *declared =
			find_declared(first, &all[i], overrides.is_background);

		if (declared)
			all[overrides.run_upstream_count++] = (struct settings_run_upstream){
				declared->name.at, all[i].profile, .confirms = all[i].confirms};
	}
	if (overrides.run_upstream_count == count)
		return 0;
	*settings = NULL;
	r = settings_load(file, &overrides, settings, report);
	/* Another run of this file may lack the profile, so it must not recover these writes. */
	for (size_t i = 0; r == 0 && i < (*settings)->upstream_count; i++) {
		struct settings_upstream *upstream = &(*settings)->upstreams[i];
		const struct settings_upstream *before = settings_upstream(first, upstream->name);

		if (before && upstream->profile.len && !before->profile.len)
			upstream->route = hash_to_int(upstream->profile);
	}
	settings_free(first);
	return r;
}

/* What another command has loaded from the same file and variables, if none has changed. */
static struct settings *find_loaded(const struct project *project)
{
	const struct project_source *own = &project->source;
	struct list *projects = &project->gate->projects;

	for (struct list *link = projects->previous; link != projects; link = link->previous) {
		const struct project *other = list_entry(link, struct project, link);
		struct settings *loaded = other->hold->settings->original;

		if (loaded && strcmp(other->source.file, own->file) == 0 &&
		    other->source.is_found == own->is_found &&
		    str_equal(str_from(other->source.upstream), str_from(own->upstream)) &&
		    settings_see_same_variables(loaded, other->source.environment,
						own->environment))
			return settings_are_current(loaded, own->file) ? loaded : NULL;
	}
	return NULL;
}

static int read_file(const struct project *project, struct settings **out_settings,
		     char why[PROJECT_WHY_SIZE])
{
	const struct project_source *source = &project->source;
	struct settings_override overrides = project->gate->overrides;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	struct settings *loaded;
	bool is_shared;
	int r;

	if (overrides.is_background)
		overrides.upstream = source->upstream;
	overrides.environment = source->environment;
	overrides.trust = (struct settings_trust){source->is_found ? FILE_FOUND : FILE_NAMED,
						  gate_settings(project->gate)->data.at};
	if (source->extension) {
		overrides.run_upstreams = source->extension->upstreams;
		overrides.run_upstream_count = source->extension->upstream_count;
	}
	is_shared = source->file && !overrides.run_upstream_count;
	loaded = is_shared && !project->hold ? find_loaded(project) : NULL;
	if (loaded)
		return (*out_settings = settings_copy(loaded)) ? 0 : out_of_memory(why);
	r = settings_load(source->file, &overrides, out_settings, &report);
	if (r == 0 && is_shared) {
		loaded = *out_settings;
		r = (*out_settings = settings_copy(loaded)) ? 0 : FAIL_MEMORY;
		settings_free(loaded);
	}
	if (r == 0 && source->file && overrides.run_upstream_count)
		r = add_profiles_to_file(source->file, overrides, out_settings, &report);
	if (r == SETTINGS_WRONG && report.count)
		snprintf(why, PROJECT_WHY_SIZE, "%s:%zu: %s; %s", report.errors->source,
			 report.errors->line, report.errors->what, report.errors->mend);
	return r < 0 ? out_of_memory(why) : r;
}

static int complete(struct project *project, struct settings *settings, char why[PROJECT_WHY_SIZE])
{
	const struct project_source *source = &project->source;
	const struct settings *running = gate_settings(project->gate);
	const char *conflict = source->file ? settings_conflict(running, settings) : NULL;
	bool is_serves =
		!project->gate->overrides.is_background &&
		(!source->environment.at || settings->project.digest == running->project.digest);
	int r;

	if (conflict) {
		snprintf(why, PROJECT_WHY_SIZE, "%s", conflict);
		return PROJECT_CONFLICT;
	}
	if (!project->hold)
		project->digest = settings->project.digest;
	documents_forget(project->gate);
	r = settings_add_implicit_servers(settings, settings, source->server);
	if (r == 0 && source->extension)
		r = source->extension->extend(source->extension, settings);
	if (r == 0 && !is_serves)
		r = realms_assign(project->gate, settings, project->digest, source);
	if (r == 0)
		r = settings_qualify(settings, project->digest, project->gate->place, is_serves);
	if (r != 0)
		snprintf(why, PROJECT_WHY_SIZE, "the gateway cannot prepare the settings: %s",
			 fail_text(r));
	return r;
}

/* Without memory for its generation, the project keeps the old one. */
static void run_update(struct loop_post *post)
{
	struct update *update = list_entry(post, struct update, post);
	struct project *project = update->project;
	struct worker *worker = &project->gate->workers[0];
	struct generation *next = NULL;

	if (atomic_load(&project->has_left))
		settings_hold_drop(update->hold);
	else
		next = generation_new(&worker->generations, update->hold);
	if (next && project->generation)
		generation_retire(project->generation);
	if (next) {
		project->generation = next;
		worker_apply_limits(worker);
	}
	free(update);
	atomic_fetch_sub(&project->posts, 1);
}

static int publish(struct project *project, struct settings_hold *hold)
{
	struct gate *gate = project->gate;
	struct update *update = malloc(sizeof(*update));

	hold->project = project->number;
	if (!update || !background_set_project(gate, project->number, hold)) {
		free(update);
		settings_hold_drop(hold);
		return FAIL_MEMORY;
	}
	settings_hold_drop(project->hold);
	project->hold = hold;
	project->refused_reload.at_ms = 0;
	atomic_fetch_add(&hold->holders, 1);
	atomic_fetch_add(&project->posts, 1);
	*update = (struct update){.post.run = run_update, .project = project, .hold = hold};
	loop_post(&gate->workers[0].station.loop, &update->post);
	return 0;
}

/*
 * A command that has left claims nothing, nor does one without a file or a profile. If
 * `may_repeat`, STORE_LOST says that another gateway has recorded realms meanwhile, which may
 * change this one's.
 */
static int check_keys(struct project *project, struct settings_hold *hold, bool may_repeat,
		      char why[PROJECT_WHY_SIZE])
{
	const char *file = project->source.file;
	int r = 0;

	if (!file && hold->settings->action_count)
		file = "--profile";
	if (file && !atomic_load(&project->has_left))
		r = changes_load(project->gate, hold->settings, file, project->source.link,
				 project->source.wrapped.len && !project->source.extension, why,
				 PROJECT_WHY_SIZE);
	if (r == 0 && documents_commit(project->gate) == STORE_LOST && may_repeat)
		r = STORE_LOST;
	if (r != 0) {
		settings_hold_drop(hold);
		return r;
	}
	if (!project->gate->peers ||
	    !realms_is_copy(project->gate, hold->settings, project->digest))
		renames_load(project->gate, hold->settings, hold->settings->project.id);
	return 0;
}

static int load_once(struct project *project, bool may_repeat, char why[PROJECT_WHY_SIZE])
{
	struct settings *settings = NULL;
	struct settings_hold *hold;
	int r = read_file(project, &settings, why);

	if (!project->hold && project->source.file && project->gate->overrides.is_background)
		apply_edits(project->gate, project->source.file, r == 0 ? settings : NULL);
	if (r == 0)
		r = complete(project, settings, why);
	if (r != 0) {
		settings_free(settings);
		return r;
	}
	r = settings_hold_new(settings, project->gate->secrets, &hold, why, PROJECT_WHY_SIZE);
	if (r == 0)
		r = check_keys(project, hold, may_repeat, why);
	if (r == 0)
		r = publish(project, hold);
	return r == FAIL_MEMORY ? out_of_memory(why) : r;
}

int project_reload(struct project *project, char why[PROJECT_WHY_SIZE])
{
	int r = STORE_LOST;

	for (int i = 1; r == STORE_LOST && i <= LOADS_MAX; i++)
		r = load_once(project, i < LOADS_MAX, why);
	return r;
}

/* Can `newer` do all the background work of `older`? Plain hosts of a run have none. */
static bool stands_in(const struct settings *newer, const struct settings *older)
{
	for (size_t i = 0; i < older->upstream_count + older->mcp.server_count; i++) {
		const struct settings_upstream *upstream = &older->upstreams[i];

		if ((!upstream->is_implicit || upstream->profile.len) &&
		    !settings_upstream(newer, upstream->qualified_name))
			return false;
	}
	return str_equal(newer->project.id, older->project.id);
}

static bool is_superseded(const struct project *project)
{
	for (const struct list *link = project->link.next; link != &project->gate->projects;
	     link = link->next) {
		if (stands_in(list_entry(link, struct project, link)->hold->settings,
			      project->hold->settings))
			return true;
	}
	return false;
}

static bool has_ended(struct project *project)
{
	return atomic_load(&project->has_left) && !atomic_load(&project->posts);
}

/* Its own hold and the background thread's are all that is left after its last request. */
static bool is_unused(const struct project *project)
{
	const struct settings *settings = project->hold->settings;

	return atomic_load(&project->hold->holders) <= 2 && !settings->notify.url.text.len &&
	       settings->tokens.tombstones_ms <=
		       gate_settings(project->gate)->tokens.tombstones_ms &&
	       !gate_may_have_open_writes(project->gate, settings);
}

/* Newest first. The operations of a dropped project wait until it attaches again. */
static void prune(struct gate *gate)
{
	size_t kept = 0, bytes = 0;

	for (struct list *link = gate->projects.previous, *older; link != &gate->projects;
	     link = older) {
		struct project *project = list_entry(link, struct project, link);
		const struct settings *settings = project->hold->settings;

		older = link->previous;
		if (!has_ended(project))
			continue;
		if ((is_superseded(project) || kept >= ENDED_KEPT ||
		     (bytes > ENDED_MEMORY && is_unused(project))) &&
		    background_set_project(gate, project->number, NULL)) {
			project_free(project);
			continue;
		}
		kept++;
		bytes += settings->mem.used +
			 (settings->original ? settings->original->mem.used : 0);
	}
}

static void reload_or_refuse(struct project *project)
{
	char why[PROJECT_WHY_SIZE] = "";

	if (project_reload(project, why) != 0)
		reload_refuse(project->gate, &project->refused_reload, project->source.file, why);
}

void projects_reload(struct gate *gate)
{
	prune(gate);
	list_for_each_entry (struct project, project, &gate->projects, link) {
		if (project->source.file)
			reload_or_refuse(project);
	}
}

/* `loaded` is current, which spares reading the same files for each command. It may be NULL. */
static bool needs_reload(struct project *project, const struct settings *loaded)
{
	const struct settings *settings = project->hold->settings;

	/* A command that has left may lack a variable or a file for good. */
	if (project->refused_reload.at_ms)
		return !atomic_load(&project->has_left) ||
		       (loaded && loaded->project.text != project->refused_text);
	if (loaded && loaded->project.text == settings->project.text &&
	    loaded->project.files_digest == settings->project.files_digest)
		return false;
	return !settings_are_current(settings, project->source.file);
}

/* Each start applies the edits of its file to the other commands that use it. */
static void apply_edits(struct gate *gate, const char *file, const struct settings *loaded)
{
	prune(gate);
	list_for_each_entry (struct project, other, &gate->projects, link) {
		if (!other->source.file || strcmp(other->source.file, file) != 0 ||
		    !needs_reload(other, loaded))
			continue;
		other->refused_text = loaded ? loaded->project.text : 0;
		reload_or_refuse(other);
	}
}

static bool copy(struct arena *mem, const char **text)
{
	return !*text || (*text = arena_str(mem, str_from(*text)).at) != NULL;
}

static bool take_source(struct project *project, const struct project_source *given)
{
	struct project_source *source = &project->source;

	*source = *given;
	source->environment = str_of(NULL, 0);
	if (given->environment.at) {
		source->environment = arena_str(&project->mem, given->environment);
		if (!source->environment.at)
			return false;
	}
	source->server = given->server.len ? arena_str(&project->mem, given->server) : STR("");
	source->wrapped = given->wrapped.len ? arena_str(&project->mem, given->wrapped) : STR("");
	source->only = given->only.len ? arena_str(&project->mem, given->only) : STR("");
	return source->only.at && source->server.at && source->wrapped.at &&
	       copy(&project->mem, &source->file) && copy(&project->mem, &source->upstream) &&
	       copy(&project->mem, &source->link) && copy(&project->mem, &source->previous_file);
}

int project_open(struct gate *gate, const struct project_source *source,
		 struct project **out_project, char why[PROJECT_WHY_SIZE])
{
	struct project *project = calloc(1, sizeof(*project));
	int r;

	if (!project) {
		if (source->extension)
			source->extension->release(source->extension);
		return out_of_memory(why);
	}
	project->gate = gate;
	project->number = ++gate->project_count;
	list_init(&project->link);
	arena_init(&project->mem, SOURCE_MEMORY);
	r = take_source(project, source) ? project_reload(project, why) : out_of_memory(why);
	if (r != 0) {
		project_free(project);
		return r;
	}
	list_append(&gate->projects, &project->link);
	credentials_warn(project->hold->settings, gate->secrets, gate->log);
	*out_project = project;
	prune(gate);
	memory_limit_apply(gate);
	return 0;
}

void project_leave(struct project *project)
{
	if (project->generation)
		generation_retire(project->generation);
	project->generation = NULL;
	atomic_store(&project->has_left, true);
}

static void run_leave(struct loop_post *post)
{
	project_leave(list_entry(post, struct project, leave));
}

void project_abandon(struct project *project)
{
	station_post(&project->gate->workers[0].station, &project->leave, run_leave);
}

void projects_close(struct gate *gate)
{
	list_for_each_entry (struct project, project, &gate->projects, link)
		project_free(project);
}
