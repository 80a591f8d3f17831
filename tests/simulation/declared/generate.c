/* Generates scripts with declared rules. Each has one theme, so that its writes meet each other. */
#include "declared.h"

enum { THEME_ROUTES = 4, STEPS_MAX = 4, ATTEMPTS_MAX = 3, PAYMENT_MS = 10 };

static const struct theme {
	const char *routes[THEME_ROUTES];
	bool starts_with_payment, suits_run;
} themes[] = {
	{{"post", "send", "mail", "book"}},
	{{"send", "send", "send", "post"}, .suits_run = true},
	{{"post", "send", "charge", "charge"}},
	{{"pay", "order", "bill", "ship"}, .suits_run = true},
	{{"pay", "pay", "wire", "post"}, .suits_run = true},
	{{"refund", "refund", "rebate", "credit"}, .starts_with_payment = true},
	{{"refund", "refund", "refund", "rebate"}, .starts_with_payment = true},
	{{"deploy", "revert", "scale", "promote"}},
	{{"roll", "roll", "clear", "deploy"}},
	{{"configure", "migrate", "configure", "revert"}},
	{{"wire", "withdraw", "promote", "promote"}},
	{{"grant", "invite", "invite", "withdraw"}},
	{{"export", "export", "publish", "wire"}},
};

/* An option is used by `scripts` percent of the scripts, in `lines` percent of their lines. */
static const struct frequency {
	enum option option;
	enum level level;
	int scripts, lines;
	int max; /* of its value; 0: as in other histories */
} frequencies[] = {
	{SAME_ACCOUNT, LEVEL_CLIENT, 80, 80},
	{API_KEYS, LEVEL_CLIENT, 60, 100},
	{RECORD, LEVEL_CLIENT, 30, 100},
	{TOOLS, LEVEL_CLIENT, 30, 100},
	{SDK, LEVEL_CLIENT, 25, 70},
	{TASK, LEVEL_CLIENT, 50, 100},
	{ITEM, LEVEL_STEP, 50, 40, 2},
	{SHOP, LEVEL_STEP, 40, 50, SHOP_COUNT - 1},
	{SHARED_KEY, LEVEL_STEP, 35, 70},
	{KEYLESS, LEVEL_STEP, 20, 60},
	{PAUSE, LEVEL_STEP, 50, 40},
	{CHANGE, LEVEL_ATTEMPT, 50, 40, PART_REGION + 1},
	{REWORD, LEVEL_ATTEMPT, 40, 35},
	{NEW_KEY, LEVEL_ATTEMPT, 40, 35},
	{RETRY_OF, LEVEL_ATTEMPT, 20, 70},
	{NEW_TOKEN, LEVEL_ATTEMPT, 30, 25},
	{NEW_RUN, LEVEL_ATTEMPT, 70, 30},
	{WAIT, LEVEL_ATTEMPT, 40, 50},
	{TIMEOUT, LEVEL_ATTEMPT, 50, 50},
	{BACKOFF, LEVEL_ATTEMPT, 80, 50},
	{BACKOFF, LEVEL_ATTEMPT, 35, 30, 3000},
	{BACKOFF, LEVEL_ATTEMPT, 25, 20, 9000},
	{LATENCY, LEVEL_ATTEMPT, 80, 60},
	{RATE_LIMIT, LEVEL_ATTEMPT, 30, 35},
	{FORBIDDEN, LEVEL_ATTEMPT, 25, 25, 2},
	{LOSE_REQUEST, LEVEL_ATTEMPT, 25, 30},
	{LOSE_RESPONSE, LEVEL_ATTEMPT, 30, 35},
	{FAIL_BEFORE, LEVEL_ATTEMPT, 15, 25, 6},
	{FAIL_AFTER, LEVEL_ATTEMPT, 15, 25, 6},
	{FAIL_EARLY, LEVEL_ATTEMPT, 20, 30, 6},
	{OUTAGE, LEVEL_ATTEMPT, 20, 25, 4000},
	{BAD_SEARCH, LEVEL_ATTEMPT, 30, 60},
	{CRASH, LEVEL_ATTEMPT, 25, 15},
	{CLOCK_FORWARD, LEVEL_ATTEMPT, 15, 20},
	{CLOCK_BACK, LEVEL_ATTEMPT, 8, 15},
	{SKIP, LEVEL_ATTEMPT, 80, 60},
	{FIRST_TRAP + TRAP_SLOW_COMMIT, LEVEL_ATTEMPT, 20, 20},
	{FIRST_TRAP + TRAP_FAILED_COMMIT, LEVEL_ATTEMPT, 15, 20},
	{FIRST_TRAP + TRAP_UNCERTAIN_COMMIT, LEVEL_ATTEMPT, 15, 20},
	{FIRST_TRAP + TRAP_LOCKED_COMMAND, LEVEL_ATTEMPT, 20, 40},
	{FIRST_TRAP + TRAP_STALL_BEFORE_READ, LEVEL_ATTEMPT, 15, 20},
	{FIRST_TRAP + TRAP_STALL_AFTER_WRITE, LEVEL_ATTEMPT, 15, 20},
	{APPROVE, LEVEL_ATTEMPT, 95, 65, PERSON_COUNT},
	{APPROVE, LEVEL_ATTEMPT, 60, 50, 1},
	{APPROVE_TOO, LEVEL_ATTEMPT, 70, 50, PERSON_COUNT},
	{APPROVE_TOO, LEVEL_ATTEMPT, 50, 50, 2},
	{WRONG_FINGERPRINT, LEVEL_ATTEMPT, 20, 40},
	{DENY, LEVEL_ATTEMPT, 30, 25},
	{REVOKE, LEVEL_ATTEMPT, 25, 25, 2},
	{NEW_POLICY, LEVEL_ATTEMPT, 25, 25},
	{CANCEL, LEVEL_ATTEMPT, 25, 35},
	{RESOLVE, LEVEL_ATTEMPT, 50, 50, 2},
	{RELEASE, LEVEL_ATTEMPT, 30, 40},
	{FREE_KEY, LEVEL_ATTEMPT, 15, 30},
	{UNDO, LEVEL_ATTEMPT, 25, 40},
	{PEEK, LEVEL_ATTEMPT, 10, 40},
	{HESITATE, LEVEL_ATTEMPT, 50, 40, 400},
	{HESITATE, LEVEL_ATTEMPT, 25, 30, 2600},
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
	return line;
}

