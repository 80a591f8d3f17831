/* Generates scripts for a version 2 file. Each has one action, so that its requests meet. */
#include "contract.h"

enum { ATTEMPTS_MAX = 3, EDIT_CHOICES = 9 };

/* An option is used by `scripts` percent of the scripts, in `lines` percent of their lines. */
static const struct frequency {
	enum option option;
	enum level level;
	int scripts, lines;
	int max; /* of its value; 0: as in other histories */
} frequencies[] = {
	{SAME_ACCOUNT, LEVEL_CLIENT, 85, 90},
	{IN_RUN, LEVEL_CLIENT, 30, 65},
	{BY_PROXY, LEVEL_CLIENT, 40, 65},
	{NO_API_KEY, LEVEL_CLIENT, 40, 85},
	{TASK, LEVEL_CLIENT, 50, 80, 2},
	{WORKER, LEVEL_CLIENT, 40, 60},
	{BOUND, LEVEL_CLIENT, 30, 70},
	{NO_ATTEMPT, LEVEL_CLIENT, 20, 70},
	{NAMED_USERS, LEVEL_CLIENT, 50, 100},
	{INDEX_RUN, LEVEL_CLIENT, 3, 100, 6},
	{ITEM, LEVEL_STEP, 25, 40, 1},
	{DIFFER, LEVEL_STEP, 40, 50, CONTENT_COUNT},
	{DIFFER, LEVEL_STEP, 20, 50, IN_LINE + 1},
	{USER, LEVEL_STEP, 25, 40, 1},
	{SHARED_KEY, LEVEL_STEP, 30, 80},
	{KEYLESS, LEVEL_STEP, 40, 70},
	{PAUSE, LEVEL_STEP, 50, 50, 60},
	{CHANGE, LEVEL_ATTEMPT, 35, 35, CONTENT_COUNT},
	{NO_ITEM, LEVEL_ATTEMPT, 4, 25},
	{REWORD, LEVEL_ATTEMPT, 35, 45},
	{NEW_KEY, LEVEL_ATTEMPT, 30, 45},
	{NEW_TOKEN, LEVEL_ATTEMPT, 25, 35},
	{NEW_RUN, LEVEL_ATTEMPT, 40, 40},
	{PEEK, LEVEL_ATTEMPT, 10, 30},
	{TIMEOUT, LEVEL_ATTEMPT, 35, 45, 40},
	{TIMEOUT, LEVEL_ATTEMPT, 15, 45, 3},
	{DISCONNECT, LEVEL_ATTEMPT, 30, 40},
	{BACKOFF, LEVEL_ATTEMPT, 70, 60, 30},
	{BACKOFF, LEVEL_ATTEMPT, 15, 30, 2 * PROBE_SETTLE_MS},
	{BACKOFF, LEVEL_ATTEMPT, 3, 30, 2 * KEY_MS},
	{LATENCY, LEVEL_ATTEMPT, 50, 50, SEND_TIMEOUT_MS},
	{LATENCY, LEVEL_ATTEMPT, 15, 40, PROBE_SETTLE_MS},
	{RATE_LIMIT, LEVEL_ATTEMPT, 20, 50},
	{FORBIDDEN, LEVEL_ATTEMPT, 15, 45, 2},
	{LARGE_RESPONSE, LEVEL_ATTEMPT, 5, 50},
	{LOSE_REQUEST, LEVEL_ATTEMPT, 20, 50},
	{LOSE_RESPONSE, LEVEL_ATTEMPT, 20, 50},
	{FAIL_BEFORE, LEVEL_ATTEMPT, 12, 45, 4},
	{FAIL_AFTER, LEVEL_ATTEMPT, 10, 45, 4},
	{FAIL_EARLY, LEVEL_ATTEMPT, 8, 45, 4},
	{OUTAGE, LEVEL_ATTEMPT, 8, 35, 100},
	{CRASH, LEVEL_ATTEMPT, 15, 25},
	{CLOCK_FORWARD, LEVEL_ATTEMPT, 25, 35, 2 * KEY_MS},
	{CLOCK_FORWARD, LEVEL_ATTEMPT, 3, 25},
	{CLOCK_BACK, LEVEL_ATTEMPT, 4, 25, 500},
	{SKIP, LEVEL_ATTEMPT, 70, 60},
	{FIRST_TRAP + TRAP_SLOW_COMMIT, LEVEL_ATTEMPT, 12, 30, 200},
	{FIRST_TRAP + TRAP_FAILED_COMMIT, LEVEL_ATTEMPT, 10, 30, 2},
	{FIRST_TRAP + TRAP_UNCERTAIN_COMMIT, LEVEL_ATTEMPT, 10, 30},
	{FIRST_TRAP + TRAP_LOCKED_COMMAND, LEVEL_ATTEMPT, 20, 45, 30},
	{FIRST_TRAP + TRAP_STALL_BEFORE_READ, LEVEL_ATTEMPT, 10, 30},
	{FIRST_TRAP + TRAP_STALL_AFTER_WRITE, LEVEL_ATTEMPT, 10, 30},
	{APPROVE, LEVEL_ATTEMPT, 70, 60},
	{DENY, LEVEL_ATTEMPT, 40, 45},
	{CANCEL, LEVEL_ATTEMPT, 12, 40},
	{RESOLVE, LEVEL_ATTEMPT, 45, 60, 2},
	{FREE_KEY, LEVEL_ATTEMPT, 15, 35},
	{EDIT, LEVEL_ATTEMPT, 35, 40, EDIT_CHOICES},
	{HESITATE, LEVEL_ATTEMPT, 30, 40, 60},
};

