/*
 * counterfoil call: a durable client on the command line.
 *
 * One action, one effect, however often the command is run: what is to be done is written into the
 * journal before it is sent (client/delivery.h), and standard output has one JSON object that says
 * how far it came. Credentials come from the environment or a file, since a command line can be
 * read by others.
 */
#include "cli/call/call_request.h"
#include "cli/call/call_view.h"
#include "cli/command.h"

#include "base/err.h"

enum {
	LIST_MAX = 1000, /* entries that are listed */
	LIST_DEFAULT = 50,
};

/* A command's exit status for what the journal or a delivery could not do. */
static int explain(int r, const struct journal_error *err)
{
	command_message("%s", err->text);
	return r == DELIVERY_REFUSED ? EXIT_USAGE : EXIT_NOT_SO;
}

static int open_journal(const struct command_call *call, size_t option, struct journal **out)
{
	struct journal_error err;

	if (journal_open(call->options[option], &env_machine, out, &err) == 0)
		return EXIT_DONE;
	return command_failed("%s", err.text);
}

/* -- call ---------------------------------------------------------------------------- */

/* What a deliberate new action leaves behind is said once, for whoever did not mean it. */
static int say_what_is_left(struct journal *journal, const struct delivery_request *request,
			    struct arena *mem)
{
	struct journal_entry entry;
	struct journal_error err;
	int r = journal_token(journal, &request->step, false, mem, &entry, &err);

	if (r != 0)
		return explain(r, &err);
	if (entry.state == ENTRY_OPEN || entry.state == ENTRY_UNKNOWN ||
	    entry.state == ENTRY_SENDING)
		command_message("the previous action (%.*s) is still %s: this one may cause a "
				"second effect",
				STR_ARG(entry.step.token), entry_state_text(entry.state));
	return EXIT_DONE;
}

static int deliver(struct journal *journal, const struct delivery_request *request,
		   struct arena *mem)
{
	struct delivery_result result;
	struct journal_error err;
	int r;

	r = delivery_send(journal, request, mem, &result, &err);
	if (r != 0 && r != DELIVERY_UNKEPT)
		return explain(r, &err);
	if (call_print(&result) != EXIT_DONE)
		return EXIT_NOT_SO;
	return r == 0 ? call_exit(&result) : explain(r, &err);
}

static int run_call(const struct command_call *call)
{
	struct delivery_request request;
	[[gnu::cleanup(journal_release)]] struct journal *journal = NULL;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DELIVERY_MEMORY_MAX};
	int r;

	r = call_request_read(call, &mem, &request);
	if (r == EXIT_DONE)
		r = open_journal(call, CALL_JOURNAL, &journal);
	if (r == EXIT_DONE && request.is_new)
		r = say_what_is_left(journal, &request, &mem);
	return r == EXIT_DONE ? deliver(journal, &request, &mem) : r;
}

/* -- token --------------------------------------------------------------------------- */

enum { TOKEN_TASK, TOKEN_STEP, TOKEN_NEW, TOKEN_JOURNAL };

static const struct command_option token_options[] = {
	{"--task", "TASK", "workflow name, up to 255 bytes; the same on every run"},
	{"--step", "STEP", "name of one action in the workflow, up to 255 bytes"},
	{"--new", NULL, "start a new action with a new idempotency key"},
	{"--journal", "FILE", "journal file (default: see counterfoil help call)"},
};

static int run_token(const struct command_call *call)
{
	struct step wish = {.task = str_from(call->options[TOKEN_TASK]),
			    .step = str_from(call->options[TOKEN_STEP]),
			    .method = str_from(call->operands[0]),
			    .url = str_from(call->operands[1])};
	[[gnu::cleanup(journal_release)]] struct journal *journal = NULL;
	struct journal_entry entry;
	struct journal_error err;
	struct step step;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DELIVERY_MEMORY_MAX};
	const char *why;
	int r;

	r = step_read(&wish, &mem, &step, &why);
	if (r != 0)
		return r < 0 ? command_failed("out of memory")
			     : command_misused(call->command, "%s", why);
	r = open_journal(call, TOKEN_JOURNAL, &journal);
	if (r != EXIT_DONE)
		return r;
	r = journal_token(journal, &step, call->options[TOKEN_NEW] != NULL, &mem, &entry, &err);
	if (r == 0)
		r = journal_export(journal, &entry, &err);
	if (r != 0)
		return explain(r, &err);
	printf("%.*s\n", STR_ARG(entry.step.token));
	return EXIT_DONE;
}

const struct command command_call_token = {
	.name = "call token",
	.summary = "prints a step's idempotency key without sending anything",
	.usage = "METHOD URL --task TASK --step STEP [--new]",
	.text = "It is saved in the journal, so a later call for that step uses it.\n",
	.options = token_options,
	.option_count = sizeof(token_options) / sizeof(token_options[0]),
	.operands_min = 2,
	.operands_max = 2,
	.run = run_token,
};

/* -- list, show, forget --------------------------------------------------------------- */

enum { LIST_TASK, LIST_STEP, LIST_OPEN, LIST_LIMIT, LIST_JOURNAL, LIST_JSON };

static const struct command_option list_options[] = {
	{"--task", "TASK", "filter by task"},
	{"--step", "STEP", "filter by step"},
	{"--open", NULL, "show only entries without a final outcome"},
	{"--limit", "N", "maximum number of entries (default 50, at most 1000)"},
	{"--journal", "FILE", "journal file (default: see counterfoil help call)"},
	{"--json", NULL, "as JSON"},
};

