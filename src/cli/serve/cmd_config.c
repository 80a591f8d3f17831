/*
 * counterfoil config: looks at configurations without starting anything.
 */
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "config/report.h"
#include "config/settings.h"
#include "config/version.h"
#include "net/server.h"

#include <limits.h>

enum { CHECK_JSON, CHECK_PROFILE };
enum { EXAMPLE_STARTER };
enum { REPORT_JSON_MAX = 4 * 1024 * 1024 };

static const struct command_option check_options[] = {
	{"--json", NULL, "print the result as JSON: ok, errors, warnings (if any), left_out"},
	{"--profile", NULL, "check FILE as a profile, even if it has a url"},
};

static void print_report_json(const struct settings_report *report)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = REPORT_JSON_MAX};

	settings_report_json(report, &out);
	fwrite(out.at, 1, out.len, stdout);
	if (!out.len || out.at[out.len - 1] != '\n')
		fputc('\n', stdout);
}

/* Files of certificates can be read and yet be of no use: load them as the gate would. */
static int check_tls(const struct settings_tls *tls, const char *file,
		     struct settings_report *report)
{
	struct tls_context *context;
	char why[256];

	if (!tls->certificate.len)
		return 0;
	if (tls_context_new(tls->certificate.at, tls->key.at, &context, why, sizeof(why)) == 0) {
		tls_context_free(context);
		return 0;
	}
	report_add(report, (struct place){.source = file},
		   "use a PEM certificate chain and the PEM private key of its first certificate",
		   "%s", why);
	return SETTINGS_WRONG;
}

static int load(const char *file, struct settings **out_settings, struct settings_report *report)
{
	struct settings *settings = NULL;
	int r = settings_load(file, NULL, &settings, report);
	int s;

	if (r == 0) {
		r = check_tls(&settings->tls, file, report);
		s = check_tls(&settings->admin_tls, file, report);
		r = r != 0 ? r : s;
		report->warnings = settings->warnings;
	}
	*out_settings = settings;
	return r;
}

static bool describes_an_api(const struct settings *settings)
{
	return settings->action_count || settings->upstreams[0].downstream_key.len;
}

/*
 * A profile may leave the URL to its user. True if the file is taken for
 * one: the report and the settings are then those of the profile.
 */
static bool reload_as_profile(const char *file, bool is_certain, struct settings **settings,
			      struct settings_report *report)
{
	char path[PATH_MAX];
	const struct settings_override overrides = {.upstream = "https://api.invalid",
						    .profile = path};
	struct settings_report other = {};
	struct settings *loaded = NULL;
	int r;

	snprintf(path, sizeof(path), "%s%s", strpbrk(file, "./") ? "" : "./", file);
	r = settings_load(NULL, &overrides, &loaded, &other);
	if (r < 0 ||
	    (!is_certain && (r == 0 ? !describes_an_api(loaded) : other.has_non_profile_setting))) {
		settings_free(loaded);
		settings_report_fini(&other);
		return false;
	}
	settings_report_fini(report);
	*report = other;
	report->warnings = loaded ? loaded->warnings : NULL;
	settings_free(*settings);
	*settings = loaded;
	return true;
}

static bool is_valid_profile(const char *file)
{
	struct settings *settings = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	bool is_valid = reload_as_profile(file, false, &settings, &report) && settings;

	settings_free(settings);
	return is_valid;
}

static int run_check(const struct command_call *call)
{
	const char *file = call->operands[0];
	struct settings *settings;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	bool is_profile;
	int r;

	r = load(file, &settings, &report);
	is_profile = (call->options[CHECK_PROFILE] ||
		      (report.lacks_version && !file_has_setting(file, "upstreams.default.url"))) &&
		     reload_as_profile(file, call->options[CHECK_PROFILE], &settings, &report);
	if (is_profile)
		r = settings ? 0 : SETTINGS_WRONG;
	if (r == 0 || r == SETTINGS_WRONG) {
		if (call->options[CHECK_JSON])
			print_report_json(&report);
		else
			settings_report_print(&report, stderr);
	}
	/* With a url, a profile looks like a small file of version 1. */
	if (report.lacks_version && !is_profile && !call->options[CHECK_JSON] &&
	    is_valid_profile(file))
		fputs("If this file is a profile, check it with --profile instead.\n", stderr);
	if (r == 0 && !call->options[CHECK_JSON])
		printf("%s is valid%s%s\n", file,
		       !is_profile ? ""
		       : call->options[CHECK_PROFILE]
			       ? " as a profile"
			       : " as a profile, whose user supplies the url",
		       report.warnings ? ", but has WARNINGS" : "");
	settings_free(settings);
	return r == 0 ? EXIT_DONE : EXIT_USAGE;
}