struct generator {
	uint64_t state;
	bool uses[COUNT_OF(frequencies)];
	struct line *next;
};

static struct line *add_line(struct generator *generator, enum level level)
{
	struct line *line = generator->next++;
	uint64_t *state = &generator->state;

	line->level = level;
	for (int i = 0; i < COUNT_OF(frequencies); i++) {
		const struct frequency *row = &frequencies[i];

		if (row->level == level && generator->uses[i] &&
		    random_below(state, 100) < row->lines)
			line->option[row->option] = row->max ? 1 + random_below(state, row->max)
							     : option_draw(row->option, state);
	}
	if (line->option[EDIT])
		line->option[EDIT] = 1 << (line->option[EDIT] - 1);
	return line;
}

static int draw_file(uint64_t *state, const struct contract_action *action)
{
	static const int files[] = {0,
				    0,
				    MEMO_MAY_DIFFER,
				    MEMO_MAY_DIFFER | HAS_SAME_USER,
				    MEMO_MAY_DIFFER | HAS_SAME_USER | IGNORES_WORKER,
				    LINE_IN_KEY | TENANT_IN_KEY,
				    VERSION_1};
	int file = files[random_below(state, COUNT_OF(files))];

	/* Version 1 has no `per`, and its search by item can take another account's write. */
	return file == VERSION_1 && (is_per_task(action) || action->route.has_probe)
		       ? MEMO_MAY_DIFFER
		       : file;
}

/* A write that only its version 1 task remembers would keep version 2 from loading. */
static void avoid_task_memory(struct script *script, const struct contract_action *action)
{
	bool may_lack_key = action->key == BY_CLIENT_KEY;

	for (const struct line *line = script->lines; line->level; line++)
		may_lack_key |= line->option[CLOCK_FORWARD] || line->option[FREE_KEY] ||
				line->option[BACKOFF] > KEY_MS / 2;
	for (struct line *line = script->lines; line->level && may_lack_key; line++)
		line->option[TASK] = 0;
}

void contract_generate(uint64_t seed, struct script *out)
{
	static const struct client_kind *const kinds[] = {&http_client,	  &http_client,
							  &http_client,	  &http_client,
							  &remote_client, &mcp_client};
	static const int client_counts[] = {1, 1, 1, 2, 2, 2, CLIENTS_MAX};
	struct generator generator = {.state = seed, .next = out->lines};
	uint64_t *state = &generator.state;
	const struct client_kind *kind = kinds[random_below(state, COUNT_OF(kinds))];
	const struct contract_action *action = contract_action_draw(state, kind->calls_tools);
	int clients = client_counts[random_below(state, COUNT_OF(client_counts))];
	int file = draw_file(state, action);

	memset(out, 0, sizeof(*out));
	for (int i = 0; i < COUNT_OF(frequencies); i++)
		generator.uses[i] = random_below(state, 100) < frequencies[i].scripts;
	for (int i = 0; i < clients; i++) {
		struct line *client = add_line(&generator, LEVEL_CLIENT);

		client->kind = kind;
		if (is_per_task(action) && !client->option[TASK] && random_below(state, 20))
			client->option[TASK] = 1;
		for (int steps = clients > 1 ? 1 : 1 + random_below(state, 2); steps; steps--) {
			add_line(&generator, LEVEL_STEP)->route = &action->route;
			for (int left = !i + random_below(state, ATTEMPTS_MAX + 1 - clients); left;
			     left--)
				add_line(&generator, LEVEL_ATTEMPT);
		}
	}
	out->lines->option[FILE_FLAGS] = file;
	if (file == VERSION_1)
		avoid_task_memory(out, action);
	if (file == VERSION_1 && !out->lines[2].option[EDIT])
		out->lines[2].option[EDIT] = VERSION_1;
}
