/*
 * The gate as a whole: opening, running, reloading, draining, closing.
 *
 * The control thread is the main one. SIGTERM and SIGINT drain: no new connection, nobody waits
 * for news any longer, what runs is finished. After limits.drain_timeout the calls that still
 * run are given up, and their operations become unknown. A second signal ends at once. SIGHUP
 * reads the configuration again and keeps the old one if the new one is wrong. Whatever ends
 * the process before its operations have, the next gate finds them and calls them unknown.
 */
#include "gate/background/background.h"
#include "gate/caller/issuer.h"
#include "gate/caller/keys.h"
#include "store/directory.h"

#include "base/err.h"
#include "config/mcp.h"
#include "config/project.h"
#include "config/wrapped_tools.h"
#include "gate/background/cap_usage.h"
#include "gate/caller/sender.h"
#include "gate/credential/file.h"
#include "gate/flow/declared/delivery.h"
#include "gate/flow/retry/shared_scan.h"
#include "gate/http/cors.h"
#include "gate/message/restore_hold.h"
#include "gate/peers/peers.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"
#include "gate/project/resource_limits.h"
#include "gate/project/tool_lists.h"
#include "gate/server/changes/changes.h"
#include "gate/server/documents.h"
#include "gate/server/offers.h"
#include "gate/server/place.h"
#include "gate/server/realms.h"
#include "gate/server/refused_reload.h"
#include "gate/server/renames.h"
#include "gate/upstream/pauses.h"
#include "store/postgres/postgres.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
	RELOAD_AGAIN_MS = 20,
	DRAIN_LOOK_MS = 50,
	CHECK_GAP_MAX_MS = 3000, /* without proxied traffic, rarer checks are no balancer's */
	CHECK_SPARE_MS = 500,
	DRAIN_GRACE_MS = 2000, /* for what is given up to be recorded and told */
	DRAIN_LAST_MS = 1000,  /* for the admin listener's last answers */
	PATH_SIZE = 4096,
};

static int explain(char *why, size_t why_size, int code, const char *text)
{
	snprintf(why, why_size, "%s", text);
	return code;
}

/* Keys before what they seal. */
static int open_vault(struct gate *gate, char *why, size_t why_size)
{
	const struct settings *settings = gate_settings(gate);
	char folder[PATH_SIZE];

	if (snprintf(folder, sizeof(folder), "%s/keys", settings->data.at) >= (int)sizeof(folder))
		return explain(why, why_size, FAIL_CONFIG,
			       "the path of the data directory is too "
			       "long");
	if (store_make_directory(settings->data.at, why, why_size) != 0)
		return FAIL_CONFIG;
	if (cluster_owns_directory(settings->data.at)) {
		snprintf(why, why_size,
			 "%s belongs to a PostgreSQL store: set store to its URL, or use a new "
			 "data directory",
			 settings->data.at);
		return FAIL_CONFIG;
	}
	return vault_open(folder, &settings->master_key, gate->env, &gate->vault, why, why_size);
}

static int open_sqlite(struct gate *gate, char *why, size_t why_size)
{
	const struct settings *settings = gate_settings(gate);
	const struct store_audit audit = gate_audit_options(settings);
	int r = open_vault(gate, why, why_size);
	const struct store_options options = {.audit = &audit, .vault = gate->vault};
	char file[PATH_SIZE];
	bool is_new;

	if (r != 0)
		return r;
	snprintf(file, sizeof(file), "%s/counterfoil.db", settings->data.at);
	is_new = access(file, F_OK) != 0;
	r = store_open_sqlite(settings->data.at, &options, gate->env, gate->log, &gate->store,
			      &gate->interrupted, why, why_size);
	if (r == 0 && is_new)
		store_log_created(gate->log);
	return r;
}

static int open_store(struct gate *gate, char *why, size_t why_size)
{
	bool is_shared = gate_settings(gate)->store == SETTINGS_STORE_POSTGRESQL;
	bool is_new = is_shared && !cluster_owns_directory(gate_settings(gate)->data.at);
	int r = is_shared ? peers_open(gate, why, why_size) : open_sqlite(gate, why, why_size);
	struct log_line line;

	if (r != 0) /* a database that is down is no fault of the settings */
		return is_shared ? FAIL_STORE : r;
	if (is_shared)
		gate->place = place_of(gate, is_new && gate->overrides.is_background);
	if (gate->interrupted) {
		log_begin(&line, gate->log, LOG_WARNING, "interrupted-operations");
		log_int(&line, "unknown", (int64_t)gate->interrupted);
		log_end(&line);
	}
	return 0;
}

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { MAY_BE_TRACED = 1 }; /* the leak checker is a tracer of its own process */
#else
enum { MAY_BE_TRACED = 0 };
#endif

