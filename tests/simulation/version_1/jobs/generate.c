/* Generates the script of a job: it draws scripts until one is supported. */
#include "job.h"

enum { ROWS_MAX = 6, FAULTS_USED = 3 };
enum { MANY_REFUSALS = 70 }; /* more entries than two claims read of a task's list */

static const char *const api_routes[] = {"comments", "charges", "charges", "messages", "issues",
					 "payments", "orders",	"payouts", "invoices", "state"};
/* Each differs from "refunds" in one part. The first does so by its idempotency key. */
static const char *const similar_routes[] = {"refunds",	      "other_path", "other_query",
					     "other_method",  "other_host", "other_tenant",
					     "other_currency"};
static const enum option habits[] = {KEEP_ALIVE, LATE_RECEIPTS, MODERN,		SESSIONS,
				     STREAMS,	 TWO_COPIES,	SKIPS_EXISTING, CARRIES_ON,
				     RETRIES,	 RANDOM_KEYS,	SAME_TOKEN,	LATE_RESTARTS};
static const enum option faults[] = {RATE_LIMIT,
				     RATE_LIMIT,
				     CRASH,
				     CRASH,
				     UNREACHABLE,
				     LOSE_REQUEST,
				     LOSE_RESPONSE,
				     FAIL_BEFORE,
				     FAIL_AFTER,
				     SLOW_UPLOAD,
				     FIRST_TRAP + TRAP_SLOW_COMMIT,
				     FIRST_TRAP + TRAP_FAILED_COMMIT,
				     FIRST_TRAP + TRAP_UNCERTAIN_COMMIT,
				     FIRST_TRAP + TRAP_LOCKED_COMMAND,
				     FIRST_TRAP + TRAP_STALL_BEFORE_READ,
				     FIRST_TRAP + TRAP_STALL_AFTER_WRITE};

/* What a job has besides rows that all differ. */
enum theme {
	PLAIN,
	IDENTICAL_ROWS,
	SEVERAL_USERS,
	RECREATION,
	PERMIT,
	REDELIVERY,
	SIMILAR_ROW,
	NO_OPERATOR,
	SINGLE_ROW,
	MISLEADING_RESPONSE,
	MISLEADING_DELETE,
	THEME_COUNT
};

#define SMALL_JOB "client run job task exact same_token=0|1 late_restarts=0|1 "

static const char *const outlines[THEME_COUNT] = {
	[MISLEADING_RESPONSE] =
		(SMALL_JOB "extras=0|1|2|3|4|5; "
			   "step comments|charges|messages|issues|tokens|sessions|other_method"),
	[MISLEADING_DELETE] = (SMALL_JOB "unattended; step refunds|refunds|comments|payouts; "
					 "step * delete in_vain=2|3|4|5|6|7|8"),
};

struct job_generator {
	uint64_t state;
	enum theme theme;
	const char *similar; /* a route */
	enum option faults[FAULTS_USED];
	struct line *next;
};

static bool one_in(struct job_generator *generator, int count)
{
	return random_below(&generator->state, count) == 0;
}

static void draw(struct job_generator *generator, struct line *line, enum option option, int rarity)
{
	if (one_in(generator, rarity))
		line->option[option] = option_draw(option, &generator->state);
}

static struct line *add_step(struct job_generator *generator, const struct line *row)
{
	struct line *step = generator->next++;

	*step = *row;
	draw(generator, step, PAUSE, 4);
	draw(generator, step, RESTART, 3);
	for (int i = random_below(&generator->state, 3); i > 0; i--) {
		struct line *attempt = generator->next++;

		*attempt = (struct line){LEVEL_ATTEMPT, .option[HTTP_ERROR] = !row->route->method};
		draw(generator, attempt, LATENCY, 2);
		draw(generator, attempt,
		     generator->faults[random_below(&generator->state, FAULTS_USED)], 2);
		if (generator->theme == NO_OPERATOR && row->route->method &&
		    row->route->kind >= GUARDED && one_in(generator, 6))
			attempt->option[FAIL_AFTER] = attempt->option[RPC_ERROR] = 1;
	}
	return step;
}

