/*
 * Generates scripts with business rules. An odd seed draws its steps from one theme, so that its
 * writes meet each other. An even seed adds random options to an outline (see outlines.c).
 */
#include "business.h"

#include <sys/param.h>

enum { THEME_ROUTES = 4, STEPS_MAX = 4, ATTEMPTS_MAX = 3, PAYMENT_MS = 10 };

enum { FOCUS_MAX = 6, FOCUS_PERCENT = 55, CALM_DIVISOR = 4 };

/* A script in focus makes much use of its theme's options, and little of other faults. */
static const struct theme {
	const char *routes[THEME_ROUTES];
	enum option focus[FOCUS_MAX];
	bool starts_with_payment, suits_run, is_slow, has_strangers;
} themes[] = {
	/* claims and recovery */
	{{"post", "send", "mail", "book"}, {CHANGE, SHARED_KEY, TIMEOUT}},
	{{"post", "send", "mail", "book"}, {LOSE_REQUEST, LOSE_RESPONSE, RESOLVE, COMMAND_AGAIN}},
	{{"send", "mail", "book", "charge"}, {FIRST_TRAP + TRAP_FAILED_COMMIT, CRASH, WAIT}},
	{{"send", "mail", "book", "pay"}, {RATE_LIMIT, CANCEL, NEW_KEY, RETRY_OF, CHANGE}},
	/* expiry */
	{{"charge", "charge", "bill", "book"},
	 {LOSE_RESPONSE, FAIL_AFTER, OUTAGE},
	 .is_slow = true},
	{{"send", "send", "send", "post"},
	 {NEW_TOKEN, NEW_RUN, TASK},
	 .suits_run = true,
	 .is_slow = true},
	{{"pay", "send", "book", "ship"}, {REVISIT, NEW_KEY}, .is_slow = true},
	{{"send", "mail", "post", "ship"}, {LOSE_RESPONSE, CHANGE, RESOLVE}, .is_slow = true},
	/* business keys */
	{{"pay", "order", "bill", "ship"}, {REWORD, SHOP, LOSE_RESPONSE}, .suits_run = true},
	{{"pay", "pay", "wire", "post"}, {REWORD, NEW_TOKEN, RATE_LIMIT, UNDO}, .suits_run = true},
	{{"ship", "ship", "pay", "send"}, {SHARED_KEY, PEEK, TOOLS}, .has_strangers = true},
	/* budgets */
	{{"refund", "refund", "rebate", "credit"},
	 {NEW_KEY, CANCEL, RATE_LIMIT},
	 .starts_with_payment = true},
	{{"refund", "refund", "repay", "rebate"},
	 {FORBIDDEN, LOSE_RESPONSE, RESOLVE},
	 .starts_with_payment = true},
	/* locks */
	{{"deploy", "revert", "scale", "promote"}, {NEW_KEY, RATE_LIMIT, CANCEL, TIMEOUT}},
	{{"revert", "revert", "revert", "deploy"},
	 {NEW_KEY, LOSE_RESPONSE, RELEASE, RESOLVE, HESITATE}},
	{{"roll", "roll", "clear", "deploy"}, {NEW_KEY, FAIL_BEFORE, BAD_SEARCH}},
	{{"configure", "migrate", "migrate", "migrate"}, {ITEM, FAIL_BEFORE, RESOLVE, TIMEOUT}},
	/* approvals */
	{{"wire", "withdraw", "promote", "sign"}, {CHANGE, WRONG_FINGERPRINT, DENY, HESITATE}},
	{{"promote", "promote", "promote", "withdraw"}, {NEW_POLICY, REVOKE, RATE_LIMIT}},
	{{"grant", "invite", "enlist", "withdraw"}, {NEW_KEY, DENY, REWORD}},
	{{"export", "export", "publish", "wire"}, {NEW_POLICY, RATE_LIMIT}},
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
	{FORMAT, LEVEL_CLIENT, 35, 100, FORMAT_MULTIPART},
	{LONG_KEYS, LEVEL_CLIENT, 25, 100},
	{INDEX_RUN, LEVEL_CLIENT, 4, 100, 6},
	{SDK, LEVEL_CLIENT, 25, 70},
	{TASK, LEVEL_CLIENT, 50, 100},
	{ITEM, LEVEL_STEP, 50, 40, 2},
	{SHOP, LEVEL_STEP, 30, 50, 1},
	{SHOP, LEVEL_STEP, 15, 50, SHOP_COUNT - 1},
	{NEGATIVE, LEVEL_STEP, 10, 30},
	{QUERY, LEVEL_STEP, 20, 100},
	{SHARED_KEY, LEVEL_STEP, 35, 70},
	{KEYLESS, LEVEL_STEP, 20, 60},
	{PAUSE, LEVEL_STEP, 50, 40},
	{CHANGE, LEVEL_ATTEMPT, 50, 40, PART_METHOD + 1},
	{REWORD, LEVEL_ATTEMPT, 40, 35},
	{NEW_KEY, LEVEL_ATTEMPT, 40, 35},
	{RETRY_OF, LEVEL_ATTEMPT, 20, 70},
	{NEW_TOKEN, LEVEL_ATTEMPT, 30, 25},
	{NEW_RUN, LEVEL_ATTEMPT, 70, 30},
	{REVISIT, LEVEL_ATTEMPT, 20, 25, 2},
	{WAIT, LEVEL_ATTEMPT, 40, 50},
	{TIMEOUT, LEVEL_ATTEMPT, 50, 50},
	{BACKOFF, LEVEL_ATTEMPT, 80, 50},
	{BACKOFF, LEVEL_ATTEMPT, 35, 30, 3000},
	{BACKOFF, LEVEL_ATTEMPT, 25, 20, 9000},
	{LATENCY, LEVEL_ATTEMPT, 80, 60},
	{RATE_LIMIT, LEVEL_ATTEMPT, 30, 35, REFUSAL_CHOICES},
	{FORBIDDEN, LEVEL_ATTEMPT, 25, 25, REFUSAL_CHOICES},
	{LARGE_RESPONSE, LEVEL_ATTEMPT, 10, 40},
	{LOSE_REQUEST, LEVEL_ATTEMPT, 25, 30},
	{LOSE_RESPONSE, LEVEL_ATTEMPT, 30, 35, 2},
	{FAIL_BEFORE, LEVEL_ATTEMPT, 15, 25, ERROR_CHOICES},
	{FAIL_AFTER, LEVEL_ATTEMPT, 15, 25, ERROR_CHOICES},
	{FAIL_EARLY, LEVEL_ATTEMPT, 20, 30, ERROR_CHOICES},
	{OUTAGE, LEVEL_ATTEMPT, 20, 25, 4000},
	{BAD_SEARCH, LEVEL_ATTEMPT, 30, 60},
	{CRASH, LEVEL_ATTEMPT, 25, 15},
	{CLOCK_FORWARD, LEVEL_ATTEMPT, 15, 20},
	{CLOCK_BACK, LEVEL_ATTEMPT, 8, 15},
	{SKIP, LEVEL_ATTEMPT, 80, 60},
	{FIRST_TRAP + TRAP_SLOW_COMMIT, LEVEL_ATTEMPT, 20, 20},
	{FIRST_TRAP + TRAP_FAILED_COMMIT, LEVEL_ATTEMPT, 15, 20, 2},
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
	{NEW_POLICY, LEVEL_ATTEMPT, 25, 25, ONLY_OPERATORS},
	{CANCEL, LEVEL_ATTEMPT, 25, 35},
	{RESOLVE, LEVEL_ATTEMPT, 50, 50, 2},
	{RELEASE, LEVEL_ATTEMPT, 30, 40},
	{FREE_KEY, LEVEL_ATTEMPT, 15, 30},
	{UNDO, LEVEL_ATTEMPT, 25, 40},
	{PEEK, LEVEL_ATTEMPT, 10, 40},
	{COMMAND_AGAIN, LEVEL_ATTEMPT, 15, 40, 800},
	{HESITATE, LEVEL_ATTEMPT, 50, 40, 400},
	{HESITATE, LEVEL_ATTEMPT, 25, 30, 2600},
};