/* What is in memory stays there: no core file, and no other process of this user may look. */
static void keep_memory_secret(void)
{
	const struct rlimit none = {0, 0};

	setrlimit(RLIMIT_CORE, &none);
	if (!MAY_BE_TRACED)
		prctl(PR_SET_DUMPABLE, 0);
}

static int load_no_settings(struct gate *gate)
{
	const struct settings_override overrides = {.is_background = true};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	int r;

	r = settings_load(NULL, &overrides, &gate->no_settings, &report);
	return r == 0 ? 0 : fail(FAIL_MEMORY);
}

static int qualify_own(struct gate *gate, struct settings *settings)
{
	int64_t project = settings->project.digest;
	bool is_serves = !gate->overrides.is_background;
	int r;

	documents_forget(gate);
	offers_load(gate);
	r = is_serves ? 0 : realms_assign(gate, settings, project, &(struct project_source){0});
	if (is_serves)
		renames_load(gate, settings, STR("serve"));
	return r == 0 ? settings_qualify(settings, project, gate->place, is_serves) : r;
}

/* A background gateway's own settings serve only requests that were enqueued in SQL. */
static int check_keys(struct gate *gate, struct settings *settings, char *why, size_t why_size)
{
	int r = changes_load(gate, settings,
			     gate->overrides.is_background ? NULL : gate->config_file, NULL, false,
			     why, why_size);

	return r > 0 ? FAIL_CONFIG : r;
}

/* As in a list of writes, only what can identify a caller counts. */
static bool is_same_caller(const struct settings *settings, struct str stored, struct str given)
{
	const struct sender_rules rules = {settings, .purpose = HEADERS_FOR_LIST};
	const struct sender_comparison found = sender_compare(&rules, stored, given);

	return found.relation == SENDER_SAME && !found.may_be_other && !found.selector.kind;
}

int gate_open(struct gate *gate, const char *config_file, const struct settings_override *overrides,
	      struct settings *settings, char *why, size_t why_size)
{
	int r;

	signal(SIGPIPE, SIG_IGN);
	*gate = (struct gate){
		.env = settings->store == SETTINGS_STORE_POSTGRESQL ? &env_database : &env_machine,
		.config_file = config_file,
		.overrides = *overrides,
		.worker_count = overrides->is_background ? 1 : settings->threads,
	};
	list_init(&gate->projects);
	waiting_room_init(&gate->waiting);
	memory_init(&gate->memory);
	limiter_init(&gate->limiter);
	gate->log = log_new(gate->env, STDERR_FILENO, (enum log_level)settings->log.level);
	r = secrets_new(&gate->secrets);
	if (r != 0) {
		settings_free(settings);
		return explain(why, why_size, r, "out of memory");
	}
	r = settings_hold_new(settings, gate->secrets, &gate->hold, why, why_size);
	if (r != 0)
		return r;
	gate->workers = calloc(gate->worker_count, sizeof(*gate->workers));
	gate->cors = cors_cache_new();
	gate->deliveries = deliveries_new();
	gate->adoptions = adoptions_new(is_same_caller);
	gate->scans = shared_scans_new();
	gate->tool_lists = tool_lists_new();
	gate->pauses = pauses_new(background_poke);
	if (!gate->log || !gate->workers || !gate->cors || !gate->pauses || !gate->deliveries ||
	    !gate->adoptions || !gate->scans || !gate->tool_lists || client_init_process() != 0 ||
	    callers_new(&gate->callers) != 0)
		return explain(why, why_size, FAIL_MEMORY, "out of memory");
	if (file_limit_apply(gate, why, why_size) != 0)
		return FAIL_IO;
	memory_limit_apply(gate);
	keep_memory_secret();
	r = station_init(&gate->control, gate);
	if (r != 0)
		return explain(why, why_size, r, "cannot create the control event loop");
	gate->issuer = issuer_open(gate);
	if (!gate->issuer)
		return explain(why, why_size, FAIL_MEMORY, "out of memory");
	r = open_store(gate, why, why_size);
	/* With peers, peers_start() loads the secrets and API keys. */
	if (r == 0 && !gate->peers && credentials_load(gate->store, gate->secrets) != 0)
		return explain(why, why_size, FAIL_IO, "the secrets in the store cannot be read");
	if (r == 0 && !gate->peers)
		r = keys_load(gate, why, why_size);
	if (r == 0 && (load_no_settings(gate) != 0 || qualify_own(gate, settings) != 0 ||
		       background_open(gate) != 0))
		return explain(why, why_size, FAIL_MEMORY, "out of memory");
	if (r == 0)
		r = peers_start(gate, why, why_size);
	return r == 0 ? check_keys(gate, settings, why, why_size) : r;
}