/* The added row comes first, where it would get the other's result if the two were confused. */
static void add_similar_rows(struct job_generator *generator, struct line *job, struct line row)
{
	row.route =
		route_named(str_from(job->kind->calls_tools ? "create_page" : generator->similar));
	add_step(generator, &row)->option[ADDED] = 1;
	job->option[OTHER_HEADER] = row.route == route_named(STR("refunds"));
	job->option[UNATTENDED] =
		job->option[OTHER_HEADER] || row.route == route_named(STR("other_currency"));
	row.route = route_named(job->kind->calls_tools ? STR("create_issue") : STR("refunds"));
	add_step(generator, &row);
}

static void add_special_row(struct job_generator *generator, const struct line *row)
{
	enum theme theme = generator->theme;

	add_step(generator, row)->option[REDO] = theme == PERMIT;
	if (theme == RECREATION || (theme == NO_OPERATOR && one_in(generator, 3))) {
		struct line *step = add_step(generator, row);

		step->option[DELETE] = 1;
		step->option[IN_VAIN] = theme == NO_OPERATOR;
		step->option[KEY] = 0;
	}
	if (theme == IDENTICAL_ROWS)
		add_step(generator, row);
	if ((theme == IDENTICAL_ROWS || theme == RECREATION) && one_in(generator, 2))
		add_step(generator, row);
	for (int user = 1; theme == SEVERAL_USERS && user < USERS_MAX; user++)
		add_step(generator, row)->option[USER] = user;
}

static void add_job(struct job_generator *generator)
{
	static const struct client_kind *const kinds[] = {&run_client, &run_client, &run_client,
							  &remote_client, &mcp_client};
	uint64_t *state = &generator->state;
	struct line *job = generator->next++, row = {LEVEL_STEP};
	int rows = 1 + random_below(state, ROWS_MAX), special = random_below(state, rows);

	*job = (struct line){LEVEL_CLIENT, kinds[random_below(state, COUNT_OF(kinds))],
			     .option[JOB] = 1};
	job->option[generator->theme == REDELIVERY || one_in(generator, 8) ? QUEUE : TASK] = 1;
	job->option[EXACT] = job->option[TASK] && !one_in(generator, 4);
	job->option[THREADS] = one_in(generator, 2) ? rows : 0;
	for (int i = 0; i < COUNT_OF(habits); i++)
		draw(generator, job, habits[i], 3);
	for (int i = 0; i < FAULTS_USED; i++)
		generator->faults[i] = faults[random_below(state, COUNT_OF(faults))];
	draw(generator, job, FRESH_RUNNERS, 6);
	draw(generator, job, DAYS_LATER, 4);
	draw(generator, job, AFTER_OTHER_TASK + (unsigned)random_below(state, 4), 5);
	if (generator->theme == NO_OPERATOR) {
		job->option[UNATTENDED] = 1;
		draw(generator, job, REWORDS, 2);
		job->option[EXACT] &= !job->option[REWORDS];
	}
	row.option[KEY] = job->option[RANDOM_KEYS] || one_in(generator, 8);
	for (; row.option[ITEM] < rows; row.option[ITEM]++) {
		if (job->kind->calls_tools)
			row.route = route_named(STR("create_issue"));
		else if (job->option[FRESH_RUNNERS])
			row.route = route_named(STR("notes"));
		else if (!row.route || one_in(generator, 4))
			row.route = route_named(
				str_from(api_routes[random_below(state, COUNT_OF(api_routes))]));
		if (row.option[ITEM] == special && generator->theme == SIMILAR_ROW)
			add_similar_rows(generator, job, row);
		else if (row.option[ITEM] == special)
			add_special_row(generator, &row);
		else
			add_step(generator, &row);
	}
}

