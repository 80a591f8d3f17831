/*
 * API profiles: configuration files that describe one API and that an upstream can name.
 *
 * A profile is written in the ordinary language, as if its API were the upstream `default`. The
 * built-in ones are the files in profiles/, embedded at build time. Any thread.
 */
#ifndef CONFIG_PROFILES_H
#define CONFIG_PROFILES_H

#include "config/settings.h"

struct node;
struct surroundings;

/* A built-in profile. Its strings are constants, and only `text` ends in a NUL. */
struct profile {
	struct str name;
	struct str description;
	struct str text;
};

/* The built-in profiles in alphabetical order; false past the last one. */
bool profile_at(size_t index, struct profile *out_profile);

bool profile_find(struct str name, struct profile *out_profile);

/* The built-in profile that describes the API at this host name, which has no port. */
bool profile_for_host(struct str host, struct profile *out_profile);

/* Its hosts, separated by commas. One that starts with `*` is a pattern. */
struct str profile_hosts(const struct profile *profile);

/*
 * Whether a built-in profile had this action, route or host in release 0.3.0. Anything else could
 * collide with an existing configuration, or extend what `undeclared: deny` allows.
 */
bool profile_baseline_has(struct str profile, struct str entry);

/* The released digest that a changed action keeps, by "NAME" or "NAME DIGEST"; or empty. */
struct str profile_baseline_digest(struct str profile, struct str action);

/*
 * The body fields that say where a write goes, on the profile's `# Targets:` line, separated by
 * spaces; or empty. The first that a request has is its target. Only advice depends on them.
 */
struct str profile_target_fields(struct str name);

/* The members that the API may omit from a response, on its `# Optional:` line; or empty. */
struct str profile_optional_members(struct str name);

/* Whether this word of a command names an MCP server on some profile's `# Bypassed by:` line. */
bool profile_is_bypassed_by(struct str word);

/* Whether it resends writes with an idempotency key, which only the real API deduplicates. */
bool profile_resends(const struct profile *profile);

/* The host of its default URL; empty if the user has to give a URL. */
struct str profile_host(const struct profile *profile);

/* Write "did you mean NAME?", or the names of all profiles, for a name that is unknown. */
void profile_suggest(struct str name, char *out, size_t size);

/*
 * Merge each upstream's profile into the configuration tree `root`, whose values win. New nodes
 * live in `mem`. A profile in a file is read only if `may_read_files`.
 *   0               merged
 *   SETTINGS_WRONG  a profile is unknown, unreadable or malformed: reported
 *   FAIL_MEMORY
 */
[[nodiscard]] int profiles_apply(struct node *root, bool may_read_files,
				 struct surroundings *surroundings, struct arena *mem,
				 struct settings_report *report);

#endif