static void take_signals(struct gate *gate);

static void log_config_message(struct gate *gate, enum log_level level, const char *event,
			       const struct settings_error *message)
{
	struct log_line line;

	log_begin(&line, gate->log, level, event);
	log_text(&line, "file", message->source);
	log_int(&line, "line", (int64_t)message->line);
	log_int(&line, "column", (int64_t)message->column);
	log_text(&line, "what", message->what);
	log_text(&line, "mend", message->mend);
	log_end(&line);
}

/* With a proxy listener, loading the file says this. A wrapper's own gateway has no reason to. */
static void warn_of_wrapped_tools(struct gate *gate)
{
	const struct settings *settings = gate_settings(gate);
	char what[256];
	const struct settings_error message = {
		.source = gate->config_file, .what = what, .mend = WRAPPED_TOOLS_FIX};

	if (gate->overrides.is_background || settings_has_proxy(settings))
		return;
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		if (!settings_needs_wrapper(settings, &settings->mcp.servers[i]))
			continue;
		snprintf(what, sizeof(what), WRAPPED_TOOLS_WHAT, settings->mcp.servers[i].name.at);
		log_config_message(gate, LOG_WARNING, "config-warning", &message);
	}
}

static void log_warnings(struct gate *gate)
{
	const struct settings *settings = gate_settings(gate);

	for (const struct settings_warning *warning = settings->warnings; warning;
	     warning = warning->next)
		log_config_message(gate, LOG_WARNING, "config-warning", &warning->message);
	warn_of_wrapped_tools(gate);
	credentials_warn(settings, gate->secrets, gate->log);
}

int gate_start(struct gate *gate, char *why, size_t why_size)
{
	const struct settings_address *listen = &gate_settings(gate)->listen;
	struct sockaddr_storage address;
	const char *reason = NULL;

	if (!address_parse(listen->text, &address))
		return explain(why, why_size, FAIL_CONFIG, "the listen address cannot be used");
	janitor_check_clock(gate);
	for (unsigned i = 0; i < gate->worker_count; i++) {
		int r = worker_start(&gate->workers[i], gate, i, &address, &reason);

		gate->started_workers = i + (r == 0);
		if (r != 0) {
			snprintf(why, why_size,
				 "cannot listen on %.*s: %s; --listen sets another address",
				 STR_ARG(listen->text), reason);
			return r;
		}
	}
	if (!gate->overrides.is_background)
		address_format((struct sockaddr *)&address, gate->listen_text);
	if (cap_usage_start(gate) != 0 || background_start(gate) != 0)
		return explain(why, why_size, FAIL_IO, "cannot start the background thread");
	log_warnings(gate);
	restore_hold_announce(gate);
	janitor_start(gate);
	survey_start(gate);
	credential_files_watch(gate);
	if (!gate->peers)
		keys_start(gate);
	take_signals(gate);
	return 0;
}

/* Reloading. */

bool gate_is_reloading(struct gate *gate)
{
	for (unsigned i = 0; i < gate->worker_count; i++) {
		if (atomic_load(&gate->workers[i].is_reloading))
			return true;
	}
	return background_is_reloading(gate);
}

static void put_in_force(struct gate *gate, struct settings_hold *hold)
{
	struct settings_hold *old = gate->hold;

	gate->hold = hold;
	gate->refused_reload.at_ms = 0;
	memory_limit_apply(gate);
	for (unsigned i = 0; i < gate->worker_count; i++)
		worker_reload(&gate->workers[i], hold);
	background_reload(gate, hold);
	if (!gate->overrides.is_background)
		projects_reload(gate);
	issuer_reload(gate->issuer);
	peers_reload(gate);
	if (gate->on_reload)
		gate->on_reload(gate->reload_owner);
	log_set_level(gate->log, (enum log_level)hold->settings->log.level);
	settings_hold_drop(old);
	log_warnings(gate);
	log_note(gate->log, LOG_INFO, "reloaded", "file", gate->config_file);
}

