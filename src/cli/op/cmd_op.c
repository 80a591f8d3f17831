/*
 * counterfoil op: operations, and the locks they hold, from the operator's side.
 *
 * Each asks the running gate over its admin listener; nothing here opens the store, so an
 * operator's decision passes through the same table of moves as everything else.
 */
#include "base/line_wrap.h"
#include "cli/admin/admin_call.h"
#include "cli/command.h"
#include "cli/suggest.h"
#include "cli/view/lock_view.h"
#include "cli/view/op_screen.h"
#include "cli/view/pending_view.h"

#include "cli/view/preview_view.h"
#include "cli/view/story_view.h"
#include "core/text.h"
#include <strings.h>

enum {
	LIST_LIMIT_MAX = 200,	       /* operations of one page */
	TARGET_MAX = 16 * 1024,	       /* bytes of a path and its query */
	BODY_MAX = 64 * 1024,	       /* bytes of a decision */
	OUTPUT_MAX = 32 * 1024 * 1024, /* bytes shown at once */
};

/* -- list -------------------------------------------------------------------------- */

enum {
	LIST_STATE,
	LIST_TOKEN,
	LIST_TASK,
	LIST_ACTION,
	LIST_REFERENCE,
	LIST_ACCOUNT,
	LIST_BUSINESS_KEY,
	LIST_RUN,
	LIST_SINCE,
	LIST_UNTIL,
	LIST_LIMIT,
	LIST_CURSOR,
	LIST_NEEDS_OPERATOR,
	LIST_HELD,
	LIST_REFUSED,
	LIST_REPEATS,
	LIST_WITH_REFUSALS, /* no option */
	LIST_FILTERS
};

static const struct command_option list_options[] = {
	{"--state", "STATE", "filter by state"},
	{"--token", "TOKEN", "filter by idempotency key"},
	{"--task", "TASK", "filter by task; alone, also show its attempts and refusals"},
	{"--action", "NAME", "filter by action"},
	{"--reference", "TEXT", "filter by upstream resource ID or upstream idempotency key"},
	{"--account", "ACCOUNT", "filter by account"},
	{"--business-key", "VALUE", "filter by business key; separate its parts with commas"},
	{"--run", "RUN", "filter by the agent run of any attempt"},
	{"--since", "TIME",
	 "only operations created since this time: RFC 3339,\ntoday, yesterday, or a duration such "
	 "as 1h"},
	{"--until", "TIME", "only operations created before this time"},
	{"--limit", "N", "page size, up to 200"},
	{"--cursor", "CURSOR", "continue from an earlier page"},
	{"--needs-operator", NULL,
	 "only unknown operations that still block something, and\nstalled jobs and queued writes"},
	{"--held", NULL, "only those with a held retry or a possible repeat"},
	{"--refused", NULL,
	 "only those with a refused retry, such as another amount\nor another caller"},
	{"--repeats", NULL, "only writes that confirm sent after an identical one"},
	ADMIN_OPTIONS,
};

static int check_state(const struct command_call *call)
{
	const char *state = call->options[LIST_STATE];
	enum operation_state known;
	struct suggestion suggestion;

	if (!state || operation_state_from(str_from(state), &known))
		return EXIT_DONE;
	suggest_begin(&suggestion, state);
	for (int i = STATE_AWAITING_APPROVAL; i < STATE_COUNT; i++)
		suggest_offer(&suggestion, operation_state_name((enum operation_state)i));
	if (suggestion.best)
		return command_misused(call->command, "unknown state \"%s\"; did you mean %s?",
				       state, suggestion.best);
	return command_misused(call->command,
			       "unknown state \"%s\": use awaiting_approval, queued, running, "
			       "unknown, completed, failed or cancelled",
			       state);
}

static int check_limit(const struct command_call *call, const char *limit)
{
	uint64_t number;

	if (!limit || (str_to_u64(str_from(limit), LIST_LIMIT_MAX, &number) && number > 0))
		return EXIT_DONE;
	return command_misused(call->command, "--limit must be a number from 1 to %d, not \"%s\"",
			       LIST_LIMIT_MAX, limit);
}

