/* counterfoil op probe: run an operation's probe once and explain the verdict. */
#include "cli/admin/admin_call.h"
#include "cli/call/call_request.h"
#include "cli/command.h"

#include <stdio.h>

enum { OPTION_HEADER };
enum { OUTPUT_MAX = 1024 * 1024, TARGET_MAX = 128 };

static const struct command_option options[] = {
	{"--header", "LINE",
	 "a header for a completed OP, \"Name: value\"; @FILE reads\n"
	 "one per line, @- from standard input",
	 .is_list = true, .letter = 'H'},
	ADMIN_OPTIONS};

/* What the verdict on a completed operation says about its probe. */
static struct str lesson(struct admin_client *client)
{
	if (op_is(client->json, "verdict", "found"))
		return STR("none: the probe finds this completed write");
	if (op_is(client->json, "verdict", "skipped"))
		return STR("none");
	return STR("none: the probe does not find this completed write, so it would not recover a "
		   "lost response");
}

/* What the gateway will do if its own next probe gets the same response. */
static struct str next_step(struct admin_client *client)
{
	struct str from = op_member_text(client->json, "counts_from", &client->mem);

	if (op_is_true(client->json, "completed"))
		return lesson(client);
	if (op_is(client->json, "verdict", "found"))
		return arena_printf(&client->mem,
				    "the next automatic probe or retry marks the operation %s, "
				    "unless the result belongs to another one",
				    op_is_true(client->json, "failed") ? "failed" : "executed");
	if (from.len)
		return arena_printf(&client->mem,
				    "none yet: absence counts from %.*s (probe.settle)",
				    STR_ARG(from));
	if (op_is(client->json, "verdict", "absent"))
		return STR("after the next automatic probe or retry, the write can be sent again");
	return STR("none");
}

static void print_report(const struct command_call *call, struct admin_client *client)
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

/* The request's body, with the headers of the command line. EXIT_DONE, or the exit status. */
static int write_body(const struct command_call *call, struct buf *out)
{
	struct json_writer json;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = OUTPUT_MAX};
	struct buf lines;
	size_t at = 0;
	int r = EXIT_DONE;

	buf_init(&lines, CALL_HEADER_FILE_MAX);
	for (const char *value;
	     r == EXIT_DONE && (value = command_next_value(call, OPTION_HEADER, &at));)
		r = call_request_add_headers(call, value, &mem, &lines);
	json_writer_init(&json, out);
	json_open_object(&json);
	json_pair(&json, "headers", buf_str(&lines));
	json_close_object(&json);
	if (r == EXIT_DONE && (lines.is_spoiled || out->is_spoiled))
		r = command_misused(call->command, "the headers are too long");
	buf_fini_wiped(&lines);
	return r;
}

static int ask(const struct command_call *call, char id[OPERATION_ID_TEXT + 1], struct str body)
{
	char target[TARGET_MAX];
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r = admin_client_open(&client, call);

	if (r == EXIT_DONE)
		r = admin_expand_id(&client, id);
	snprintf(target, sizeof(target), "/api/operations/%s/probe", id);
	if (r == EXIT_DONE)
		r = admin_ask(&client, "POST", str_from(target), body);
	if (r == EXIT_DONE)
		admin_show(call, &client, print_report);
	if (r == EXIT_DONE &&
	    (op_is_true(client.json, "completed") ? !op_is(client.json, "verdict", "found")
						  : op_is(client.json, "verdict", "skipped")))
		r = EXIT_NOT_SO;
	return r;
}

static int run(const struct command_call *call)
{
	char id[OPERATION_ID_TEXT + 1];
	struct buf body;
	int r;

	if (!command_read_operation(call, call->operands[0], id))
		return EXIT_USAGE;
	buf_init(&body, OUTPUT_MAX);
	r = write_body(call, &body);
	if (r == EXIT_DONE)
		r = ask(call, id, buf_str(&body));
	buf_fini_wiped(&body);
	return r;
}

const struct command command_op_probe = {
	.name = "op probe",
	.summary = "runs an operation's probe once and explains the verdict",
	.usage = "OP [--header LINE]... [--json]",
	.text = "The verdict is found, absent or inconclusive. Nothing changes, and the write is\n"
		"not sent. A probe that cannot run is skipped, with exit status 1.\n\n"
		"Give a completed OP to test the probe: the exit status is 0 only if it is found.\n"
		"Pass the client's credential with --header, unless the gateway stores one.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run,
};