/* One write with a past that random faults would rarely give it. */
static void add_single_row(struct job_generator *generator)
{
	static const enum option doubts[] = {LOSE_REQUEST, LOSE_RESPONSE, FAIL_BEFORE,
					     FAIL_AFTER,   UNREACHABLE,	  RATE_LIMIT};
	uint64_t *state = &generator->state;
	struct line *job = generator->next, *step = job + 1;
	struct line attempt = {LEVEL_ATTEMPT};

	*job = (struct line){LEVEL_CLIENT, &run_client,
			     .option = {[JOB] = 1, [TASK] = 1, [UNATTENDED] = 1}};
	*step = (struct line){LEVEL_STEP,
			      .route = route_named(str_from(
				      api_routes[random_below(state, COUNT_OF(api_routes))]))};
	draw(generator, job, SAME_TOKEN, 2);
	draw(generator, job, LATE_RESTARTS, 2);
	attempt.option[doubts[random_below(state, COUNT_OF(doubts))]] = 1;
	if (one_in(generator, 30)) {
		step->option[REFUSALS] = MANY_REFUSALS;
		job->option[DECLINED] = job->option[EXACT] = 1;
	} else if (one_in(generator, 4)) {
		job->kind = one_in(generator, 3) ? &remote_client : &mcp_client;
		job->option[UNATTENDED] = 0;
		job->option[AFTER_OTHER_TASK + random_below(state, 4)] = 1;
		draw(generator, job, EXACT, 2);
		step->route = route_named(STR("create_issue"));
	} else if (one_in(generator, 3)) {
		job->option[REWORDS] = 1;
		job->option[ONE_PERMIT] = 1 + random_below(state, 2);
	} else if (one_in(generator, 2)) {
		job->option[REWORDS] = 1;
		step[1] = attempt;
	} else {
		job->option[EXACT] = 1;
		step[1] = *step;
		step[1].option[DELETE] = 1;
		step[2] = attempt;
	}
}

void job_generate(uint64_t seed, struct script *out)
{
	struct job_generator generator = {.state = seed, .theme = (enum theme)(seed % THEME_COUNT)};

	generator.similar = similar_routes[seed / THEME_COUNT % COUNT_OF(similar_routes)];
	do {
		memset(out, 0, sizeof(*out));
		generator.next = out->lines;
		if (outlines[generator.theme])
			script_from_outline(outlines[generator.theme], &generator.state, out);
		else if (generator.theme == SINGLE_ROW)
			add_single_row(&generator);
		else
			add_job(&generator);
	} while (!job_is_supported(out));
	if (generator.theme == SEVERAL_USERS && out->lines->option[TASK] && one_in(&generator, 2)) {
		out->lines->option[NAMED_USERS] = 1;
		out->lines->option[SAME_TOKEN] = one_in(&generator, 2);
	}
}

static bool is_named_in_worker(const struct endpoint *route)
{
	return !route->method || (route->kind == GUARDED && route->is_named) ||
	       route == route_named(STR("entries")) || route == route_named(STR("bills"));
}

/* The same jobs, with named writes only. Half of those that use HTTP go to the listener. */
void job_generate_worker(uint64_t seed, struct script *out)
{
	struct line *job = out->lines;

	do {
		job_generate((uint64_t)random_below(&seed, INT32_MAX), out);
		job->option[WORKER] = 1;
		if (job->kind == &run_client && random_below(&seed, 2)) {
			job->kind = &http_client;
			job->option[SAME_TOKEN] |= random_below(&seed, 3) > 0;
			job->option[UNATTENDED] |= !job->option[SAME_TOKEN];
		}
		for (struct line *line = job; line->level; line++) {
			job->option[UNATTENDED] |= job->kind == &http_client && line->option[USER];
			if (line->route && !is_named_in_worker(line->route))
				line->route =
					route_named(line->route->kind >= GUARDED ? STR("bills")
										 : STR("entries"));
		}
	} while (!job_is_supported(out));
}