/* The path of a list, with those of its parameters that are given: names[i] is values[i]. */
static void write_target(const char *path, const char *const *names, const char *const *values,
			 size_t count, struct buf *target)
{
	char separator = '?';

	buf_append_str(target, str_from(path));
	for (size_t i = 0; i < count; i++) {
		if (!values[i])
			continue;
		buf_printf(target, "%c%s=", separator, names[i]);
		text_append_encoded(target, str_from(values[i]));
		separator = '&';
	}
}

/* Its last two parameters are the limit and the cursor. */
static int ask_for_list(const struct command_call *call, const char *path, const char *const *names,
			const char *const *values, size_t count, admin_print *print)
{
	[[gnu::cleanup(buf_fini)]] struct buf target = {.max = TARGET_MAX};

	if (check_limit(call, values[count - 2]) != EXIT_DONE)
		return EXIT_USAGE;
	write_target(path, names, values, count, &target);
	return target.is_spoiled ? command_misused(call->command, "these options are too long")
				 : admin_call(call, "GET", buf_str(&target), STR(""), print);
}

static bool has_queued(const struct json_value *operations)
{
	for (size_t i = 0; i < op_count(operations); i++) {
		if (op_is(operations->array.items[i], "state", "queued"))
			return true;
	}
	return false;
}

static void tell_unblocked(const struct json_value *operations, struct arena *mem)
{
	size_t count = 0;

	for (size_t i = 0; i < op_count(operations); i++)
		count += op_member_text(operations->array.items[i], "unblocked_by", mem).len > 0;
	if (count)
		command_message(
			"%zu unknown operation%s no retry; --needs-operator lists the others",
			count, count == 1 ? " blocks" : "s block");
}

/* On standard error, because scripts read the table. */
static void tell_remedies(const struct command_call *call, struct admin_client *client)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = OUTPUT_MAX};

	pending_view_list(op_member(client->json, "operations"),
			  admin_gateway_options(call, &client->mem), &out);
	op_screen_wrap(&out, line_columns(stderr));
	fflush(stdout);
	fprintf(stderr, "%.*s", STR_ARG(buf_str(&out)));
}

static void tell_next(struct admin_client *client)
{
	struct str next = json_member_str(client->json, "next");

	if (next.len)
		command_message("more results: add --cursor %.*s", STR_ARG(next));
}

static bool is_story(const struct command_call *call)
{
	for (int i = 0; i < LIST_WITH_REFUSALS; i++) {
		if (call->options[i] && i != LIST_TASK && i != LIST_ACCOUNT && i != LIST_LIMIT &&
		    i != LIST_CURSOR)
			return false;
	}
	return call->options[LIST_TASK] && call->options[LIST_TASK][0];
}

/* Scripts read the table, so beside a pipe the story goes to standard error. */
static void tell_story(struct admin_client *client)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = OUTPUT_MAX};

	story_view(client->json, line_columns(stderr), &client->mem, &out);
	fflush(stdout);
	fprintf(stderr, "%.*s", STR_ARG(buf_str(&out)));
}

static void print_list(const struct command_call *call, struct admin_client *client)
{
	const struct json_value *operations = json_member(client->json, STR("operations"));
	bool hides_refusals = false,
	     has_refusals = op_count(op_member(client->json, "refused_requests"));
	const char *const *given = call->options;
	bool is_about_trouble = given[LIST_NEEDS_OPERATOR] || given[LIST_HELD] ||
				given[LIST_REFUSED] ||
				str_equal(str_from(given[LIST_STATE]), STR("unknown"));
	struct buf out;

	buf_init(&out, OUTPUT_MAX);
	if (!op_count(operations) && !has_refusals)
		command_message("no operations found");
	else if (!line_columns(stdout))
		op_view_list(operations, &client->mem, &out);
	else if (is_story(call))
		story_view(client->json, line_columns(stdout), &client->mem, &out);
	else
		hides_refusals =
			!op_screen_list(operations,
					is_about_trouble ? OP_SCREEN_HELD : OP_SCREEN_STATE,
					line_columns(stdout), &client->mem, &out) &&
			op_any_has(operations, "refusals");
	admin_print_buf(&out);
	if (has_refusals && !line_columns(stdout))
		tell_story(client);
	if (hides_refusals)
		command_message("some retries were refused; --refused shows why");
	buf_init(&out, OUTPUT_MAX);
	op_view_searched(op_member(client->json, "searched"), &out);
	command_message_lines(buf_str(&out));
	buf_fini(&out);
	if (call->options[LIST_NEEDS_OPERATOR])
		tell_remedies(call, client);
	else if (has_queued(operations))
		command_message("run op show OP to see why an operation has not been sent");
	tell_unblocked(operations, &client->mem);
	tell_next(client);
}