/* The amounts lie on both sides of the thresholds, and add up to a payment or to one more. */
static void add_step(struct generator *generator, const char *route)
{
	static const int amounts[] = {THRESHOLD, THRESHOLD, THRESHOLD + 1, THRESHOLD + 1, 25, 25,
				      49,	 100};
	struct line *step = add_line(generator, LEVEL_STEP);

	step->route = declared_route_named(str_from(route));
	step->option[AMOUNT] = amounts[random_below(&generator->state, COUNT_OF(amounts))];
	for (int i = random_below(&generator->state, ATTEMPTS_MAX); i >= 0; i--)
		add_line(generator, LEVEL_ATTEMPT);
}

static void add_payment(struct generator *generator)
{
	struct line *step = generator->next;

	add_step(generator, random_below(&generator->state, 2) ? "pay" : "charge");
	step->option[AMOUNT] = 2 * THRESHOLD;
	if (random_below(&generator->state, 5)) {
		memset(step + 1, 0, ATTEMPTS_MAX * sizeof(*step));
		generator->next = step + 1;
	}
}

void declared_generate(uint64_t seed, struct script *out)
{
	struct generator generator = {.state = seed, .next = out->lines};
	uint64_t *state = &generator.state;
	const struct theme *theme = &themes[random_below(state, COUNT_OF(themes))];
	bool is_run = theme->suits_run && !random_below(state, 3);
	int clients = 1 + random_below(state, CLIENTS_MAX);
	int usual = random_below(state, THEME_ROUTES);
	int other = random_below(state, THEME_ROUTES);

	memset(out, 0, sizeof(*out));
	for (int i = 0; i < COUNT_OF(frequencies); i++)
		generator.uses[i] = random_below(state, 100) < frequencies[i].scripts;
	for (int client = 0; client < clients; client++) {
		struct line *first;

		add_line(&generator, LEVEL_CLIENT)->kind = is_run ? &run_client : &http_client;
		if (theme->starts_with_payment && (!client || !random_below(state, 8)))
			add_payment(&generator);
		first = generator.next;
		for (int i = random_below(state, STEPS_MAX / clients) + theme->starts_with_payment;
		     i >= 0; i--)
			add_step(&generator, theme->routes[random_below(state, 3) ? usual : other]);
		first->option[PAUSE] += theme->starts_with_payment ? PAYMENT_MS : 0;
	}
}
