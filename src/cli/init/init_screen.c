/*
 * The table of `init`, and its caveats (see init_file.h).
 *
 * A pipe gets each caveat at once, as a line with its write's route. A terminal gets them after
 * the result, each one once, with the numbers that its writes have in the table.
 */
#include "base/line_wrap.h"
#include "cli/init/init_file.h"
#include "cli/view/table.h"

enum { COLUMNS = 6, TERMINAL_COLUMNS = 2, NOTES_WITH_OPTIONS_MAX = 3 };

struct init_note {
	struct init_note *next;
	struct str text, first, details, numbers;
	size_t count;
	int last;      /* of the numbers */
	bool is_mixed; /* some detail is not the first */
};

static void print_note(const char *prefix, struct str subject, struct str text, struct str detail,
		       struct arena *mem)
{
	struct str level = str_starts_with(text, STR("warning: ")) ? STR("warning: ") : STR("");
	struct str rest = str_from_index(text, level.len), after = str_after(rest, STR("%s"));
	size_t slot = str_index(rest, STR("%s"));

	line_print(stderr, prefix,
		   arena_printf(mem, "%s%s: %.*s%s%.*s%.*s", level.at, subject.at, (int)slot,
				rest.at, slot == rest.len && detail.len ? ": " : "",
				STR_ARG(detail), STR_ARG(after)));
}

void init_note(const struct init_write *write, const char *text, struct str detail)
{
	struct init_note **at = &write->notes->first, *note;
	struct arena *mem = write->notes->mem;

	while (*at && !str_equal((*at)->text, str_from(text)))
		at = &(*at)->next;
	if (!*at && write->notes->is_collecting && (*at = arena_alloc(mem, sizeof(**at))))
		**at = (struct init_note){NULL, arena_str(mem, str_from(text)),
					  arena_str(mem, detail)};
	note = *at;
	if (!note || !write->notes->is_collecting) {
		print_note("counterfoil: ", write->route, str_from(text), detail, mem);
		return;
	}
	note->details = arena_join(mem, note->details, "; ", detail);
	note->is_mixed |= !str_equal(note->first, detail);
	if (note->last == write->number)
		return;
	note->last = write->number;
	note->numbers = arena_join(mem, note->numbers, ", ", arena_printf(mem, "%d", note->last));
	note->count++;
}

void init_print_details(struct str lines, struct arena *mem)
{
	size_t width = str_starts_with(lines, STR("--")) ? 0 : line_columns(stderr);
	struct str line;
	[[gnu::cleanup(buf_fini)]] struct buf row = {.max = SETTINGS_FILE_MAX};

	for (; lines.len && str_split(&lines, '\n', &line); buf_clear(&row)) {
		line_cut(&row, arena_printf(mem, "  %.*s", STR_ARG(str_trim(line))),
			 width ? width : SIZE_MAX);
		fprintf(stderr, "%.*s\n", STR_ARG(buf_str(&row)));
	}
}

static void print_notes(const struct init_writes *all, struct arena *mem)
{
	size_t count = 0;

	for (const struct init_note *it = all->notes.first; it; it = it->next)
		count++;
	for (const struct init_note *it = all->notes.first; it; it = it->next) {
		struct str subject =
			arena_printf(mem, "write%s %s", it->count > 1 ? "s" : "", it->numbers.at);
		struct str inside = it->is_mixed ? it->details : it->first, below = STR("");

		if (!str_contains(it->text, STR("%s"))) {
			below = it->first;
			inside = STR("");
		}
		print_note("",
			   it->count > 1 && it->count == all->count ? STR("all writes") : subject,
			   it->text, inside, mem);
		if (count > NOTES_WITH_OPTIONS_MAX && str_starts_with(below, STR("--")))
			continue;
		init_print_details(below, mem);
	}
}

static struct str host_of(const struct init_write *write)
{
	return write->request->is_local ? write->request->server : write->request->host;
}

static const char *recovery_of(const struct init_write *write)
{
	const struct traced_request *request = write->request;

	if (write->choice != MARKED_NAMED &&
	    (write->choice || request->marking == MARKED_IDEMPOTENT))
		return "harmless";
	if (!write->choice)
		return "not named";
	if (write->recovery)
		return write->recovery;
	return request->has_probe				? "probe"
	       : request->key || write->rule.downstream_key.len ? "resend"
	       : write->rule.confirms				? "model"
	       : write->rule.hold.len				? "hold"
								: "operator";
}

void init_screen_print(const struct init_writes *all)
{
	static const struct table_column columns[COLUMNS] = {{"#", 8},		{"RECOVERY", 16},
							     {"WRITE", 120, 1}, {"HOST", 80, 1},
							     {"SENT", 8},	{"FIELDS", 80, 1}};
	size_t width = line_columns(stdout), from = width ? 0 : TERMINAL_COLUMNS;
	struct arena *mem = all->notes.mem;
	bool shows_hosts = !width;
	struct table table;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = SETTINGS_FILE_MAX};

	if (!all->count || !table_begin(&table, columns + from, COLUMNS - from, all->count, mem))
		return;
	for (size_t i = 0; i < all->count; i++)
		shows_hosts |= !str_equal(host_of(&all->writes[i]), host_of(all->writes));
	for (const struct init_write *it = all->writes; it < all->writes + all->count; it++) {
		const struct str cells[COLUMNS] = {arena_printf(mem, "%d", it->number),
						   str_from(recovery_of(it)),
						   it->route,
						   shows_hosts ? host_of(it) : STR(""),
						   arena_printf(mem, "%d", it->count),
						   it->fields};

		if (it->count)
			table_add(&table, cells + from);
	}
	if (width)
		table_fit(&table, 0, width);
	table_write(&table, &text);
	printf("%s%.*s", width ? "" : "\n", STR_ARG(buf_str(&text)));
	fflush(stdout);
	print_notes(all, mem);
}