/* NULL, or why the running gateway cannot take these settings. */
static const char *prepare_reload(struct gate *gate, struct settings *settings, struct str server,
				  char why[PROJECT_WHY_SIZE])
{
	if (!settings->upstream_count && !settings->mcp.server_count &&
	    !gate->overrides.is_background)
		return "no upstream is configured; add upstreams.default";
	if (settings_add_implicit_servers(settings, gate_settings(gate), server) != 0 ||
	    qualify_own(gate, settings) != 0)
		return "out of memory";
	return vault_reload(gate->vault, &settings->master_key, why, PROJECT_WHY_SIZE) != 0 ? why
											    : NULL;
}

bool gate_reload_with_server(struct gate *gate, struct str server)
{
	struct settings *settings = NULL;
	struct settings_hold *hold = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	/* While draining, new clients of services would not be given up in time. */
	const char *against = atomic_load(&gate->is_draining) ? "the gateway is stopping" : NULL;
	char why[PROJECT_WHY_SIZE] = "";

	if (!gate->config_file && !server.len)
		against = "there is no configuration file to reload";
	if (against) {
		log_note(gate->log, LOG_WARNING, "reload-refused", "what", against);
		return false;
	}
	if (gate_is_reloading(gate)) {
		/* the file may have changed since: read it once more, then */
		loop_timer_start(&gate->control.loop, &gate->reload_timer, RELOAD_AGAIN_MS);
		return false;
	}
	if (settings_load(gate->config_file, &gate->overrides, &settings, &report) != 0 ||
	    settings_reloadable(gate_settings(gate), settings, gate->config_file, &report) != 0) {
		reload_refuse_errors(gate, &report);
		settings_free(settings);
	} else if ((against = prepare_reload(gate, settings, server, why))) {
		reload_refuse(gate, &gate->refused_reload, gate->config_file, against);
		settings_free(settings);
	} else if (settings_hold_new(settings, gate->secrets, &hold, why, sizeof(why)) != 0 ||
		   check_keys(gate, settings, why, sizeof(why)) != 0) {
		reload_refuse(gate, &gate->refused_reload, gate->config_file, why);
		settings_hold_drop(hold);
	} else {
		put_in_force(gate, hold);
		return true;
	}
	return false;
}

bool gate_reload(struct gate *gate)
{
	return gate_reload_with_server(gate, STR(""));
}

static void reload_again(struct loop_timer *timer)
{
	gate_reload(list_entry(timer, struct gate, reload_timer));
}

/* Draining. */

static void give_up(struct gate *gate)
{
	log_note(gate->log, LOG_WARNING, "drain-timeout", "what",
		 "abandoning in-flight requests; their outcomes are unknown");
	gate->has_given_up = true;
	gate->drain_until_ms += DRAIN_GRACE_MS;
	for (unsigned i = 0; i < gate->worker_count; i++)
		worker_give_up(&gate->workers[i]);
	background_give_up(gate);
}

/* The workers are done. True: and so is the admin listener, which until now has told how it goes.
 */
static bool has_said_all(struct gate *gate)
{
	int64_t now_ms = gate->control.loop.now_ms;

	if (!gate->control_server)
		return true;
	if (!gate->last_until_ms) {
		gate->last_until_ms = now_ms + DRAIN_LAST_MS;
		server_drain(gate->control_server);
	}
	return server_is_idle(gate->control_server) || now_ms >= gate->last_until_ms;
}

static void look_if_drained(struct loop_timer *timer)
{
	struct gate *gate = list_entry(timer, struct gate, drain_timer);
	bool is_over = gate->control.loop.now_ms >= gate->drain_until_ms;
	bool are_drained = atomic_load(&gate->drained_workers) == gate->worker_count &&
			   atomic_load(&gate->is_background_drained);
	bool is_proxy_done = !gate->proxy || gate->drain_proxy(gate->proxy) || is_over;

	if (is_proxy_done && (are_drained || (is_over && gate->has_given_up)) &&
	    has_said_all(gate)) {
		loop_stop(&gate->control.loop);
		return;
	}
	if (is_over && !are_drained && !gate->has_given_up)
		give_up(gate);
	loop_timer_start(&gate->control.loop, timer, DRAIN_LOOK_MS);
}

