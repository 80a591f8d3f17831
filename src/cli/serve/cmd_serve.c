/*
 * counterfoil serve: the gate.
 */
#include "cli/serve/cmd_serve.h"

#include "admin/admin.h"
#include "admin/monitoring/operator_warnings.h"
#include "attach/listener.h"
#include "base/err.h"
#include "base/shell_word.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "cli/serve_store.h"
#include "config/store_variables.h"
#include "config/version.h"
#include "core/path_mask.h"
#include "gate/gate.h"
#include "gate/server/documents.h"
#include "mcp/service.h"
#include "net/activation.h"
#include "proxy/central/central.h"
#include "proxy/gateway/runs.h"
#include "json/json.h"

#include <stdlib.h>
#include <unistd.h>

enum {
	OPTION_CONFIG,
	OPTION_LISTEN,
	OPTION_ADMIN,
	OPTION_PROXY,
	OPTION_UPSTREAM,
	OPTION_PROFILE,
	OPTION_DATA,
	OPTION_STORE,
	OPTION_NO_LINK,
	OPTION_BACKGROUND,
	OPTION_FOUND,
};

static const struct command_option options[] = {
	{"--config", "FILE", "configuration file, such as the one that init wrote"},
	{"--listen", "ADDRESS", "data listener (default 127.0.0.1:8080; port 0: any)"},
	{"--admin", "ADDRESS", "admin listener (default 127.0.0.1:8081)"},
	{"--proxy", "ADDRESS", "open the proxy listener, as proxy.listen does"},
	{"--upstream", "URL", "URL of the default upstream"},
	{"--profile", "PROFILE",
	 "API profile of the default upstream, by name or path\n"
	 "(see counterfoil config profiles); needs --config"},
	{"--data", "DIR", "data directory (default: the configuration's, or see above)"},
	{"--store", "URL", "sqlite (default) or postgresql://USER@HOST/DATABASE"},
	{"--no-sign-in-link", NULL, "print no sign-in link, even to a terminal"},
	{"--background", NULL, "used by mcp and run: no data listener, exit when idle"},
	{"--found", NULL, "used with it: load the file only if it is trusted"},
};

static int load(const char *file, const struct settings_override *overrides,
		struct settings **out_settings)
{
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	int r = settings_load(file, overrides, out_settings, &report);
	if (r == SETTINGS_WRONG)
		settings_report_print(&report, stderr);
	else if (r < 0)
		command_message("%s", fail_text(r));
	if (r == 0 && !(*out_settings)->upstream_count && !(*out_settings)->mcp.server_count &&
	    !overrides->is_background) {
		command_message(
			"no upstream is configured; add upstreams.default or pass --upstream URL");
		settings_free(*out_settings);
		return SETTINGS_WRONG;
	}
	/* Elsewhere, a missing parent may be a volume that is not mounted. */
	if (r == 0 &&
	    (store_variables() || str_contains((*out_settings)->data, STR(LOCAL_PROJECTS))))
		(void)local_make_directory((*out_settings)->data.at);
	return r;
}

static void announce(const struct gate *gate, struct admin *admin, const struct central *proxy)
{
	const char *scheme = gate->hold->tls ? "https" : "http";
	char link[ADMIN_LINK_SIZE] = "";

	/* A file or a pipe may be a log, and the link gives its reader the operator's role. */
	if (isatty(STDOUT_FILENO) && !gate->overrides.hides_link)
		admin_console_link(admin, link);
	printf("counterfoil: gate on %s://%s, admin on %s%s%s\n", scheme, gate->listen_text,
	       admin->url, link[0] ? ", console (once) " : "", link);
	if (proxy->gate)
		printf("counterfoil: proxy on http://%s\n", proxy->address);
	fflush(stdout);
}

static void log_built_in(const struct gate *gate)
{
	struct log_line line;

	log_begin(&line, gate->log, LOG_WARNING, "config-built-in");
	log_text(&line, "what",
		 "a write without an idempotency key is now sent and recorded, not rejected");
	log_text(&line, "mend",
		 "to require a key, declare the write as an action in a file, and pass --config");
	log_end(&line);
}