static const struct command command_check = {
	.name = "config check",
	.summary = "checks a configuration file",
	.usage = "FILE [--json] [--profile]",
	.text = "Reports every error with its line, column and fix, and then exits 2. Warnings do\n"
		"not change the exit status. It also loads the certificates and keys that FILE\n"
		"names. A file with neither `version` nor a url for the upstream `default` is\n"
		"checked as a profile.\n",
	.options = check_options,
	.option_count = sizeof(check_options) / sizeof(check_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_check,
};

static const char starter[] =
	"# A file to start from. `counterfoil config example` lists every setting.\n"
	"# Serve it, and create an API key for each client to send in the header Counterfoil-Key:\n"
	"#   counterfoil serve --config FILE\n"
	"#   counterfoil key create --account shop --agent billing\n"
	"version: 2\n"
	"# The records outlive this directory. For the service or image: /var/lib/counterfoil\n"
	"data: %s\n\n"
	"upstreams:\n"
	"  default:\n"
	"    url: http://127.0.0.1:9000   # your API\n"
	"    # Repeated 5xx pause new writes. Name a path that fails when the API does:\n"
	"    # health: /health\n"
	"    # To replay a retry that has a renewed access token, instead of refusing it:\n"
	"    # same_user: true\n"
	"    # After a 5xx or a lost response, a retry waits for an operator. If the API itself\n"
	"    # deduplicates every write by its key, let the gateway send that retry:\n"
	"    # downstream_key: Idempotency-Key\n"
	"    # downstream_key_for: 23h\n\n"
	"# A write without an action is sent once for each Idempotency-Key, or else every time.\n"
	"# `undeclared` changes that.\n\n"
	"# If the API gives these statuses only before it does any work, send their retries:\n"
	"# statuses: {not_sent: [429, 503]}\n\n"
	"# If your clients' SDK hides the text of application/problem+json errors:\n"
	"# error_format: json\n\n"
	"# To be told when a write needs an operator, by ntfy, Slack or your own webhook:\n"
	"# notify: {format: ntfy, url: \"https://ntfy.example.com/on-call\"}\n"
	"# console: {url: \"https://console.example.com\"}   # for the links in its messages\n\n"
	"# An example action, which pays each invoice once, whatever the idempotency key:\n"
	"# actions:\n"
	"#   payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}\n";

static const struct command_option example_options[] = {
	{"--starter", NULL, "print a short configuration to start from"},
};

static int run_example(const struct command_call *call)
{
	if (call->options[EXAMPLE_STARTER])
		printf(starter, local_printed_data());
	else
		settings_write_example(stdout, local_printed_data());
	return EXIT_DONE;
}

static const struct command command_example = {
	.name = "config example",
	.summary = "prints a commented configuration with every setting",
	.usage = "[--starter]",
	.text = "Both forms protect every write that has an idempotency key.\n",
	.options = example_options,
	.option_count = sizeof(example_options) / sizeof(example_options[0]),
	.run = run_example,
	.removed_options = "--version",
};

static int run_schema(const struct command_call *call)
{
	return settings_write_schema(stdout) == 0 ? EXIT_DONE : EXIT_NOT_SO;
}

static const struct command command_schema_of_config = {
	.name = "config schema",
	.summary = "prints the JSON Schema of a configuration, for editors",
	.usage = "",
	.text = "Save it beside the configuration, and start that with this line:\n"
		"  # yaml-language-server: $schema=counterfoil.schema.json\n"
		"Unlike `config check`, the schema does not detect conflicts between settings.\n",
	.run = run_schema,
};

static const struct command *const config_commands[] = {&command_check,
							&command_config_accept,
							&command_example,
							&command_config_profiles,
							&command_schema_of_config,
							&command_config_import,
							NULL};

const struct command command_config = {
	.name = "config",
	.summary = "checks a configuration, or prints one to start from",
	.usage = "COMMAND [OPTIONS]",
	.commands = config_commands,
};
