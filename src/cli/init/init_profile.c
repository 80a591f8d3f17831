/*
 * Offers a built-in profile for a host whose writes match its routes.
 *
 * Other APIs can have the same routes, so only the user applies it. A profile that resends with an
 * idempotency key is never offered, because a look-alike would execute that resend too.
 */
#include "base/shell_word.h"
#include "cli/init/init_choices.h"
#include "config/profiles.h"

/* The settings of an upstream with only this profile; or NULL. The caller frees them. */
static struct settings *load(const struct profile *profile, struct arena *mem)
{
	struct str text = arena_printf(
		mem,
		"version: 2\nupstreams: {default: {url: \"https://api.example\", profile: %.*s}}",
		STR_ARG(profile->name));
	struct settings *settings = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};

	(void)settings_parse(text, "init", NULL, &settings, &unused);
	return settings;
}

static const struct action *find_action(const struct settings *settings,
					const struct traced_request *request)
{
	for (size_t i = 0; request->kind != TRACED_TOOL && i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (str_equal(action->method, request->method) &&
		    str_equal(action->mutation, request->name) &&
		    route_matches(&action->route, request->path, NULL))
			return action;
	}
	return NULL;
}

static bool is_sent_to(const struct trace_event *event, struct str host)
{
	return event->kind == TRACE_SENT && !event->request.is_local &&
	       str_equal(event->request.host, host);
}

/* 0 if an option already says how to recover one of them, which the profile would override. */
static size_t count_matches(const struct init_choices *choices, const struct settings *settings,
			    struct str host)
{
	const struct trace *trace = choices->all.trace;
	size_t count = 0;

	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct traced_request *request = &trace->events[i].request;

		if (!is_sent_to(&trace->events[i], host) || !find_action(settings, request))
			continue;
		if (init_choices_has_recovery(choices, request))
			return 0;
		count++;
	}
	return count;
}

/* The profile that matches most of the host's writes; or NULL. The caller frees the result. */
static struct settings *find_best(const struct init_choices *choices, struct str host)
{
	struct settings *best = NULL;
	struct profile profile;
	size_t most = 0;

	for (size_t i = 0; profile_at(i, &profile); i++) {
		struct settings *settings =
			profile_resends(&profile) ? NULL : load(&profile, choices->mem);
		size_t count = settings ? count_matches(choices, settings, host) : 0;

		settings_free(count > most ? best : settings);
		best = count > most ? settings : best;
		most = count > most ? count : most;
	}
	return best;
}

/* Describes the request as a run with --profile would have. */
static void apply(const struct settings *settings, struct traced_request *request,
		  struct arena *mem)
{
	const struct action *action = find_action(settings, request);
	const struct route_list *reads = &settings->upstreams[0].reads;

	request->profile = arena_str(mem, settings->upstreams[0].profile);
	for (size_t i = 0; i < reads->count; i++) {
		if (str_equal(reads->routes[i].method, request->method) &&
		    route_matches(&reads->routes[i].route, request->path, NULL))
			request->marking = MARKED_READ;
	}
	if (!action)
		return;
	request->action = arena_str(mem, action->name);
	request->marking = action->is_natural ? MARKED_IDEMPOTENT : MARKED_NAMED;
	request->has_probe = action->probe.get.len > 0;
	if (request->kind == TRACED_HTTP)
		request->route = arena_printf(mem, "%.*s %.*s", STR_ARG(request->method),
					      STR_ARG(action->route.pattern));
}

static bool is_accepted(struct init_choices *choices, const char *name, struct str host)
{
	char line[INIT_LINE_SIZE];

	if (!choices->all.may_ask) {
		const char *value = arena_printf(choices->mem, "%s=%s", name, host.at).at;

		choices->offers = arena_join(
			choices->mem, choices->offers, "\n",
			arena_printf(choices->mem,
				     "if %s is %s, add --profile %s to recover lost responses",
				     host.at, name, SHELL_WORD(value ? value : "")));
		return false;
	}
	fprintf(stderr,
		"\nThe writes to %s match the built-in profile %s.\n"
		"  It can add a hidden marker to a write, to find it after a lost response.\n",
		host.at, name);
	return init_ask("Use that profile? [Y/n]", line) &&
	       str_starts_with_nocase(STR("yes"), str_trim(str_from(line)));
}

void init_profile_offer(struct init_choices *choices, struct trace *trace)
{
	struct str seen = STR(" ");

	for (size_t i = 0; i < trace_count(trace); i++) {
		struct str host = trace->events[i].request.host;
		struct settings *best;
		char word[INIT_LINE_SIZE];

		snprintf(word, sizeof(word), " %.*s ", STR_ARG(host));
		if (!is_sent_to(&trace->events[i], host) || trace->events[i].request.profile.len ||
		    str_contains(seen, str_from(word)))
			continue;
		seen = arena_printf(choices->mem, "%.*s%s", STR_ARG(seen), word);
		best = find_best(choices, host);
		if (best && is_accepted(choices, best->upstreams[0].profile.at, host)) {
			for (size_t j = i; j < trace_count(trace); j++) {
				if (is_sent_to(&trace->events[j], host))
					apply(best, &trace->events[j].request, choices->mem);
			}
		}
		settings_free(best);
	}
}
