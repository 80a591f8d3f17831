/*
 * Finds the few actions that a check must compare, so that loading does not compare all pairs.
 *
 * A search returns candidates: every action that matches, and possibly others. The caller makes
 * the exact comparison. Actions are identified by their position in reading->drafts.
 */
#ifndef CONFIG_DRAFT_INDEX_H
#define CONFIG_DRAFT_INDEX_H

#include "config/settings.h"

struct draft_index {
	struct arena *mem; /* the other members start as zero */
	struct draft_entry **entries;
	size_t count;
};

struct draft_set {
	uint64_t bits[SETTINGS_ACTIONS_MAX / 64];
	size_t word; /* those before it are empty */
};

/* At most one tool and two routes for each position. 0 or FAIL_MEMORY. */
[[nodiscard]] int draft_index_add_route(struct draft_index *index, const struct action *action,
					size_t position);
[[nodiscard]] int draft_index_add_tool(struct draft_index *index, struct str name, size_t position);

/* Candidates for route_overlaps() and route_intersects(), other than for a different mutation. */
struct draft_set drafts_overlapping(const struct draft_index *index, const struct action *action);
struct draft_set drafts_intersecting(const struct draft_index *index, const struct action *action);

/* Candidates for route_matches(), without base paths. */
struct draft_set drafts_matching(const struct draft_index *index, struct str path);

struct draft_set drafts_with_tool(const struct draft_index *index, struct str name);

/* Removes the first position. False if the set is empty. */
bool draft_set_take(struct draft_set *set, size_t *out_position);

#endif
