/*
 * counterfoil approve, counterfoil deny: a person's answer from the terminal.
 *
 * What is approved is what was shown: the fingerprint goes along with the answer, and the gate
 * refuses it for anything else. Without a person at a terminal there is nobody to show it to; then
 * whoever calls has to name the fingerprint that they mean.
 */
#include "base/line_wrap.h"
#include "base/terminal.h"
#include "cli/admin/admin_call.h"
#include "cli/command.h"
#include "cli/view/approval_view.h"
#include "cli/view/op_screen.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	BODY_MAX = 64 * 1024,	       /* bytes of an answer */
	OUTPUT_MAX = 32 * 1024 * 1024, /* bytes shown at once */
	POLL_US = 100000,
	POLLS_MAX = 30, /* the gateway names an obstacle once a write is overdue by 2 s */
};

enum { STOPPED = -1 }; /* in place of an exit status: ask about no more requests */

enum { APPROVE_YES, APPROVE_FINGERPRINT, APPROVE_WHY };
enum { DENY_WHY, DENY_FINGERPRINT };

static const struct command_option approve_options[] = {
	{"--yes", NULL, "do not prompt; requires --fingerprint"},
	{"--fingerprint", "F", "only if the request has this fingerprint"},
	{"--why", "TEXT", "reason, stored with the decision"},
	ADMIN_OPTIONS,
};

static const struct command_option deny_options[] = {
	{"--why", "TEXT", "reason, stored and returned to the requester"},
	{"--fingerprint", "F", "only if the request has this fingerprint"},
	ADMIN_OPTIONS,
};

static int ask_about(struct admin_client *client, const char *id)
{
	struct str target = arena_printf(&client->mem, "/api/approvals/%s", id);

	return target.at ? admin_ask(client, "GET", target, STR("")) : EXIT_NOT_SO;
}

/* All of it, or nothing: what is left out could be what matters. */
static int show(struct admin_client *client, FILE *to)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = OUTPUT_MAX};

	approval_view_show(client->json, &client->mem, &out);
	op_screen_wrap(&out, line_columns(to));
	if (out.is_spoiled)
		return command_failed(
			"the approval request is too long to display, so it cannot be "
			"approved here");
	fwrite(out.at, 1, out.len, to);
	return EXIT_DONE;
}

/* Does it still wait for an answer, and is it what the caller means, where they say so? */
static int check_waiting(struct admin_client *client, const char *wanted)
{
	struct str state = json_str_at(client->json, STR("/operation/state"));
	struct str found = json_member_str(client->json, "fingerprint");

	if (!str_equal(state, STR("awaiting_approval")))
		return command_failed(
			"the approval request is no longer pending: the operation is %.*s",
			STR_ARG(state));
	if (wanted && !str_equal(found, str_from(wanted)))
		return command_failed("the approval request has fingerprint %.*s, not %s",
				      STR_ARG(found), wanted);
	return EXIT_DONE;
}

/* The one word, typed by somebody. */
static int ask_person(void)
{
	char *line = NULL;
	size_t size = 0;
	int r = EXIT_NOT_SO;

	fflush(stdout);
	fputs("\nType yes to approve: ", stderr);
	/* All of the line: its rest must not answer the next question. */
	if (getline(&line, &size, stdin) < 0 || strcmp(line, "stop\n") == 0)
		r = STOPPED;
	else if (strcmp(line, "yes\n") == 0)
		r = EXIT_DONE;
	free(line);
	if (r != EXIT_DONE)
		command_message("not approved; the request is still pending");
	return r;
}

static void write_body(struct admin_client *client, const char *why, bool was_shown,
		       struct buf *body)
{
	struct str revision = json_str_at(client->json, STR("/operation/revision"));
	struct json_writer writer;

	json_begin_object(&writer, body, BODY_MAX);
	json_pair(&writer, "fingerprint",
		  op_member_text(client->json, "fingerprint", &client->mem));
	json_pair(&writer, "question", op_member_text(client->json, "question", &client->mem));
	if (was_shown)
		json_pair(&writer, "revision", revision);
	if (why)
		json_put_c_text(&writer, "why", why);
	json_close_object(&writer);
}

static void print_standing(const struct command_call *call, struct admin_client *client)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = OUTPUT_MAX};

	approval_view_standing(client->json, &client->mem, &out);
	fwrite(out.at, 1, out.len, stdout);
}

/* Send the answer, bound to what was shown, and say how it stands then. */
static int answer(const struct command_call *call, struct admin_client *client, const char *id,
		  const char *verb, const char *why)
{
	struct str target = arena_printf(&client->mem, "/api/approvals/%s/%s", id, verb);
	struct buf body;
	int r;

	write_body(client, why, strcmp(verb, "approve") == 0 && !call->options[APPROVE_YES], &body);
	if (body.is_spoiled || !target.at)
		r = command_misused(call->command, "the reason is too long");
	else
		r = admin_ask(client, "POST", target, buf_str(&body));
	buf_fini(&body);
	if (r == EXIT_DONE)
		admin_show(call, client, print_standing);
	return r;
}

/* -- approve ----------------------------------------------------------------------- */

static int check_approve(const struct command_call *call)
{
	bool is_sure = call->options[APPROVE_YES] != NULL;

	if (!call->operand_count &&
	    (is_sure || call->options[APPROVE_FINGERPRINT] || admin_wants_json(call) ||
	     !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)))
		return command_misused(call->command, "approve needs OP");
	if (is_sure && !call->options[APPROVE_FINGERPRINT])
		return command_misused(
			call->command,
			"--yes needs --fingerprint to identify the request you reviewed");
	if (!is_sure && !isatty(STDIN_FILENO))
		return command_misused(
			call->command,
			"no terminal for the confirmation prompt; use --yes --fingerprint F");
	return EXIT_DONE;
}

