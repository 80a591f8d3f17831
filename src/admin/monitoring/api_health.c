/* What machines ask of the gate itself: is it there, would it take work, how is it doing. */
#include "admin/api/api.h"
#include "config/project.h"
#include "config/wrapped_tools.h"
#include "gate/flow/declared/delivery.h"
#include "gate/gate.h"
#include "gate/message/headers.h"
#include "gate/peers/peers.h"
#include "gate/project/project.h"
#include "gate/project/tool_lists.h"
#include "gate/server/refused_reload.h"
#include "gate/upstream/pauses.h"
#include "gate/view/operation_json.h"
#include "store/outage.h"
#include "json/json.h"

#include <sys/param.h>

enum { CHECK_MEMORY_MS = 65 * 1000 };

void api_health(struct api_call *call)
{
	admin_answer_text(call->exchange, 200, STR("ok\n"));
}

void api_ready(struct api_call *call)
{
	struct gate *gate = call->admin->gate;
	const char *cause = store_outage_text(store_find_outage(gate->store));
	int64_t now_ms = env_monotonic_ms(gate->env);

	/* The CLI is no balancer. Several interleave, so the estimate falls slowly. */
	if (!gate->stopping_ms &&
	    !http_request_value(&call->exchange->request, STR("Authorization")).len) {
		if (gate->checked_ms && now_ms - gate->checked_ms < CHECK_MEMORY_MS)
			gate->check_gap_ms =
				MAX(now_ms - gate->checked_ms, gate->check_gap_ms * 7 / 8);
		gate->checked_ms = now_ms;
	}
	if (gate->stopping_ms)
		admin_answer_text(call->exchange, 503, STR("draining\n"));
	else if (cause)
		admin_answer_text(
			call->exchange, 503,
			arena_printf(&call->exchange->mem, "the store cannot commit\n%s\n", cause));
	else if (!store_is_healthy(gate->store) || !peers_cache_is_valid(gate))
		admin_answer_text(call->exchange, 503, STR("the store cannot commit\n"));
	else if (peers_status(gate).cluster.is_backlogged)
		admin_answer_text(call->exchange, 503, STR("the audit log is too far behind\n"));
	else
		admin_answer_text(call->exchange, 200, STR("ready\n"));
}

void api_list_pauses(struct api_call *call)
{
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "paused");
	for (struct upstream_pause *it = pauses_first(call->admin->gate); it; it = it->next) {
		if (!it->counters[PAUSE_ACTIVE])
			continue;
		json_open_object(json);
		json_pair(json, "upstream", pause_name(it));
		json_put_time(json, "since", it->since_ms);
		pthread_mutex_lock(&it->lock);
		json_pair(json, "health",
			  str_from(it->breaker.health == HEALTH_PASSING ? "passing" : "failing"));
		pthread_mutex_unlock(&it->lock);
		json_close_object(json);
	}
	json_close_array(json);
	api_end_object(call);
}

/* A reason may quote the file, which concerns every account. */
static void write_refused_reloads(struct json_writer *json, const struct api_call *call)
{
	struct refused_file files[REFUSED_FILES_MAX];
	size_t count = refused_reloads(call->admin->gate, files);
	bool sees_all = !api_scope(call).len;

	json_put_array(json, "refused_reloads");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_put_time(json, "at", files[i].refusal->at_ms);
		json_put_text(json, "file", str_from(sees_all ? files[i].file : ""));
		json_put_text(json, "reason", str_from(sees_all ? files[i].refusal->why : ""));
		json_close_object(json);
	}
	json_close_array(json);
}

/* Finds the rules that an operator has written, but that protect nothing. Control thread. */

enum { FILES_MAX = 32, UNMATCHED_MAX = 32 };

struct loaded_files {
	struct loaded_file {
		const char *path;
		const struct settings *settings;
		bool is_in_use; /* otherwise the next command that needs it loads it again */
	} files[FILES_MAX];
	size_t count;
};