/* The workers that use a proxy. Some of their responses get no further than the balancer. */
void job_generate_fleet(uint64_t seed, struct script *out)
{
	struct job_generator generator = {.state = seed};

	do {
		job_generate_worker((uint64_t)random_below(&generator.state, INT32_MAX), out);
		draw(&generator, out->lines, FLEET, 1);
		draw(&generator, out->lines, NAMED_USERS, 3);
		for (struct line *line = out->lines; line->level; line++) {
			if (line->level == LEVEL_ATTEMPT)
				draw(&generator, line, DISCARD, 4);
		}
	} while (!job_is_supported(out));
}

/* On the listener each token is an account, and only the first can finish the job. */
static bool is_supported_worker(const struct line *job)
{
	const int *has = job->option;
	bool needs_one_token = job->kind == &http_client && !has[UNATTENDED];

	for (const struct line *line = job; line->level; line++) {
		if (line->route == route_named(STR("bills")) &&
		    (line->option[REDO] || line->option[DELETE] || line->option[USER]))
			return false;
		if (line->route && (!is_named_in_worker(line->route) || line->option[IN_VAIN] ||
				    (line->option[ADDED] && line->route->method) ||
				    (line->option[USER] && needs_one_token)))
			return false;
	}
	if (job->kind == &http_client && has[AFTER_OTHER_ACCOUNT])
		return false;
	return has[TASK] && has[EXACT] && !has[FRESH_RUNNERS] && job->kind != &mcp_client &&
	       (has[SAME_TOKEN] || !needs_one_token);
}

static bool are_identical(const struct line *a, const struct line *b)
{
	return a->route == b->route && a->option[ITEM] == b->option[ITEM] &&
	       a->option[USER] == b->option[USER];
}

static bool is_supported_step(const struct line *job, const struct line *previous,
			      const struct line *step)
{
	const int *has = job->option;
	enum route_kind kind = step->route->kind;
	bool repeats = false;

	for (const struct line *other = job + 1; other < step; other = line_skip(other)) {
		repeats |= are_identical(other, step);
		if (!other->option[DELETE] && !step->option[DELETE] &&
		    other->option[KEY] != step->option[KEY])
			return false;
	}
	/* Under --exact or --once, fixed UUIDs look random until two runs have sent one. */
	if (repeats && step->option[KEY] && !has[RANDOM_KEYS] && (has[CARRIES_ON] || kind == ONCE))
		return false;
	/* The gateway replays a key that the client keeps, whatever else it knows. */
	if (step->option[KEY] &&
	    (kind == IDEMPOTENT || has[QUEUE] || (step->option[REDO] && !has[RANDOM_KEYS])))
		return false;
	if (step->option[USER] &&
	    (job->kind == &mcp_client || !(has[SAME_TOKEN] || has[NAMED_USERS]) ||
	     (has[QUEUE] ? kind != ONCE : !has[EXACT])))
		return false;
	if (has[FRESH_RUNNERS] &&
	    (!step->route->has_marker || step->option[REDO] || has[TWO_COPIES] || has[QUEUE]))
		return false;
	if (step->option[REDO] && (kind == IDEMPOTENT || has[SKIPS_EXISTING] || has[QUEUE]))
		return false;
	if (step->option[IN_VAIN])
		return are_identical(previous, step) && has[UNATTENDED] && step->route->method &&
		       (kind >= GUARDED || step->option[IN_VAIN] > 1);
	if (step->option[DELETE])
		return are_identical(previous, step) && has[EXACT] && step->route->method &&
		       (kind == REPEATABLE || kind == GUARDED) && !has[TWO_COPIES] &&
		       !has[SKIPS_EXISTING] && (!previous->option[KEY] || has[RANDOM_KEYS]);
	/* A guarded repeat is held, and a list does not show which identical row is missing. */
	return !repeats || (kind != GUARDED && !has[SKIPS_EXISTING] && (has[TASK] || kind == ONCE));
}

