/* Says each caveat of `mcp init` once, with the names that it concerns (see servers.h). */
#include "base/line_wrap.h"
#include "cli/command.h"
#include "cli/mcp_init/servers.h"

struct found_note {
	struct found_note *next;
	struct str before, names, after;
};

void found_note(struct found *found, const char *before, struct str name, struct str after)
{
	struct found_note **at = &found->notes;
	struct arena *mem = &found->editor.mem;

	while (*at &&
	       !(str_equal((*at)->before, str_from(before)) && str_equal((*at)->after, after)))
		at = &(*at)->next;
	if (*at)
		(*at)->names =
			arena_printf(mem, "%.*s\n%.*s", STR_ARG((*at)->names), STR_ARG(name));
	else if (line_columns(stderr) && (*at = arena_alloc(mem, sizeof(**at))))
		**at = (struct found_note){NULL, str_from(before), name, after};
	else
		command_message("%s%.*s%.*s", before, STR_ARG(name), STR_ARG(after));
}

void found_print_notes(struct found *found)
{
	for (const struct found_note *it; (it = found->notes); found->notes = it->next) {
		bool has_subjects =
			str_starts_with(it->after, STR(" ")) && str_contains(it->names, STR("\n"));

		line_print(stderr, "",
			   arena_printf(&found->editor.mem, "%.*s%s%s%.*s", STR_ARG(it->before),
					has_subjects ? "each of " : "",
					found_names(it->names, SIZE_MAX, &found->editor.mem),
					STR_ARG(it->after)));
	}
}

const char *found_names(struct str names, size_t max, struct arena *mem)
{
	struct str list = STR(""), server = STR(""), name;
	size_t count = 0;

	while (names.len && str_split(&names, '\n', &name)) {
		size_t known = str_starts_with(name, server) && name.at[0] != '"' ? server.len : 0;

		if (count++ < max)
			list = arena_printf(mem, "%.*s%s%.*s", STR_ARG(list), list.len ? ", " : "",
					    STR_ARG(str_from_index(name, known)));
		server =
			str_of(name.at, str_contains(name, STR("/")) ? str_find(name, '/') + 1 : 0);
	}
	list = count > max ? arena_printf(mem, "%.*s and %zu more", STR_ARG(list), count - max)
			   : list;
	return list.at ? list.at : "";
}