/* A filter without an index can leave a page empty although older operations match. */
static int ask_until_found(struct admin_client *client, const char *const *names,
			   const char **values)
{
	[[gnu::cleanup(buf_fini)]] struct buf target = {.max = TARGET_MAX};
	struct str next;
	int r;
	do {
		buf_clear(&target);
		write_target("/api/operations", names, values, LIST_FILTERS, &target);
		if (target.is_spoiled)
			return command_rejected("these options are too long");
		r = admin_ask(client, "GET", buf_str(&target), STR(""));
		next = arena_str(&client->mem, op_member_text(client->json, "next", &client->mem));
		values[LIST_CURSOR] = next.at;
	} while (r == EXIT_DONE && next.len && !op_count(op_member(client->json, "operations")) &&
		 !op_count(op_member(client->json, "refused_requests")));
	return r;
}

static int run_list(const struct command_call *call)
{
	static const char *const names[LIST_FILTERS] = {
		"state",	  "token", "task",    "action",	 "reference",	 "account",
		"business_key",	  "run",   "from",    "to",	 "limit",	 "cursor",
		"needs_operator", "held",  "refused", "repeats", "with_refusals"};
	char since[COMMAND_TIME_SIZE], until[COMMAND_TIME_SIZE];
	const char *values[LIST_FILTERS];
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r = check_state(call);

	if (r == EXIT_DONE)
		r = check_limit(call, call->options[LIST_LIMIT]);
	if (r != EXIT_DONE)
		return r;
	memcpy((void *)values, (const void *)call->options, sizeof(values));
	for (int i = LIST_NEEDS_OPERATOR; i < LIST_FILTERS; i++)
		values[i] = values[i] ? "true" : NULL;
	values[LIST_WITH_REFUSALS] = is_story(call) ? "true" : NULL;
	if (!command_read_time(call, LIST_SINCE, since, &values[LIST_SINCE]) ||
	    !command_read_time(call, LIST_UNTIL, until, &values[LIST_UNTIL]))
		return EXIT_USAGE;
	r = admin_client_open(&client, call);
	if (r == EXIT_DONE)
		r = ask_until_found(&client, names, values);
	if (r == EXIT_DONE)
		admin_show(call, &client, print_list);
	return r;
}

static const struct command command_list = {
	.name = "op list",
	.summary = "lists operations, newest first",
	.usage = "[--needs-operator] [OPTIONS]",
	.text = "A terminal shows the local time and a short ID, which is the last eight\n"
		"characters. A pipe gets all columns and the full IDs. Commands accept a short\n"
		"ID, except with --yes.\n",
	.options = list_options,
	.option_count = sizeof(list_options) / sizeof(list_options[0]),
	.run = run_list,
};

/* -- show -------------------------------------------------------------------------- */

enum { SHOW_RESPONSE };

static const struct command_option show_options[] = {
	{"--response", NULL, "show the stored response instead; the read is audited"},
	ADMIN_OPTIONS,
};

static void print_response(const struct command_call *call, struct admin_client *client)
{
	struct buf out;

	buf_init(&out, OUTPUT_MAX);
	preview_view_response(client->json, &client->mem, &out);
	admin_print_buf(&out);
}

