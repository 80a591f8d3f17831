/*
 * counterfoil call prune: forgets what ended long ago.
 *
 * Always true: what has no known end stays, and so does what somebody is at. Can fail: the journal
 * cannot be used; what was forgotten before is gone then.
 */
#include "cli/command.h"

#include "client/journal.h"
#include "config/settings/values.h"

#include <inttypes.h>

enum { PRUNE_OLDER, PRUNE_DRY_RUN, PRUNE_JOURNAL, PRUNE_JSON };

static const int64_t age_max_ms = INT64_C(3650) * 24 * 60 * 60 * 1000;

static const struct command_option prune_options[] = {
	{"--older", "AGE", "minimum time since the entry last changed, such as 12h or 30d"},
	{"--dry-run", NULL, "count the entries without deleting them"},
	{"--journal", "FILE", "journal file (default: see counterfoil help call)"},
	{"--json", NULL, "as JSON"},
};

static int prune(const struct command_call *call, struct journal *journal, int64_t before_ms)
{
	bool is_dry = call->options[PRUNE_DRY_RUN] != NULL;
	struct journal_error err;
	uint64_t count, open;
	int r = journal_count_old(journal, before_ms, &count, &open, &err);

	if (r == 0 && !is_dry)
		r = journal_prune(journal, before_ms, &count, &err);
	if (r != 0)
		return command_failed("%s", err.text);
	if (call->options[PRUNE_JSON])
		printf("{\"pruned\":%" PRIu64 ",\"open\":%" PRIu64 ",\"dry_run\":%s}\n", count,
		       open, is_dry ? "true" : "false");
	else
		printf("%" PRIu64 " %s, %" PRIu64 " unfinished kept\n", count,
		       is_dry ? "would be deleted" : "deleted", open);
	return EXIT_DONE;
}

static int run_prune(const struct command_call *call)
{
	const char *older = call->options[PRUNE_OLDER];
	[[gnu::cleanup(journal_release)]] struct journal *journal = NULL;
	struct journal_error err;
	int64_t age_ms;

	if (!older || !value_duration(str_from(older), &age_ms) || age_ms < 1000 ||
	    age_ms > age_max_ms)
		return command_misused(call->command,
				       "--older must be a duration from 1s to 3650d, such as 30d");
	if (journal_open(call->options[PRUNE_JOURNAL], &env_machine, &journal, &err) != 0)
		return command_failed("%s", err.text);
	return prune(call, journal, env_wall_ms(&env_machine) - age_ms);
}

const struct command command_call_prune = {
	.name = "call prune",
	.summary = "deletes old, finished journal entries",
	.usage = "--older AGE [--dry-run] [--json]",
	.text = "A deleted step can execute again if you rerun it. So choose an AGE longer than\n"
		"the time in which a workflow may be rerun.\n",
	.options = prune_options,
	.option_count = sizeof(prune_options) / sizeof(prune_options[0]),
	.run = run_prune,
};