static void add_file(struct loaded_files *all, struct loaded_file file)
{
	if (!file.path)
		return;
	for (size_t i = 0; i < all->count; i++) {
		if (strcmp(all->files[i].path, file.path) != 0)
			continue;
		if (!all->files[i].is_in_use && file.is_in_use)
			all->files[i] = file;
		return;
	}
	if (all->count < FILES_MAX)
		all->files[all->count++] = file;
}

/* Newest first. After a command has left, its file still governs its pending operations. */
static void find_files(const struct gate *gate, struct loaded_files *out)
{
	struct store_stats stats;
	bool has_work;

	store_stats_read(gate->store, &stats);
	has_work = stats.open[STATE_QUEUED] || stats.open[STATE_UNKNOWN] ||
		   stats.open[STATE_AWAITING_APPROVAL];
	for (struct list *link = gate->projects.previous; link != &gate->projects;
	     link = link->previous) {
		struct project *project = list_entry(link, struct project, link);

		add_file(out, (struct loaded_file){project->source.file, project->hold->settings,
						   has_work || !atomic_load(&project->has_left)});
	}
	add_file(out, (struct loaded_file){gate->config_file, gate_settings(gate),
					   has_work || !gate->overrides.is_background});
}

static void write_unmatched(const struct gate *gate, const struct loaded_file *file,
			    struct json_writer *json)
{
	char nearest[NEAREST_LENGTH_MAX + 1];
	size_t count = 0;

	for (size_t i = 0; i < file->settings->action_count && count < UNMATCHED_MAX; i++) {
		const struct action *action = &file->settings->actions[i];

		if (!action->tool.len ||
		    !tool_lists_lack(gate->tool_lists, file->settings, action, nearest))
			continue;
		json_open_object(json);
		json_pair(json, "action", action->name);
		json_pair(json, "server", action->server);
		json_pair(json, "tool", action->tool);
		json_put_text(json, "nearest", str_from(nearest));
		json_pair(json, "file", str_from(file->path));
		json_close_object(json);
		count++;
	}
}

static void write_server(const struct settings_mcp_server *server, const struct loaded_file *file,
			 struct json_writer *json)
{
	json_open_object(json);
	json_pair(json, "server", server->name);
	json_pair(json, "file", str_from(file->path));
	json_close_object(json);
}

static void write_unchecked(const struct gate *gate, const struct loaded_file *file,
			    struct json_writer *json)
{
	for (size_t i = 0; i < file->settings->mcp.server_count && i < UNMATCHED_MAX; i++) {
		const struct settings_mcp_server *server = &file->settings->mcp.servers[i];

		if (settings_needs_wrapper(file->settings, server) &&
		    !tool_lists_have(gate->tool_lists, file->settings, server->name))
			write_server(server, file, json);
	}
}

static void write_bypassed(const struct gate *gate, const struct loaded_file *file,
			   struct json_writer *json)
{
	for (size_t i = 0; i < file->settings->mcp.server_count; i++) {
		struct str server = file->settings->mcp.servers[i].name;
		struct tool_bypass bypass =
			tool_lists_bypass(gate->tool_lists, file->settings, server, NULL);

		if (!bypass.tool[0])
			continue;
		json_open_object(json);
		json_pair(json, "profile", str_from(bypass.profile));
		json_pair(json, "server", server);
		json_pair(json, "tool", str_from(bypass.tool));
		json_close_object(json);
	}
}

/* Whether a run with that file is active, or a wrapper has used it for a server of that name. */
static bool is_reached(const struct gate *gate, const char *path, struct str server)
{
	list_for_each_entry (const struct project, project, &gate->projects, link) {
		const struct project_source *source = &project->source;

		if (source->file && strcmp(source->file, path) == 0 &&
		    (source->wrapped.len ? str_equal(source->wrapped, server)
					 : source->extension && !atomic_load(&project->has_left)))
			return true;
	}
	return false;
}