/* The ID of the only operation that the operand names. */
static int find_only(const struct command_call *call, struct admin_client *client,
		     char out_id[OPERATION_ID_TEXT + 1])
{
	const struct json_value *found;
	[[gnu::cleanup(buf_fini)]] struct buf target = {.max = TARGET_MAX};
	int r = admin_expand_query(client, call->operands[0], out_id);

	if (r != EXIT_DONE || strlen(out_id) == OPERATION_ID_TEXT)
		return r;
	buf_append_str(&target, STR("/api/operations?search="));
	text_append_encoded(&target, str_from(call->operands[0]));
	r = target.is_spoiled ? command_misused(call->command, "OP is too long")
			      : admin_ask(client, "GET", buf_str(&target), STR(""));
	if (r != EXIT_DONE)
		return r;
	found = op_member(client->json, "operations");
	if (op_count(found) != 1)
		return command_rejected(
			"%s stored operation has this key or reference%s; op explain shows "
			"every match, also from the audit log",
			op_count(found) ? "more than one" : "no",
			out_id[0] ? ", and no recent one has this short ID" : "");
	snprintf(out_id, OPERATION_ID_TEXT + 1, "%.*s",
		 STR_ARG(op_member_text(found->array.items[0], "id", &client->mem)));
	return EXIT_DONE;
}

static int run_show(const struct command_call *call)
{
	const char *text = call->operands[0];
	bool is_id = !text[0] || strncasecmp(text, "op_", strlen("op_")) == 0;
	bool wants_response = call->options[SHOW_RESPONSE] != NULL;
	char id[OPERATION_ID_TEXT + 1] = "", target[128];
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r;

	if (is_id && !command_read_operation(call, text, id))
		return EXIT_USAGE;
	r = admin_client_open(&client, call);
	if (r == EXIT_DONE && !is_id)
		r = find_only(call, &client, id);
	snprintf(target, sizeof(target), "/api/operations/%s%s", id,
		 wants_response ? "/response" : "");
	if (r == EXIT_DONE)
		r = admin_ask(&client, "GET", str_from(target), STR(""));
	if (r == EXIT_DONE)
		admin_show(call, &client, wants_response ? print_response : admin_print_operation);
	return r;
}