static int serve(struct gate *gate, struct admin *admin, struct central *proxy, char *why,
		 size_t why_size)
{
	static struct attach_listener listener;
	static struct mcp_service mcp;
	static struct proxy_runs runs;
	int r;

	attach_listener_init(&listener, gate);
	mcp_service_init(&mcp, &listener);
	r = gate_start(gate, why, why_size);
	if (r == 0)
		r = admin_start(admin, gate, why, why_size);
	if (r == 0)
		r = central_start(proxy, gate, admin->address_text, why, why_size);
	if (r == 0)
		r = attach_listener_start(&listener, admin, command_version, why, why_size);
	if (r != 0)
		return r;
	mcp_service_start(&mcp, &listener);
	proxy_runs_start(&runs, &listener);
	if (gate->overrides.is_background) {
		dup2(STDERR_FILENO, STDOUT_FILENO); /* signals readiness */
	} else {
		serve_store_record_start(&gate->overrides);
		announce(gate, admin, proxy);
		if (!gate->config_file)
			log_built_in(gate);
		activation_notify_ready();
	}
	loop_run(&gate->control.loop);
	attach_listener_stop(&listener);
	return 0;
}

/* Returns a problem or NULL. */
static const char *take_sockets(struct settings_override *overrides)
{
	const char *data = NULL, *proxy = NULL;
	const char *problem = activation_take(&data, &overrides->admin, &proxy);

	if (data)
		overrides->listen = data;
	if (proxy)
		overrides->proxy = proxy;
	return problem;
}

static int run(const struct command_call *call)
{
	struct settings_override overrides = {
		.listen = call->options[OPTION_LISTEN],
		.admin = call->options[OPTION_ADMIN],
		.proxy = call->options[OPTION_PROXY],
		.upstream = call->options[OPTION_UPSTREAM],
		.profile = call->options[OPTION_PROFILE],
		.data = call->options[OPTION_DATA],
		.store = call->options[OPTION_STORE],
		.hides_link = call->options[OPTION_NO_LINK] != NULL,
		.is_background = call->options[OPTION_BACKGROUND] != NULL,
		.trust.origin = call->options[OPTION_FOUND] ? FILE_FOUND : FILE_NAMED,
	};
	const char *problem = take_sockets(&overrides);

	if (overrides.profile && !call->options[OPTION_CONFIG]) {
		activation_notify_refused();
		return command_misused(call->command, "--profile needs --config");
	}
	overrides.is_data_implied =
		!overrides.data && !call->options[OPTION_CONFIG] && !overrides.is_background;
	if (!overrides.data && !call->options[OPTION_CONFIG])
		overrides.data = local_named_directory();
	if (!overrides.data && overrides.is_data_implied)
		overrides.data = serve_store_choose(overrides.listen);
	/* In a log, the notice would be the only line that is not JSON. */
	if (!call->options[OPTION_CONFIG] && !overrides.is_background &&
	    (isatty(STDERR_FILENO) || !overrides.upstream))
		local_name_unused_file("");
	if (problem)
		return command_rejected("socket activation: %s", problem);
	if (overrides.is_background)
		overrides.trust.data = overrides.data;
	if (overrides.is_background && !overrides.admin)
		overrides.admin = "127.0.0.1:0";
	return serve_gateway(call->options[OPTION_CONFIG], &overrides, NULL, NULL);
}

/* A background gateway, or a drill's, may have inherited another service's NOTIFY_SOCKET. */
static void report_refusal(const struct settings_override *overrides, serve_prepare *prepare)
{
	if (!overrides->is_background && !prepare)
		activation_notify_refused();
}

/*
 * Keeps `serve --upstream` from replaying one API's responses for another.
 *
 * An idempotency key belongs to an account, not to a URL, so the store remembers its last URL. One
 * that has none, as an earlier release left it, takes the first that it is given.
 */

/* Its value is the URL's digest in hexadecimal digits, and then the URL without its secrets. */
#define DOCUMENT "served-url"

enum { DIGEST_DIGITS = 16, LIST_MEMORY = 256 * 1024 * 1024 };

/* 1 if a write is pending or has not expired, 0, or a failure. */
static int find_live_write(struct gate *gate)
{
	struct store_page page = {.limit = STORE_LIST_MAX, .has_more = true};
	int64_t now_ms = env_wall_ms(gate->env);
	int r = 0;

	while (r == 0 && page.has_more) {
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = LIST_MEMORY};
		struct store_command list = {
			.kind = STORE_LIST,
			.mem = &mem,
			.page = {.before = page.next_before, .limit = page.limit}};

		gate_ask_now(gate->store, &list);
		r = list.result;
		for (size_t i = 0; r == 0 && i < list.list.found_count; i++)
			r = operation_is_open(list.list.found[i].state) ||
			    list.list.found[i].expires_ms > now_ms;
		page = list.page;
	}
	return r;
}

