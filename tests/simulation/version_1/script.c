/* Generates and checks the scripts of version 1's clients. */
#include "jobs/job.h"

enum { STEPS_MAX = 3, FAULTY_ATTEMPTS_MAX = 3 };

/* Each script uses only some options and two routes, so that those meet each other often. */
struct generator {
	uint64_t state;
	bool uses[OPTION_COUNT];
	const struct endpoint *routes[2];
	struct line *next;
};

static struct line *add_line(struct generator *generator, enum level level)
{
	struct line *line = generator->next++;

	line->level = level;
	for (int i = 0; i < OPTION_COUNT; i++) {
		if (option_rows[i].level == level && generator->uses[i] &&
		    random_below(&generator->state, 100) < option_rows[i].percent)
			line->option[i] = option_draw((enum option)i, &generator->state);
	}
	return line;
}

static void add_steps(struct generator *generator, int count)
{
	for (int i = 0; i < count; i++) {
		int attempts = random_below(&generator->state, FAULTY_ATTEMPTS_MAX + 1);
		const struct endpoint *route =
			generator->routes[!random_below(&generator->state, 4)];

		add_line(generator, LEVEL_STEP)->route = route;
		while (attempts--)
			add_line(generator, LEVEL_ATTEMPT);
	}
}

void version_1_generate(uint64_t seed, struct script *out)
{
	static const int client_counts[] = {1, 1, 1, 1, 1, 1, 1, 2, 2, CLIENTS_MAX};
	static const enum option always_used[] = {TIMEOUT, LATENCY, RESTART, LATE_RECEIPTS};
	struct generator generator = {.state = seed, .next = out->lines};
	uint64_t *state = &generator.state;
	const struct client_kind *kind = client_kinds[random_below(state, COUNT_OF(client_kinds))];
	int clients = client_counts[random_below(state, COUNT_OF(client_counts))];
	int rarity =
		random_below(state, 2) ? 2 : 6; /* some races show only if all else goes well */

	memset(out, 0, sizeof(*out));
	for (int i = 0; i < OPTION_COUNT; i++)
		generator.uses[i] =
			option_rows[i].percent &&
			(!option_rows[i].only_for || option_rows[i].only_for == kind) &&
			random_below(state, option_rows[i].level == LEVEL_ATTEMPT ? rarity : 2) ==
				0;
	for (int i = 0; i < COUNT_OF(always_used); i++)
		generator.uses[always_used[i]] = true;
	for (int i = 0; i < COUNT_OF(generator.routes); i++) {
		while (!generator.routes[i] || !client_can_use(kind, generator.routes[i]))
			generator.routes[i] = &routes[random_below(state, CLIENT_ROUTES)];
	}
	for (int i = 0; i < clients; i++) {
		add_line(&generator, LEVEL_CLIENT)->kind = kind;
		add_steps(&generator, 1 + random_below(state, clients > 1 ? 2 : STEPS_MAX));
	}
	out->lines->option[EXACT] = out->lines->option[TASK] && random_below(state, 3) == 0;
}

generate_fn *version_1_generator(const char *option)
{
	static const struct {
		const char *option;
		generate_fn *generate;
	} kinds[] = {{"--restarts", job_generate},
		     {"--workers", job_generate_worker},
		     {"--fleet", job_generate_fleet},
		     {"--named", named_generate}};

	for (int i = 0; i < COUNT_OF(kinds); i++) {
		if (strcmp(option, kinds[i].option) == 0)
			return kinds[i].generate;
	}
	return NULL;
}

void version_1_check_line(const char *path, const struct script *script, const struct line *line)
{
	const struct line *client = line;

	while (client->level != LEVEL_CLIENT)
		client--;
	if (client != script->lines && (line->option[JOB] || script->lines->option[JOB]))
		die("%s: a job must be the only client", path);
	if (!client->kind || (line->level == LEVEL_STEP &&
			      !(line->route && route_named(str_from(line->route->name)) &&
				client_can_use(client->kind, line->route))))
		die("%s: a client needs a kind, and a step a route of that kind", path);
	if (script->lines->option[ONLY] && (!client->kind->is_intercepted || line->option[JOB]))
		die("%s: 'only' needs clients of kind run or remote, and no job", path);
}

bool version_1_supports(const struct script *script)
{
	return !world.is_job || job_is_supported(script);
}