static void drain(struct loop_timer *timer)
{
	struct gate *gate = list_entry(timer, struct gate, drain_timer);

	if (atomic_exchange(&gate->is_draining, true)) {
		loop_stop(&gate->control.loop);
		return;
	}
	loop_timer_cancel(&gate->reload_timer);
	loop_timer_cancel(&gate->drain_timer);
	log_note(gate->log, LOG_INFO, "draining", "what", "no new connections");
	gate->drain_until_ms =
		gate->control.loop.now_ms + gate_settings(gate)->limits.drain_timeout_ms;
	if (gate->proxy) /* first, so that the workers wait for its last connections */
		gate->drain_proxy(gate->proxy);
	waiting_close(&gate->waiting);
	for (unsigned i = 0; i < gate->worker_count; i++)
		worker_drain(&gate->workers[i]);
	background_drain(gate);
	issuer_stop(gate->issuer);
	loop_timer_init(&gate->drain_timer, look_if_drained);
	loop_timer_start(&gate->control.loop, &gate->drain_timer, DRAIN_LOOK_MS);
}

/* Keeps serving until a balancer has seen /readyz fail: three times, if it checks often. */
static bool await_balancer(struct gate *gate)
{
	int64_t gap_ms = gate->check_gap_ms ? gate->check_gap_ms : CHECK_GAP_MAX_MS + 1;
	int64_t until_ms =
		gate->checked_ms + gap_ms + 2 * MIN(gap_ms, CHECK_GAP_MAX_MS) + CHECK_SPARE_MS;

	gate->stopping_ms = env_monotonic_ms(gate->env);
	loop_timer_init(&gate->drain_timer, drain);
	if (!gate->checked_ms || until_ms <= gate->stopping_ms ||
	    gate->workers[0].server.is_inherited ||
	    (gap_ms > CHECK_GAP_MAX_MS && !atomic_load(&gate->is_behind_proxy)))
		return false;
	log_note(gate->log, LOG_INFO, "awaiting-balancer", "what", "not ready, but still serving");
	loop_timer_start(
		&gate->control.loop, &gate->drain_timer,
		MIN(until_ms - gate->stopping_ms, gate_settings(gate)->limits.drain_timeout_ms));
	return true;
}

static void on_signal(uv_signal_t *handle, int signal)
{
	struct gate *gate = handle->data;

	if (signal != SIGHUP) {
		for (unsigned i = 0; i < gate->worker_count; i++)
			gate->workers[i].server.is_stopping = true;
		if (gate->stopping_ms || !await_balancer(gate))
			drain(&gate->drain_timer);
		return;
	}
	if (gate->overrides.is_background && !atomic_load(&gate->is_draining))
		projects_reload(gate);
	gate_reload(gate);
}

static void take_signals(struct gate *gate)
{
	static const int signals[] = {SIGTERM, SIGINT, SIGHUP};

	loop_timer_init(&gate->reload_timer, reload_again);
	for (size_t i = 0; i < 3; i++) {
		require(uv_signal_init(&gate->control.loop.uv, &gate->signals[i]) == 0);
		gate->signals[i].data = gate;
		uv_signal_start(&gate->signals[i], on_signal, signals[i]);
	}
}

void gate_close(struct gate *gate)
{
	peers_stop(gate);
	for (unsigned i = 0; i < gate->started_workers; i++)
		station_stop(&gate->workers[i].station);
	background_stop(gate);
	janitor_purge_at_exit(gate);
	if (gate->store)
		store_close(gate->store);
	peers_close(gate);
	vault_close(gate->vault);
	janitor_stop(gate);
	survey_stop(gate);
	cap_usage_stop(gate);
	keys_stop(gate);
	background_close(gate);
	if (gate->workers) {
		for (unsigned i = 0; i < gate->worker_count; i++)
			worker_free(&gate->workers[i]);
	}
	issuer_close(gate->issuer);
	loop_fini(&gate->control.loop);
	projects_close(gate);
	adoptions_free(gate->adoptions);
	documents_forget(gate);
	settings_free(gate->no_settings);
	settings_hold_drop(gate->hold);
	secrets_free(gate->secrets);
	waiting_room_fini(&gate->waiting);
	callers_free(gate->callers);
	limiter_fini(&gate->limiter);
	cors_cache_free(gate->cors);
	deliveries_free(gate->deliveries);
	shared_scans_free(gate->scans);
	tool_lists_free(gate->tool_lists);
	pauses_free(gate->pauses);
	free(gate->workers);
	log_free(gate->log);
}
