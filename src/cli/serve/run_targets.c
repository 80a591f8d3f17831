/*
 * Reads --host and --profile (see run_targets.h).
 *
 * A profile on the wrong host could resend a write that the host does not deduplicate. So it gets
 * a host that it does not know only if the command line leaves no other reading.
 */
#include "cli/serve/run_targets.h"

#include "config/profiles.h"
#include "proxy/protocol.h"

static bool is_profile_of(const struct run_target *target, struct str name)
{
	struct profile fitting;

	return profile_for_host(str_from(target->host.name), &fitting) &&
	       (!name.len || str_equal(fitting.name, name));
}

static void set_profile(struct run_target *target, struct str name)
{
	snprintf(target->profile, sizeof(target->profile), "%.*s", STR_ARG(name));
}

/* NULL after a message. A URL is taken for its host and port. */
static struct run_target *add(const struct command_call *call, struct str text,
			      struct run_shared *shared)
{
	struct host host;

	if (!host_read_origin(text, &host)) {
		command_misused(
			call->command,
			"`%.*s` is not a host; give a name or an IP address with an optional "
			"port, such as git.example.com:3000, without a path or wildcard",
			STR_ARG(text));
		return NULL;
	}
	for (size_t i = 0; i < shared->target_count; i++) {
		if (host_equal(&shared->targets[i].host, &host))
			return &shared->targets[i];
	}
	static_assert((int)COMMAND_VALUES_MAX <= (int)RUN_TARGETS_MAX, "each value adds one");
	shared->targets[shared->target_count] = (struct run_target){.host = host};
	return &shared->targets[shared->target_count++];
}

/* Whether the only --host may be meant for this profile, although the profile does not know it. */
static bool takes_only_host(const struct profile *profile, const struct run_shared *shared,
			    size_t host_count, size_t value_count)
{
	const struct run_target *only = &shared->targets[0];
	bool is_self_hosted = !profile_host(profile).len;

	return host_count == 1 && !only->profile[0] && !is_profile_of(only, STR("")) &&
	       (is_self_hosted || (value_count == 2 && !profile_resends(profile)));
}

static int apply_profile(const struct command_call *call, const struct profile *profile,
			 struct str host, struct run_shared *shared, size_t host_count,
			 size_t value_count)
{
	struct run_target *target;
	bool has_host = false;

	for (size_t i = 0; i < host_count && !host.len; i++) {
		if (is_profile_of(&shared->targets[i], profile->name) ||
		    takes_only_host(profile, shared, host_count, value_count)) {
			set_profile(&shared->targets[i], profile->name);
			has_host = true;
		}
	}
	if (!host.len)
		host = profile_host(profile);
	if (!host.len && has_host)
		return EXIT_DONE;
	if (!host.len)
		return command_misused(call->command,
				       "the profile %.*s needs a host; write --profile %.*s=HOST",
				       STR_ARG(profile->name), STR_ARG(profile->name));
	target = add(call, host, shared);
	if (target)
		set_profile(target, profile->name);
	return target ? EXIT_DONE : EXIT_USAGE;
}

/* A profile on one of its vendor's hosts covers the others. Each remains its own upstream. */
static void add_other_hosts(struct run_shared *shared, struct str name)
{
	struct str hosts, text;
	struct profile profile;
	struct host host;

	if (!profile_find(name, &profile))
		return;
	hosts = profile_hosts(&profile);
	while (str_split(&hosts, ',', &text) && shared->target_count < RUN_TARGETS_MAX) {
		if (!host_read(str_trim(text), &host) ||
		    run_target_find(shared->targets, shared->target_count, &host))
			continue;
		shared->targets[shared->target_count] = (struct run_target){.host = host};
		set_profile(&shared->targets[shared->target_count++], name);
	}
}

int run_targets_read(const struct command_call *call, size_t host_option, size_t profile_option,
		     struct run_shared *shared)
{
	size_t at = 0, host_count, value_count = 0;
	const char *value;

	for (size_t i = 0; i < call->value_count; i++)
		value_count += call->values[i].option == host_option ||
			       call->values[i].option == profile_option;
	while ((value = command_next_value(call, host_option, &at))) {
		if (!add(call, str_from(value), shared))
			return EXIT_USAGE;
	}
	host_count = shared->target_count;
	at = 0;
	while ((value = command_next_value(call, profile_option, &at))) {
		struct str text = str_from(value), name = str_of(value, str_find(text, '='));
		struct profile profile;
		char hint[512];

		if (!profile_find(name, &profile)) {
			profile_suggest(name, hint, sizeof(hint));
			return command_misused(call->command, "unknown profile `%.*s`; %s",
					       STR_ARG(name), hint);
		}
		if (apply_profile(call, &profile, str_from_index(text, name.len + 1), shared,
				  host_count, value_count) != EXIT_DONE)
			return EXIT_USAGE;
	}
	for (size_t i = 0, named = shared->target_count; i < named; i++) {
		struct str name = str_from(shared->targets[i].profile);

		if (name.len && is_profile_of(&shared->targets[i], name))
			add_other_hosts(shared, name);
	}
	return EXIT_DONE;
}

int run_targets_check(const struct command_call *call, size_t host_option, size_t profile_option)
{
	static struct run_shared unused; /* too large for the stack */

	unused.target_count = 0;
	return run_targets_read(call, host_option, profile_option, &unused);
}
