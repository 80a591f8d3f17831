/* counterfoil op probe: run an unknown operation's probe once and explain the verdict. */
#include "cli/admin/admin_call.h"
#include "cli/command.h"

#include <stdio.h>

enum { OUTPUT_MAX = 1024 * 1024, TARGET_MAX = 128 };

static const struct command_option options[] = {ADMIN_OPTIONS};

static bool has_verdict(struct admin_client *client, const char *verdict)
{
	return str_equal(op_member_text(client->json, "verdict", &client->mem), str_from(verdict));
}

/* What the gateway will do if its own next probe gets the same response. */
static struct str next_step(struct admin_client *client)
{
	struct str from = op_member_text(client->json, "counts_from", &client->mem);
	const struct json_value *failed = op_member(client->json, "failed");

	if (has_verdict(client, "found"))
		return arena_printf(&client->mem,
				    "the next automatic probe or retry marks the operation %s, "
				    "unless the result belongs to another one",
				    failed && failed->type == JSON_TRUE ? "failed" : "executed");
	if (from.len)
		return arena_printf(&client->mem,
				    "none yet: absence counts from %.*s (probe.settle)",
				    STR_ARG(from));
	if (has_verdict(client, "absent"))
		return STR("after the next automatic probe or retry, the write can be sent again");
	return STR("none");
}

static void print_report(struct admin_client *client)
{
	static const char *const facts[][2] = {{"Operation", "operation"}, {"Tool", "tool"},
					       {"Probe", "target"},	   {"Status", "status"},
					       {"Verdict", "verdict"},	   {"Field", "field"},
					       {"Reference", "reference"}, {"Reason", "reason"}};
	struct buf out;

	buf_init(&out, OUTPUT_MAX);
	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++)
		op_append_fact(&out, facts[i][0],
			       op_member_text(client->json, facts[i][1], &client->mem));
	op_append_fact(&out, "Effect", next_step(client));
	admin_print_buf(&out);
}

static int run(const struct command_call *call)
{
	char id[OPERATION_ID_TEXT + 1], target[TARGET_MAX];
	struct admin_client client;
	int r;

	if (!command_read_operation(call->command, call->operands[0], id))
		return EXIT_USAGE;
	snprintf(target, sizeof(target), "/api/operations/%s/probe", id);
	r = admin_client_open(&client, call);
	if (r == EXIT_DONE)
		r = admin_ask(&client, "POST", str_from(target), STR("{}"));
	if (r == EXIT_DONE && admin_wants_json(call))
		admin_print_json(&client);
	else if (r == EXIT_DONE)
		print_report(&client);
	if (r == EXIT_DONE && has_verdict(&client, "skipped"))
		r = EXIT_NOT_SO;
	admin_client_close(&client);
	return r;
}

const struct command command_op_probe = {
	.name = "op probe",
	.summary = "runs an unknown operation's probe once and explains the verdict",
	.usage = "OP [--json]",
	.text = "The verdict is found, absent or inconclusive, with the reason and the field that\n"
		"caused it. The operation does not change and the write is not sent. If the probe\n"
		"cannot run, the verdict is skipped and the exit status is 1.\n",
	.options = options,
	.option_count = ADMIN_OPTION_COUNT,
	.operands_min = 1,
	.operands_max = 1,
	.run = run,
};