struct generator {
	uint64_t state;
	int percent[COUNT_OF(frequencies)]; /* of the lines */
	struct line *next;
};

/* Keeps the options that the line already has. */
static void add_options(struct generator *generator, struct line *line)
{
	const struct line given = *line;
	uint64_t *state = &generator->state;

	for (int i = 0; i < COUNT_OF(frequencies); i++) {
		const struct frequency *row = &frequencies[i];

		if (row->level == line->level && !given.option[row->option] &&
		    random_below(state, 100) < generator->percent[i])
			line->option[row->option] = row->max ? 1 + random_below(state, row->max)
							     : option_draw(row->option, state);
	}
}

static struct line *add_line(struct generator *generator, enum level level)
{
	generator->next->level = level;
	add_options(generator, generator->next);
	return generator->next++;
}

/* The amounts lie on both sides of the thresholds, and add up to a payment or to one more. */
static void add_step(struct generator *generator, const char *route)
{
	static const int amounts[] = {THRESHOLD, THRESHOLD, THRESHOLD + 1, THRESHOLD + 1, 25, 25,
				      49,	 100};
	struct line *step = add_line(generator, LEVEL_STEP);

	step->route = business_route_named(str_from(route));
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

static int draw_percent(const struct frequency *row, const struct theme *focus, uint64_t *state)
{
	bool is_common = row->scripts >= 60 || row->level == LEVEL_CLIENT;

	for (int i = 0; focus && i < FOCUS_MAX && focus->focus[i]; i++) {
		if (focus->focus[i] == row->option)
			return MAX(row->lines, FOCUS_PERCENT);
	}
	if (focus && focus->is_slow && row->option == BACKOFF)
		return 2 * row->lines;
	if (focus && focus->has_strangers && row->option == SAME_ACCOUNT)
		return 0;
	return random_below(state, focus && !is_common ? 100 * CALM_DIVISOR : 100) < row->scripts
		       ? row->lines
		       : 0;
}

static void follow_theme(uint64_t seed, struct script *out)
{
	struct generator generator = {.state = seed, .next = out->lines};
	uint64_t *state = &generator.state;
	const struct theme *theme = &themes[random_below(state, COUNT_OF(themes))];
	const struct theme *focus = random_below(state, 2) ? theme : NULL;
	bool is_run = theme->suits_run && random_below(state, 2);
	int clients = 1 + random_below(state, CLIENTS_MAX);
	int usual = random_below(state, THEME_ROUTES);
	int other = random_below(state, THEME_ROUTES);

	memset(out, 0, sizeof(*out));
	for (int i = 0; i < COUNT_OF(frequencies); i++)
		generator.percent[i] = draw_percent(&frequencies[i], focus, state);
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

static void follow_outline(uint64_t seed, struct script *out)
{
	struct generator generator = {.state = seed};
	int calm = 100 << (1 + random_below(&generator.state, 4));

	outline_draw(&generator.state, out);
	for (int i = 0; i < COUNT_OF(frequencies); i++) {
		const struct frequency *row = &frequencies[i];
		bool is_habit = row->level == LEVEL_CLIENT && row->option != SAME_ACCOUNT;

		if (random_below(&generator.state, is_habit ? 100 : calm) < row->scripts)
			generator.percent[i] = row->lines;
	}
	for (struct line *line = out->lines; line->level; line++)
		add_options(&generator, line);
}

void business_generate(uint64_t seed, struct script *out)
{
	(seed % 2 ? follow_theme : follow_outline)(seed, out);
}