static int run_list(const struct command_call *call)
{
	struct journal_filter filter = {.task = str_from(call->options[LIST_TASK]),
					.step = str_from(call->options[LIST_STEP]),
					.is_open_only = call->options[LIST_OPEN] != NULL};
	uint64_t limit = LIST_DEFAULT;
	[[gnu::cleanup(journal_release)]] struct journal *journal = NULL;
	struct journal_entry *entries;
	struct journal_error err;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DELIVERY_MEMORY_MAX};
	size_t count;
	int r;

	if (call->options[LIST_LIMIT] &&
	    (!str_to_u64(str_from(call->options[LIST_LIMIT]), LIST_MAX, &limit) || limit == 0))
		return command_misused(call->command, "--limit must be a number from 1 to %d",
				       LIST_MAX);
	filter.limit = (size_t)limit;
	r = open_journal(call, LIST_JOURNAL, &journal);
	if (r != EXIT_DONE)
		return r;
	r = journal_list(journal, &filter, &mem, &entries, &count, &err);
	if (r != 0)
		return explain(r, &err);
	return call_print_list(entries, count, call->options[LIST_JSON] != NULL, &mem);
}

const struct command command_call_list = {
	.name = "call list",
	.summary = "lists journal entries, newest first",
	.usage = "[--task TASK] [--step STEP] [--open] [--json]",
	.options = list_options,
	.option_count = sizeof(list_options) / sizeof(list_options[0]),
	.run = run_list,
};

/* The entry of the token that a command names. */
struct found {
	struct arena mem;
	struct journal *journal;
	struct journal_entry entry;
	struct journal_event *events;
	size_t event_count;
};

/* EXIT_DONE, or the exit status after a message; found_fini() it in either case. */
static int find(const struct command_call *call, size_t journal_option, struct found *found)
{
	struct journal_error err;
	int r = open_journal(call, journal_option, &found->journal);

	if (r != EXIT_DONE)
		return r;
	r = journal_show(found->journal, str_from(call->operands[0]), &found->mem, &found->entry,
			 &found->events, &found->event_count, &err);
	return r == 0 ? EXIT_DONE : explain(r, &err);
}

static void found_fini(struct found *found)
{
	journal_close(found->journal);
	arena_fini(&found->mem);
}

enum { SHOW_JOURNAL, SHOW_JSON };

static const struct command_option show_options[] = {
	{"--journal", "FILE", "journal file (default: see counterfoil help call)"},
	{"--json", NULL, "print JSON, including the stored response"},
};

static int run_show(const struct command_call *call)
{
	[[gnu::cleanup(found_fini)]] struct found found = {.mem.ceiling = DELIVERY_MEMORY_MAX};
	int r = find(call, SHOW_JOURNAL, &found);

	return r == EXIT_DONE ? call_print_entry(&found.entry, found.events, found.event_count,
						 call->options[SHOW_JSON] != NULL)
			      : r;
}

const struct command command_call_show = {
	.name = "call show",
	.summary = "shows a journal entry and its history",
	.usage = "TOKEN [--json]",
	.options = show_options,
	.option_count = sizeof(show_options) / sizeof(show_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_show,
};

enum { FORGET_FORCE, FORGET_JOURNAL };

static const struct command_option forget_options[] = {
	{"--force", NULL, "delete a pending or unknown entry; it may then execute twice"},
	{"--journal", "FILE", "journal file (default: see counterfoil help call)"},
};

static int run_forget(const struct command_call *call)
{
	[[gnu::cleanup(found_fini)]] struct found found = {.mem.ceiling = DELIVERY_MEMORY_MAX};
	struct journal_error err;
	int r = find(call, FORGET_JOURNAL, &found);

	if (r == EXIT_DONE && journal_forget(found.journal, found.entry.id,
					     call->options[FORGET_FORCE] != NULL, &err) != 0)
		r = explain(JOURNAL_REFUSED, &err);
	return r;
}

const struct command command_call_forget = {
	.name = "call forget",
	.summary = "deletes a journal entry and its stored response",
	.usage = "TOKEN [--force]",
	.text = "Running the step again resends the request, with its first idempotency key.\n",
	.options = forget_options,
	.option_count = sizeof(forget_options) / sizeof(forget_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_forget,
};

static const struct command *const commands[] = {
	&command_call_list,  &command_call_show,  &command_call_forget,
	&command_call_prune, &command_call_token, NULL,
};

const struct command command_call = {
	.name = "call",
	.summary = "sends a write that executes at most once, however often you run it",
	.usage = "METHOD URL (--task TASK --step STEP | --key TOKEN) [OPTIONS]",
	.text = "The step's idempotency key is saved in a journal before anything is sent. A\n"
		"later run with the same task, step, method and URL reuses it, or returns the\n"
		"stored result. After an uncertain send, call asks the gateway before it "
		"retries.\n\n"
		"Standard output is one JSON object: outcome, operation, token (the idempotency\n"
		"key), status, headers, body or file, and retry.\n\n"
		"Exit status:\n"
		"  0   created, replayed or reused\n"
		"  1   journal error; any result is printed, or looked up by the next run\n"
		"  2   usage error\n"
		"  10  running, queued or locked\n"
		"  11  unknown or expired: the write may have executed\n"
		"  12  conflict: the idempotency key was used for a different request\n"
		"  13  awaiting approval\n"
		"  14  failed, refused, denied or not sent\n\n"
		"The journal is $COUNTERFOIL_JOURNAL, or else counterfoil/journal.db under\n"
		"$XDG_STATE_HOME or ~/.local/state.\n",
	.options = call_options,
	.option_count = CALL_OPTIONS,
	.operands_min = 2,
	.operands_max = 2,
	.commands = commands,
	.run = run_call,
};