static void write_run_only(const struct gate *gate, const struct loaded_file *file,
			   struct json_writer *json)
{
	const struct settings *settings = file->settings;

	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];

		if (server->is_remote &&
		    (server->has_actions || settings->undeclared == SETTINGS_UNDECLARED_DENY) &&
		    !is_reached(gate, file->path, server->name))
			write_server(server, file, json);
	}
}

/*
 * Adds `unmatched_actions`, `unchecked_servers`, `run_only_servers`, `bypassed_profiles` and
 * `edited_files`. Reads each file in use.
 */
static void idle_rules_write(const struct gate *gate, struct json_writer *json)
{
	struct loaded_files all = {0};

	find_files(gate, &all);
	json_put_array(json, "unmatched_actions");
	for (size_t i = 0; i < all.count; i++)
		write_unmatched(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "unchecked_servers");
	for (size_t i = 0; gate->overrides.is_background && i < all.count; i++)
		write_unchecked(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "run_only_servers");
	for (size_t i = 0; gate->overrides.is_background && i < all.count; i++)
		write_run_only(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "bypassed_profiles");
	for (size_t i = 0; i < all.count; i++)
		write_bypassed(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "edited_files");
	for (const struct loaded_file *file = all.files; file < all.files + all.count; file++) {
		if (!file->is_in_use || !settings_file_has_changed(file->settings, file->path))
			continue;
		json_open_object(json);
		json_pair(json, "file", str_from(file->path));
		json_pair(json, "loaded_by",
			  gate->overrides.is_background ? STR("next_command") : STR("reload"));
		json_close_object(json);
	}
	json_close_array(json);
}

void api_list_warnings(struct api_call *call)
{
	struct shared_results shared[SHARED_ACTIONS_MAX];
	size_t count = deliveries_list_shared(call->admin->gate->deliveries, shared);
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "shared_results");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_pair(json, "action", str_from(shared[i].action));
		json_put_time(json, "last", shared[i].last_ms);
		json_put_integer(json, "count", shared[i].count);
		json_close_object(json);
	}
	json_close_array(json);
	write_refused_reloads(json, call);
	if (!api_scope(call).len)
		idle_rules_write(call->admin->gate, json);
	api_end_object(call);
}

void api_metrics(struct api_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = API_ANSWER_MAX};

	admin_metrics(call->admin, &body);
	if (body.is_spoiled)
		exchange_abort(call->exchange);
	else
		exchange_answer(call->exchange, 200,
				STR("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
				    "Cache-Control: no-store\r\n" ADMIN_GUARDS),
				buf_str(&body));
}

/* Where the Link of every problem leads; the data listener has the same page. */
void api_help(struct api_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = API_ANSWER_MAX};

	problem_help(&body, gate_settings(call->admin->gate), false);
	if (body.is_spoiled)
		exchange_abort(call->exchange);
	else
		admin_answer_text(call->exchange, 200, buf_str(&body));
}

const char *api_power_name(enum caller_power power)
{
	static const char *const names[POWER_COUNT] = {
		[POWER_CALL] = "call",
		[POWER_LOOK] = "look",
		[POWER_DECIDE] = "decide",
		[POWER_OPERATE] = "operate",
		[POWER_ADMINISTER] = "administer",
		[POWER_AUDIT] = "audit",
	};

	return names[power];
}

void api_list_endpoints(struct api_call *call)
{
	size_t count;
	const struct api_endpoint *endpoints = api_endpoints(&count);
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "endpoints");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_put_c_text(json, "method", endpoints[i].method);
		json_put_c_text(json, "path", endpoints[i].path);
		json_put_c_text(json, "power",
				endpoints[i].is_open ? NULL : api_power_name(endpoints[i].power));
		json_put_c_text(json, "summary", endpoints[i].summary);
		json_close_object(json);
	}
	json_close_array(json);
	api_end_object(call);
}
