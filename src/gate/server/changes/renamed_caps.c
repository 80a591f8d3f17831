/*
 * Warns when a file seems to rename an action with caps, which are counted by that name.
 *
 * The store keeps a line "SCOPE NAME" for each such action of the last file that had any. A rename
 * is a name that has gone while another has come, because the route may have changed as well.
 */
#include "gate/server/changes/load.h"

#include "gate/server/documents.h"

#include <inttypes.h>

#define DOCUMENT "capped-actions"

/* Copies the lines of other scopes to `next`. Returns a name that the file lacks; or empty. */
static struct str find_removed(const struct load *load, struct str lines, struct str scope,
			       struct buf *next)
{
	struct str removed = STR(""), line;

	while (lines.len && str_split(&lines, '\n', &line)) {
		if (!str_starts_with(line, scope))
			buf_printf(next, "%.*s\n", STR_ARG(line));
		else if (!settings_action(load->settings, str_from_index(line, scope.len)))
			removed = str_from_index(line, scope.len);
	}
	return removed;
}

void load_warn_of_renamed_caps(struct load *load, const char *file)
{
	const struct settings *settings = load->settings;
	struct str removed, kept;
	[[gnu::cleanup(buf_fini)]] struct buf next = {.max = 2 * STORE_DOCUMENT_VALUE_MAX};
	struct buf stored;
	char scope[24];
	size_t i = 0;

	while (i < settings->action_count && !settings->actions[i].cap_count)
		i++;
	buf_init(&stored, STORE_DOCUMENT_VALUE_MAX);
	if (i == settings->action_count || documents_read(load->gate, DOCUMENT, &stored) != 0)
		return;
	/* The gateways of a cluster can have their file at different paths. */
	snprintf(scope, sizeof(scope), "%016" PRIx64 " ",
		 load->flags & DEFINITION_SERVED ? 0 : (uint64_t)load->project);
	removed = find_removed(load, buf_str(&stored), str_from(scope), &next);
	for (; i < settings->action_count; i++) {
		struct str name = settings->actions[i].name;
		size_t start = next.len;

		if (!settings->actions[i].cap_count)
			continue;
		buf_printf(&next, "%s%.*s\n", scope, STR_ARG(name));
		if (removed.len &&
		    !str_contains(buf_str(&stored), str_from_index(buf_str(&next), start)))
			load_warn(load, WARN_WRAPPER, file,
				  arena_printf(
					  &load->mem,
					  "%.*s is gone and %.*s has new caps; a rename resets an "
					  "action's caps, so they start from zero",
					  STR_ARG(removed), STR_ARG(name)),
				  "to keep what was spent in the current periods, restore the old "
				  "name");
	}
	for (kept = buf_str(&next); kept.len > STORE_DOCUMENT_VALUE_MAX;)
		kept = str_after(kept, STR("\n"));
	if (!next.is_spoiled && !str_equal(kept, buf_str(&stored)))
		documents_write(load->gate, DOCUMENT, kept);
	buf_fini(&stored);
}