static const struct command command_show = {
	.name = "op show",
	.summary = "shows one operation and its attempts",
	.usage = "OP [--response] [--json]",
	.text = "OP is an operation ID, a short ID from op list, or an idempotency key, business\n"
		"key or reference that only one operation has.\n\n"
		"Operators also see held retries, possible repeats and an unknown write's\n"
		"request. Credentials are masked, also in --response.\n",
	.options = show_options,
	.option_count = sizeof(show_options) / sizeof(show_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_show,
};

/* -- cancel ------------------------------------------------------------------------ */

enum { CANCEL_WHY, CANCEL_NO_RETRY };

static const struct command_option cancel_options[] = {
	{"--why", "TEXT", "reason, stored with the operation"},
	{"--no-retry", NULL, "also refuse later requests with its business key"},
	ADMIN_OPTIONS,
};

/* A decision whose first option is the required --why. `wanted` says what that should give. */
static int decide(const struct command_call *call, const char *verb, const char *flag,
		  const char *wanted)
{
	if (!call->options[0])
		return command_misused(call->command, "--why is required: %s", wanted);
	return admin_decide(call, verb, call->options[0], flag, admin_print_operation);
}

static int run_cancel(const struct command_call *call)
{
	return decide(call, "cancel", call->options[CANCEL_NO_RETRY] ? "no_retry" : NULL,
		      "give the reason for cancelling");
}

static const struct command command_cancel = {
	.name = "op cancel",
	.summary = "cancels an operation that has not been sent",
	.usage = "OP [--no-retry] --why TEXT [--json]",
	.text = "It must be queued or awaiting approval. For an unknown write, this only stops\n"
		"the gateway's resends, and exits 1 unless the write was being finished. Check\n"
		"its outcome at the upstream, and use op resolve.\n\n"
		"With a business key, a retry that is waiting gets 403, and a later one\n"
		"is a new write. --no-retry blocks those too, until op repeat --free-key.\n",
	.options = cancel_options,
	.option_count = sizeof(cancel_options) / sizeof(cancel_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_cancel,
};

/* -- send -------------------------------------------------------------------------- */

static const struct command_option send_options[] = {
	{"--why", "TEXT", "why it is still wanted, stored with the operation"},
	ADMIN_OPTIONS,
};

static int run_send(const struct command_call *call)
{
	return decide(call, "send", NULL, "say why the write is still wanted");
}

static const struct command command_send = {
	.name = "op send",
	.summary = "sends a background write that has left its queue",
	.usage = "OP --why TEXT [--json]",
	.text = "A write leaves its queue after a 401, or if it proves absent once the gateway\n"
		"has stopped sending it. This queues it again, with its approval and its old\n"
		"credential.\n\n"
		"Check first that the client has not made the write under another key, and that\n"
		"it would not undo a later write.\n",
	.options = send_options,
	.option_count = sizeof(send_options) / sizeof(send_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_send,
};

static const struct command_option dismiss_options[] = {
	{"--why", "TEXT", "what was done about it, stored with the operation"},
	ADMIN_OPTIONS,
};

static int run_dismiss(const struct command_call *call)
{
	return decide(call, "dismiss", NULL, "say what was done about the write");
}

static const struct command command_dismiss = {
	.name = "op dismiss",
	.summary = "takes a write that ended unmade off the list for operators",
	.usage = "OP --why TEXT [--json]",
	.text = "A background write that failed or was cancelled is listed because its client may\n"
		"not know. Dismissing it sends nothing, and does not change what a retry gets.\n",
	.options = dismiss_options,
	.option_count = sizeof(dismiss_options) / sizeof(dismiss_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_dismiss,
};

/* -- reference --------------------------------------------------------------------- */

static const struct command_option reference_options[] = {
	{"--why", "TEXT", "evidence, stored with the operation"},
	ADMIN_OPTIONS,
};

static int run_reference(const struct command_call *call)
{
	struct json_writer writer;
	struct buf body;

	if (!call->options[0])
		return command_misused(call->command,
				       "--why is required: say where you found the reference");
	json_begin_object(&writer, &body, BODY_MAX);
	json_pair(&writer, "reference", str_from(call->operands[1]));
	json_pair(&writer, "why", str_from(call->options[0]));
	json_close_object(&writer);
	return admin_call_operation(call, call->operands[0], STR("reference"), &body,
				    admin_print_operation);
}

static const struct command command_reference = {
	.name = "op reference",
	.summary = "adds the missing upstream reference to a completed operation",
	.usage = "OP REFERENCE --why TEXT [--json]",
	.text = "REFERENCE is the upstream's ID of what the write created. If the action opens a\n"
		"budget, it is opened now under that ID. A reference cannot be changed "
		"afterwards.\n",
	.options = reference_options,
	.option_count = sizeof(reference_options) / sizeof(reference_options[0]),
	.operands_min = 2,
	.operands_max = 2,
	.run = run_reference,
};

/* -- locks ------------------------------------------------------------------------- */

enum { LOCKS_HELD, LOCKS_WAITING, LOCKS_LIMIT, LOCKS_CURSOR };

static const struct command_option locks_options[] = {
	{"--held", NULL, "only locks that are taken"},
	{"--waiting", NULL, "only locks with waiting operations"},
	{"--limit", "N", "examine at most N locks (default and maximum 200)"},
	{"--cursor", "CURSOR", "continue from an earlier page"},
	ADMIN_OPTIONS,
};

static void print_locks(const struct command_call *call, struct admin_client *client)
{
	struct buf out;

	buf_init(&out, OUTPUT_MAX);
	if (lock_view_list(json_member(client->json, STR("locks")), &client->mem, &out) == 0)
		command_message("no locks found");
	admin_print_buf(&out);
	tell_next(client);
}

static int run_locks(const struct command_call *call)
{
	static const char *const names[] = {"held", "waiting", "limit", "cursor"};
	const char *const values[] = {
		call->options[LOCKS_HELD] ? "true" : NULL,
		call->options[LOCKS_WAITING] ? "true" : NULL,
		call->options[LOCKS_LIMIT],
		call->options[LOCKS_CURSOR],
	};

	return ask_for_list(call, "/api/locks", names, values, sizeof(names) / sizeof(names[0]),
			    print_locks);
}

static const struct command command_locks = {
	.name = "op locks",
	.summary = "lists locks with their owners and wait queues",
	.usage = "[--held] [--waiting] [--limit N] [--cursor CURSOR] [--json]",
	.text = "An operation owns its lock while it is running or unknown. FENCE is the fencing\n"
		"token, which counts acquisitions. VERSION counts successful owners.\n",
	.options = locks_options,
	.option_count = sizeof(locks_options) / sizeof(locks_options[0]),
	.run = run_locks,
};

/* -- runs -------------------------------------------------------------------------- */

static const struct command_option runs_options[] = {
	{"--limit", "N", "list at most N runs (default and maximum 200)"},
	{"--cursor", "CURSOR", "continue from an earlier page"},
	ADMIN_OPTIONS,
};

static void add_run(const struct json_value *run, struct arena *mem, struct table *table)
{
	struct str ended = op_member_text(run, "ended", mem);
	const struct str cells[] = {op_member_text(run, "id", mem),
				    op_member_text(run, "client", mem),
				    op_member_text(run, "server", mem),
				    op_member_text(run, "account", mem),
				    op_member_text(run, "started", mem),
				    ended.len ? ended : op_member_text(run, "state", mem),
				    op_member_text(run, "task", mem)};

	table_add(table, cells);
}

static void print_runs(const struct command_call *call, struct admin_client *client)
{
	static const struct table_column columns[] = {
		{"RUN", 64},	 {"CLIENT", 24}, {"SERVER", 20}, {"ACCOUNT", 20},
		{"STARTED", 24}, {"ENDED", 24},	 {"TASK", 64}};
	size_t count = sizeof(columns) / sizeof(columns[0]);

	admin_print_table(client, "runs", columns,
			  op_any_has(op_member(client->json, "runs"), "task") ? count : count - 1,
			  add_run, "no runs found");
	tell_next(client);
}

static int run_runs(const struct command_call *call)
{
	static const char *const names[] = {"limit", "cursor"};

	return ask_for_list(call, "/api/runs", names, call->options,
			    sizeof(names) / sizeof(names[0]), print_runs);
}

static const struct command command_runs = {
	.name = "op runs",
	.summary = "lists agent runs, newest first",
	.usage = "[--limit N] [--cursor CURSOR] [--json]",
	.text = "Each MCP connection and each counterfoil run is a run. Pass its ID to op list\n"
		"--run or audit show --run. A run is interrupted if the gateway stopped first,\n"
		"and unreported until run --gateway reports its end.\n",
	.options = runs_options,
	.option_count = sizeof(runs_options) / sizeof(runs_options[0]),
	.run = run_runs,
};

/* -- release ----------------------------------------------------------------------- */

static const struct command_option release_options[] = {
	{"--why", "TEXT", "why releasing is safe, stored with the operation"},
	ADMIN_OPTIONS,
};

static int run_release(const struct command_call *call)
{
	return decide(call, "release", NULL, "explain why releasing the lock is safe");
}

static const struct command command_release = {
	.name = "op release",
	.summary = "force-releases an operation's lock",
	.usage = "OP --why TEXT [--json]",
	.text = "The operation keeps its state, and its write may still take effect unless the\n"
		"upstream checks fencing tokens. If you know the outcome, prefer op resolve.\n",
	.options = release_options,
	.option_count = sizeof(release_options) / sizeof(release_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_release,
};

static const struct command *const op_commands[] = {
	&command_list,	   &command_show,	&command_op_explain,
	&command_op_probe, &command_cancel,	&command_send,
	&command_dismiss,  &command_op_resolve, &command_op_repeat,
	&command_op_erase, &command_reference,	&command_locks,
	&command_release,  &command_runs,	NULL,
};

const struct command command_op = {
	.name = "op",
	.summary = "inspects and manages operations and locks",
	.usage = "list|show|explain|probe|cancel|send|dismiss|resolve|repeat|erase|reference|"
		 "locks|release|runs [OPTIONS]",
	.commands = op_commands,
};