/* The approval is recorded, so nothing here changes the exit status. */
static void tell_if_unsent(struct admin_client *client, const char *id)
{
	struct str target = arena_printf(&client->mem, "/api/operations/%s", id), cause = STR("");

	for (int polls = 0; polls < POLLS_MAX && !cause.len; polls++) {
		usleep(polls ? POLL_US : 0);
		if (admin_ask(client, "GET", target, STR("")) != EXIT_DONE ||
		    !str_equal(json_member_str(client->json, "state"), STR("queued")))
			return;
		cause = json_member_str(client->json, "stalled_by");
		if (!cause.len && op_member_number(client->json, "tries"))
			cause = json_member_str(client->json, "reason");
		if (!cause.len && json_str_at(client->json, STR("/rules/lock/holder")).len)
			cause = STR("another write has its lock");
	}
	command_message(
		"it cannot be sent yet, and stays queued: %.*s",
		STR_ARG(cause.len ? cause
				  : STR("its upstream or MCP server may be unavailable or busy")));
}

static int approve(const struct command_call *call, struct admin_client *client, const char *id)
{
	bool is_sure = call->options[APPROVE_YES] != NULL;
	int r = ask_about(client, id);

	if (r == EXIT_DONE && !is_sure)
		r = show(client, admin_wants_json(call) ? stderr : stdout);
	if (r == EXIT_DONE)
		r = check_waiting(client, call->options[APPROVE_FINGERPRINT]);
	if (r == EXIT_DONE && !is_sure)
		r = ask_person();
	if (r == EXIT_DONE)
		r = answer(call, client, id, "approve", call->options[APPROVE_WHY]);
	fflush(stdout);
	/* This can take seconds, which a script should not wait for. */
	if (r == EXIT_DONE && !admin_wants_json(call) && (!is_sure || isatty(STDERR_FILENO)))
		tell_if_unsent(client, id);
	return r;
}

/* Oldest first, so that the writes are sent in the order of their requests. */
static int approve_each(const struct command_call *call, struct admin_client *client)
{
	int r = admin_ask_kept(client, "GET",
			       STR("/api/operations?state=awaiting_approval&limit=200"), STR(""));
	const struct json_value *waiting = op_member(client->json, "operations");
	size_t count = r == EXIT_DONE ? op_count(waiting) : 0;

	if (r == EXIT_DONE && !count)
		command_message("nothing is waiting for approval");
	if (count && op_member_text(client->json, "next", &client->mem).len)
		command_message("these are the newest requests; run this again for the others");
	for (size_t i = 1; i <= count && r != STOPPED; i++) {
		struct str id = arena_str(&client->mem,
					  json_member_str(waiting->array.items[count - i], "id"));
		int result;

		printf("%sRequest %zu of %zu. Press Enter to skip it, or type stop.\n",
		       i > 1 ? "\n" : "", i, count);
		result = id.at ? approve(call, client, id.at) : STOPPED;
		r = result != EXIT_DONE ? result : r;
	}
	return r;
}

static int run_approve(const struct command_call *call)
{
	char id[OPERATION_ID_TEXT + 1] = "";
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r = check_approve(call);

	if (r != EXIT_DONE)
		return r;
	if (call->operand_count && !command_read_operation(call, call->operands[0], id))
		return EXIT_USAGE;
	r = admin_client_open(&client, call);
	if (r == EXIT_DONE)
		r = admin_expand_id(&client, id);
	if (r == EXIT_DONE)
		r = id[0] ? approve(call, &client, id) : approve_each(call, &client);
	return r == STOPPED ? EXIT_NOT_SO : r;
}

const struct command command_approve = {
	.name = "approve",
	.summary = "reviews and approves pending operations",
	.usage = "[OP] [--yes --fingerprint F] [--why TEXT] [--json]",
	.text = "Shows the request and its consequence, and prompts for \"yes\". The approval\n"
		"applies once, to the fingerprint shown. An API key cannot approve its own\n"
		"request. Without a terminal, use --yes --fingerprint F, and the full ID.\n\n"
		"Without OP, a terminal asks about each waiting request, oldest first.\n\n"
		"Exit status: 0 approval recorded (more may be required), 1 not recorded,\n"
		"2 usage error.\n",
	.options = approve_options,
	.option_count = sizeof(approve_options) / sizeof(approve_options[0]),
	.operands_max = 1,
	.run = run_approve,
};

/* -- deny -------------------------------------------------------------------------- */

static int run_deny(const struct command_call *call)
{
	char id[OPERATION_ID_TEXT + 1];
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r;

	if (!call->options[DENY_WHY])
		return command_misused(call->command,
				       "--why is required: give the requester a reason");
	if (!command_read_operation(call, call->operands[0], id))
		return EXIT_USAGE;
	r = admin_client_open(&client, call);
	if (r == EXIT_DONE)
		r = admin_expand_id(&client, id);
	if (r == EXIT_DONE)
		r = ask_about(&client, id);
	if (r == EXIT_DONE)
		r = check_waiting(&client, call->options[DENY_FINGERPRINT]);
	return r == EXIT_DONE ? answer(call, &client, id, "deny", call->options[DENY_WHY]) : r;
}

const struct command command_deny = {
	.name = "deny",
	.summary = "denies an operation that is awaiting approval",
	.usage = "OP --why TEXT [--fingerprint F] [--json]",
	.text = "A single denial is final. To ask again, use a new idempotency key, or free the\n"
		"write's business key with op repeat --free-key. Exit status: 0 denial recorded,\n"
		"1 not recorded, 2 usage error.\n",
	.options = deny_options,
	.option_count = sizeof(deny_options) / sizeof(deny_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_deny,
};