static int refuse(const char *data, struct str former, const char *digest, char *why,
		  size_t why_size)
{
	char path[PATH_MAX], other[PATH_MAX + DIGEST_DIGITS];

	data = realpath(data, path) ? path : data;
	snprintf(other, sizeof(other), "%s-%.8s", data, digest);
	snprintf(why, why_size,
		 "not started: the store has live writes for %.*s. For another API, add `--data "
		 "%s`. "
		 "For the same API at a new address, add `--data %s`",
		 STR_ARG(former), SHELL_WORD(other), SHELL_WORD(data));
	return FAIL_CONFIG;
}

/*
 * Records the upstream's URL in the store of a gateway that is open, but not started. Returns 0, or
 * sets `why`: FAIL_CONFIG if --data is missing and the store has live writes for another URL, or
 * the store's failure.
 */
[[nodiscard]] static int upstream_change_check(struct gate *gate, char *why, size_t why_size)
{
	const struct settings *settings = gate_settings(gate);
	struct str url = settings->upstreams->url.text;
	struct masked_path room;
	char value[PATH_MAX];
	[[gnu::cleanup(buf_fini)]] struct buf stored = {.max = STORE_DOCUMENT_VALUE_MAX};
	bool has_changed;
	int r;

	snprintf(value, sizeof(value), "%016llx%.*s", (unsigned long long)hash_to_int(url),
		 STR_ARG(path_mask(url, &room)));
	r = documents_read(gate, DOCUMENT, &stored);
	has_changed = !str_starts_with(buf_str(&stored), str_of(value, DIGEST_DIGITS));
	if (r == 0 && has_changed && stored.len && gate->overrides.is_data_implied)
		r = find_live_write(gate);
	if (r == 0 && has_changed)
		r = documents_write(gate, DOCUMENT, str_from(value));
	if (r < 0)
		snprintf(why, why_size, "not started: cannot store the upstream's URL: %s",
			 fail_text(r));
	else if (r > 0)
		r = refuse(settings->data.at, str_from_index(buf_str(&stored), DIGEST_DIGITS),
			   value, why, why_size);
	return r;
}

int serve_gateway(const char *file, const struct settings_override *overrides,
		  serve_prepare *prepare, void *owner)
{
	static struct central proxy;
	struct settings *settings;
	struct operator_warnings *warnings = NULL;
	struct admin admin = {0};
	struct gate gate;
	char why[1024] = "";
	int r;

	if (load(file, overrides, &settings) != 0) {
		report_refusal(overrides, prepare);
		return EXIT_USAGE;
	}
	r = gate_open(&gate, file, overrides, settings, why, sizeof(why));
	if (r == 0 && !file && !overrides->is_background)
		r = upstream_change_check(&gate, why, sizeof(why));
	if (r == FAIL_CONFIG)
		report_refusal(overrides, prepare);
	if (r == 0 && prepare)
		r = prepare(owner, &gate, why, sizeof(why));
	if (r == 0)
		r = operator_warnings_start(&gate, &warnings, why, sizeof(why));
	if (r == 0)
		r = serve(&gate, &admin, &proxy, why, sizeof(why));
	operator_warnings_stop(warnings);
	central_stop(&proxy);
	admin_stop(&admin);
	gate_close(&gate);
	operator_warnings_free(warnings);
	if (r != 0)
		command_message("%s", why);
	if (r != 0 && overrides->is_background)
		fputs(why, stdout);
	return r == 0 ? EXIT_DONE : EXIT_NOT_SO;
}

const struct command command_serve = {
	.name = "serve",
	.summary = "runs the gateway",
	.usage = "--config FILE [OPTIONS] | --upstream URL [OPTIONS]",
	.text = "  counterfoil serve --config counterfoil.yaml --proxy 127.0.0.1:8082\n\n"
		"Each write that the file declares is sent once. By default, clients need an API\n"
		"key: see `counterfoil key`. Options override the file, and sockets from systemd\n"
		"override both.\n\n"
		"With --upstream and no file, each write is sent once per Idempotency-Key, and\n"
		"clients need no API key. A write without that header is sent every time. The\n"
		"store is in COUNTERFOIL_DATA, or in ./counterfoil-data if that exists or the\n"
		"port is 0. Otherwise each user has one for each listening address.\n\n"
		"It logs JSON lines to stderr. A terminal also gets a console sign-in link.\n\n"
		"SIGHUP reloads the file. SIGTERM finishes the requests in flight.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.run = run,
};
