/* counterfoil config import-openapi: like `init`, but it finds the writes in a document. */
#include "cli/command.h"
#include "cli/local_gateway.h"

#include "cli/init/init_rule.h"
#include "config/openapi/import.h"
#include "config/settings/values.h"
#include "core/text.h"

enum { IMPORT_PROTECT, IMPORT_TAG, IMPORT_PATH };

static const struct command_option import_options[] = {
	{"--protect", "RULE", "declare these writes", .is_list = true},
	{"--tag", "TAG", "import only operations with this tag", .is_list = true},
	{"--path", "PATH",
	 "import only this path and those below it, or those that\n"
	 "match a pattern with *",
	 .is_list = true},
};

static size_t list_values(const struct command_call *call, size_t option, const char **out)
{
	size_t count = 0, at = 0;

	for (const char *value; (value = command_next_value(call, option, &at));)
		out[count++] = value;
	return count;
}

/* Moves `end` back over each `per task`, `for DURATION` and `hold DURATION` before it. */
static size_t skip_clauses_before(struct str rule, size_t end)
{
	for (size_t i = end; i-- > 0;) {
		struct str clause = str_from_index(str_cut(rule, end), i);
		bool is_timed =
			(str_starts_with(clause, STR(" for ")) ||
			 str_starts_with(clause, STR(" hold "))) &&
			value_duration(str_after(str_trim(clause), STR(" ")), &(int64_t){0});

		end = is_timed || str_equal(clause, STR(" per task")) ? i : end;
	}
	return end;
}

/* An operationId may have spaces, so it reaches to the rule's last `by`, or else its last `per`. */
static struct str escape_operation(struct str rule, struct arena *mem)
{
	size_t by = 0, per = 0, end;
	struct str name, word, escaped = STR("");

	if (!str_starts_with(rule, STR(PATTERN_OPERATION)))
		return rule;
	for (size_t i = 0; i < rule.len; i++) {
		by = str_starts_with(str_from_index(rule, i), STR(" by ")) ? i : by;
		per = str_starts_with(str_from_index(rule, i), STR(" per ")) ? i : per;
	}
	end = skip_clauses_before(rule, by ? by : per);
	name = str_trim(str_after(str_cut(rule, end), STR(":")));
	if (!name.len)
		return rule;
	while (str_split(&name, ' ', &word))
		escaped = arena_printf(mem, "%.*s%.*s%s", STR_ARG(escaped), STR_ARG(word),
				       name.at ? "%20" : "");
	return arena_printf(mem, PATTERN_OPERATION "%.*s%.*s", STR_ARG(escaped),
			    STR_ARG(str_from_index(rule, end)));
}

/* False after a message. */
static bool read_rule(const char *text, struct arena *mem, struct import_rule *out)
{
	struct init_rule rule = {0};
	struct str escaped = escape_operation(str_trim(str_from(text)), mem);
	const char *wrong = init_rule_read(&rule, INIT_PROTECT, import_glob(escaped, mem), mem);
	struct buf lines;

	if (!wrong) {
		buf_init(&lines, SETTINGS_FILE_MAX);
		init_rule_write(&rule, STR(""), mem, &lines);
		rule.named.text = str_from(text);
		*out = (struct import_rule){rule.named, text_take(&lines, mem)};
		wrong = out->lines.at ? NULL : "it is too long";
	}
	if (wrong)
		command_message("--protect '%s': %s", text, wrong);
	return !wrong;
}

static int print_import(const struct command_call *call, const struct import_rule *rules,
			size_t rule_count)
{
	const char *tags[COMMAND_VALUES_MAX], *paths[COMMAND_VALUES_MAX];
	const struct import_options options = {
		.tags = tags,
		.tag_count = list_values(call, IMPORT_TAG, tags),
		.paths = paths,
		.path_count = list_values(call, IMPORT_PATH, paths),
		.data = local_printed_data(),
		.log = stderr,
		.rules = rules,
		.rule_count = rule_count,
	};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = SETTINGS_FILE_MAX};
	int r;

	r = import_openapi(call->operands[0], &options, &out, &report);
	if (r == 0)
		fwrite(out.at, 1, out.len, stdout);
	else if (r == SETTINGS_WRONG)
		settings_report_print(&report, stderr);
	else
		command_message("the import ran out of memory; split the document");
	return r == 0 ? EXIT_DONE : EXIT_USAGE;
}

static int run_import(const struct command_call *call)
{
	struct import_rule rules[COMMAND_VALUES_MAX];
	const char *texts[COMMAND_VALUES_MAX];
	size_t count = list_values(call, IMPORT_PROTECT, texts);
	bool is_valid = true;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETTINGS_FILE_MAX};

	for (size_t i = 0; is_valid && i < count; i++)
		is_valid = read_rule(texts[i], &mem, &rules[i]);
	return is_valid ? print_import(call, rules, count) : EXIT_USAGE;
}

const struct command command_config_import = {
	.name = "config import-openapi",
	.summary = "prints a configuration from an OpenAPI document",
	.usage = "FILE [--protect RULE]... [OPTIONS]",
	.text = "FILE is a Swagger 2.0 or OpenAPI 3.0 or 3.1 document in YAML or JSON, up to 64\n"
		"MiB. $ref may name files under its directory. Each write that --protect names\n"
		"becomes an action. The others are listed in a comment, and are protected only if\n"
		"they have an idempotency key.\n\n"
		"  counterfoil config import-openapi api.json \\\n"
		"    --protect 'POST /v1/payments by invoice_id' > counterfoil.yaml\n\n"
		"A RULE is as for counterfoil init, without confirm. Its PATTERN is a route such\n"
		"as 'POST /orders/{id}/refunds', or op:NAME for an operationId.\n\n"
		"Counts and omissions go to stderr. Exits with status 2 if the document has no\n"
		"write, or a rule does not fit it.\n",
	.options = import_options,
	.option_count = sizeof(import_options) / sizeof(import_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_import,
	.removed_options = "--version",
};