static bool is_supported_route(const int *has, const struct line *step)
{
	const struct endpoint *route = step->route;

	if (!has[WORKER] && route == route_named(STR("bills")))
		return false;
	/* With a credential in its response, this one is a sign-in. */
	if (has[EXTRAS] && route == route_named(STR("sessions")))
		return false;
	/* Only a creation holds other wordings. */
	if (has[REWORDS] && ((route->kind == REPEATABLE && route->status) || route->kind == ONCE))
		return false;
	/* --once holds for an upstream credential, across tasks. */
	if (route->kind == ONCE && (has[AFTER_OTHER_TASK] || has[AFTER_OTHER_ACCOUNT]) &&
	    has[SAME_TOKEN])
		return false;
	if (has[OTHER_HEADER] && (!step->option[KEY] || has[RANDOM_KEYS]))
		return false;
	/* A write with an unrecognised header is held while it may be a changed retry. */
	if ((route == route_named(STR("other_currency")) || has[OTHER_HEADER]) && !has[UNATTENDED])
		return false;
	return (has[EXACT] || !step->option[ADDED]) && !(route->host && has[KEEP_ALIVE]);
}

/* A gateway trusts a step of its clock once it restarts, which ends every repeat window. */
static bool may_end_window(const struct line *job)
{
	for (const struct line *line = job; line->level; line++) {
		if (line->option[CRASH])
			return job->option[LATE_RESTARTS];
	}
	return false;
}

static bool is_supported_attempt(const struct line *job, const struct line *step,
				 const struct line *attempt)
{
	const int *fault = attempt->option;
	bool fails = fault[FAIL_BEFORE] || fault[FAIL_AFTER];

	/* In the same run, a keyless retry of a delivered write looks like an intended repeat. */
	if (fault[DISCARD] && job->option[RETRIES] && !step->option[KEY] &&
	    (step->route->kind == REPEATABLE || step->option[REDO] || may_end_window(job)))
		return false;
	/* A write is sent if its scan fails. */
	if (job->option[FRESH_RUNNERS] && fault[UNREACHABLE])
		return false;
	/* After a tool's own error, the call must be confirmed. */
	if (job->kind == &mcp_client ? fails || fault[RATE_LIMIT]
				     : job->kind == &remote_client && fails && !fault[HTTP_ERROR])
		return false;
	/* Without --exact, a row may only be left behind if the gateway saw it fail. */
	for (int i = 0; job->option[TASK] && !job->option[EXACT] && job->option[CARRIES_ON] &&
			i < OPTION_COUNT;
	     i++) {
		if (fault[i] && i != RATE_LIMIT && i != HTTP_ERROR)
			return false;
	}
	return true;
}

bool job_is_supported(const struct script *script)
{
	const struct line *job = script->lines, *previous = job;
	const int *has = job->option;

	if (!has[JOB] || (has[QUEUE] ? !has[SAME_TOKEN] : !has[TASK]))
		return false;
	if (has[FLEET] && (!has[WORKER] || !job->kind->is_intercepted))
		return false;
	if (has[WORKER] ? !is_supported_worker(job) : job->kind == &http_client)
		return false;
	if ((has[QUEUE] || has[FRESH_RUNNERS]) &&
	    (has[UNATTENDED] || has[DAYS_LATER] || job_follows_other(has)))
		return false;
	/* The earlier task must finish. */
	if (has[UNATTENDED] && job_follows_other(has))
		return false;
	if (has[AFTER_OTHER_SERVER] && (job->kind != &mcp_client || !has[EXACT]))
		return false;
	/* No route holds the retry of a failed write, even after a parallel run has reworded it. */
	if (has[REWORDS] && (has[EXACT] || has[TWO_COPIES] || !has[UNATTENDED]))
		return false;
	/* Without --exact, every run must send the same writes in the same order. */
	if (!has[EXACT] && !has[UNATTENDED] &&
	    (has[THREADS] || has[TWO_COPIES] || has[SKIPS_EXISTING] || has[RANDOM_KEYS]))
		return false;
	for (const struct line *line = job + 1; line->level; line++) {
		if (line->level == LEVEL_STEP ? !is_supported_step(job, previous, line) ||
							!is_supported_route(has, line)
					      : !is_supported_attempt(job, previous, line))
			return false;
		if (line->level == LEVEL_STEP)
			previous = line;
	}
	return true;
}
