/*
 * The report as a table.
 *
 * A pipe gets a line for each case, then a paragraph for each that did not hold, and the totals.
 * A terminal gets only the cases that need attention. After them, where nothing scrolls it away,
 * comes a row for each scenario, with each caveat as one footnote.
 *
 * Always true: what servers said moves no cursor. Cannot fail but by the buffer.
 */
#include "base/line_wrap.h"
#include "base/terminal.h"
#include "drill/report/report.h"

#include <sys/param.h>

enum { NAME_WIDTH = 20, SEEN_AT = 30, FACT_AT = 11, EVENT_AT = 23, ROW_AT = 6, YAML_INDENT = 4 };
enum { LINE_MAX_BYTES = 8 << 20 };

struct table {
	bool has_colour;
	size_t columns;
	struct buf line, *out;
	struct buf notes; /* of struct str */
};

static const struct mark {
	struct str text;
	struct str colour;
} marks[DRILL_VERDICTS] = {
	[DRILL_PASS] = {{"ok  ", 4}, {"\x1b[32m", 5}},
	[DRILL_FAIL] = {{"FAIL", 4}, {"\x1b[31m", 5}},
	[DRILL_NOT_APPLICABLE] = {{"n/a ", 4}, {"\x1b[2m", 4}},
	[DRILL_ERROR] = {{"????", 4}, {"\x1b[33m", 5}},
};

/* Ends the line with `text`. If it starts with `mark`'s text, that gets its colour. */
static void end_line(struct table *it, struct str text, size_t indent, const struct mark *mark)
{
	size_t start = it->out->len + str_span(buf_str(&it->line), " ");

	terminal_append(&it->line, text);
	line_wrap(it->out, buf_str(&it->line), it->columns, indent);
	if (mark && it->has_colour && !it->out->is_spoiled) {
		buf_clear(&it->line);
		buf_append_str(&it->line, str_from_index(buf_str(it->out), start + mark->text.len));
		it->out->len = start;
		buf_printf(it->out, "%s%s\x1b[0m%.*s", mark->colour.at, mark->text.at,
			   STR_ARG(buf_str(&it->line)));
	}
	it->out->is_spoiled |= it->line.is_spoiled;
	buf_clear(&it->line);
}

static bool has_failed(const struct drill_case_result *result)
{
	return result->verdict == DRILL_FAIL || result->verdict == DRILL_ERROR;
}

/* The advice of a case that did not apply lists what the drill did not cover. */
static bool is_shown(const struct table *it, const struct drill_case_result *result)
{
	return !it->columns || has_failed(result) ||
	       (result->verdict == DRILL_NOT_APPLICABLE && result->advice.len);
}

/* Advice is shown once, also if a later case has it beside another route's. */
static void put_advice(struct table *it, const struct drill_scenario_result *scenario, size_t index)
{
	const struct drill_case_result *result = &scenario->cases[index];
	struct str rest = result->advice, line;

	for (size_t i = 0; i < index; i++) {
		struct str shown =
			is_shown(it, &scenario->cases[i]) ? scenario->cases[i].advice : STR("");

		if (str_equal(result->advice, shown))
			return;
		if (str_starts_with(rest, shown))
			rest = str_from_index(rest, shown.len);
		else if (str_ends_with(rest, shown))
			rest.len -= shown.len;
	}
	if (rest.len)
		buf_append_byte(it->out, '\n');
	while (rest.len && str_split(&rest, '\n', &line)) {
		buf_append_str(&it->line, it->line.len ? STR(" ") : STR("  "));
		terminal_append(&it->line, line);
		/* A terminal breaks a sentence where it needs to, and never YAML. */
		if (!it->columns || result->verdict != DRILL_FAIL || !rest.len || !line.len ||
		    line.at[0] == ' ' || rest.at[0] == ' ' || strchr(".:", line.at[line.len - 1]))
			end_line(it, STR(""), str_span(line, " ") < YAML_INDENT ? 2 : SIZE_MAX,
				 NULL);
	}
}

static void put_cases(struct table *it, const struct drill_scenario_result *scenario)
{
	bool has_heading = !it->columns;

	for (size_t i = 0; i < scenario->case_count; i++)
		has_heading |= is_shown(it, &scenario->cases[i]);
	if (!has_heading)
		return;
	terminal_append(&it->line, scenario->name);
	buf_append_str(&it->line, STR("  →  "));
	end_line(it, scenario->target, 2, NULL);
	for (size_t i = 0; i < scenario->case_count; i++) {
		const struct drill_case_result *result = &scenario->cases[i];
		const struct mark *mark = &marks[result->verdict];

		if (!is_shown(it, result))
			continue;
		buf_printf(&it->line, "  %s  %-*s  ", mark->text.at, NAME_WIDTH, result->name);
		end_line(it, result->seen, SEEN_AT, mark);
	}
	for (size_t i = 0; i < scenario->case_count; i++) {
		if (is_shown(it, &scenario->cases[i]))
			put_advice(it, scenario, i);
	}
	buf_append_byte(it->out, '\n');
}

static void put_finding(struct table *it, struct str name, const struct drill_case_result *result)
{
	buf_printf(&it->line, "%s %s: ", marks[result->verdict].text.at, result->name);
	end_line(it, name, FACT_AT, &marks[result->verdict]);
	buf_printf(&it->line, "  does     ");
	end_line(it, str_from(result->what), FACT_AT, NULL);
	buf_printf(&it->line, "  seen     ");
	end_line(it, result->seen, FACT_AT, NULL);
	if (result->effects_before >= 0 && result->effects_after >= 0) {
		buf_printf(&it->line, "  counted  ");
		report_effects(result, &it->line);
		end_line(it, STR(""), FACT_AT, NULL);
	}
	buf_printf(&it->line, "  matters  ");
	end_line(it, str_from(result->why), FACT_AT, NULL);
	for (const struct drill_event *event = result->events; event; event = event->next) {
		buf_printf(&it->line, "  %8.1f ms  %-6s  ", (double)event->at_us / 1000,
			   report_actor(drill_way(event->move).actor));
		end_line(it, event->text, EVENT_AT, NULL);
	}
	buf_append_byte(it->out, '\n');
}

/* Each caveat of the scenario gets a number when it is first met. */
static void put_footnotes(struct table *it, const struct drill_scenario_result *scenario)
{
	for (size_t i = 0; i < scenario->case_count; i++) {
		struct str rest = scenario->cases[i].caveats, line;

		while (!is_shown(it, &scenario->cases[i]) && rest.len &&
		       str_split(&rest, '\n', &line)) {
			const struct str *notes = (void *)it->notes.at;
			size_t count = it->notes.len / sizeof(line), n = 0;
			char mark[sizeof(" [18446744073709551615]")];

			while (n < count && !str_equal(notes[n], line))
				n++;
			if (n == count)
				buf_append(&it->notes, &line, sizeof(line));
			snprintf(mark, sizeof(mark), " [%zu]", n + 1);
			if (!str_contains(buf_str(&it->line), str_from(mark)))
				buf_append_str(&it->line, str_from(mark));
		}
	}
}

static void put_row(struct table *it, const struct drill_scenario_result *scenario, size_t width)
{
	static const char *const words[] = {"passed", "failed", "n/a", "not judged"};
	struct report_counts counts = report_count_scenario(scenario);
	const struct mark *mark = &marks[counts.of[DRILL_FAIL]	  ? DRILL_FAIL
					 : counts.of[DRILL_ERROR] ? DRILL_ERROR
					 : counts.of[DRILL_PASS]  ? DRILL_PASS
								  : DRILL_NOT_APPLICABLE];
	const char *gap = "  ";

	buf_printf(&it->line, "%s  ", mark->text.at);
	terminal_append(&it->line, scenario->name);
	buf_printf(&it->line, "%*s", (int)(width - MIN(width, terminal_width(scenario->name))), "");
	for (size_t i = 0; i < DRILL_VERDICTS; i++) {
		if (counts.of[i])
			buf_printf(&it->line, "%s%zu %s", gap, counts.of[i], words[i]);
		gap = counts.of[i] ? ", " : gap;
	}
	put_footnotes(it, scenario);
	end_line(it, STR(""), ROW_AT, mark);
}

static void put_summary(struct table *it, const struct drill_report *report)
{
	size_t width = 0;

	for (size_t i = 0; i < report->scenario_count; i++)
		width = MAX(width, terminal_width(report->scenarios[i].name));
	for (size_t i = 0; i < report->scenario_count; i++)
		put_row(it, &report->scenarios[i], MIN(width, it->columns * 3 / 4));
	for (size_t n = 0; n < it->notes.len / sizeof(struct str); n++) {
		buf_printf(&it->line, "%s[%zu] ", n < 9 ? " " : "", n + 1);
		end_line(it, ((struct str *)(void *)it->notes.at)[n], ROW_AT - 1, NULL);
	}
	if (it->notes.len)
		buf_printf(it->out,
			   "For advice, see docs/guide/drill.md, or add --report html=FILE.\n");
}

void report_table(const struct drill_report *report, bool has_colour, size_t columns,
		  struct buf *out)
{
	struct table it = {.has_colour = has_colour, .columns = columns, .out = out};
	struct report_counts counts = report_count(report);

	buf_init(&it.line, LINE_MAX_BYTES);
	buf_init(&it.notes, LINE_MAX_BYTES);
	for (size_t i = 0; i < report->scenario_count; i++)
		put_cases(&it, &report->scenarios[i]);
	for (size_t i = 0; i < report->scenario_count; i++) {
		const struct drill_scenario_result *scenario = &report->scenarios[i];

		for (size_t k = 0; k < scenario->case_count; k++) {
			if (!scenario->cases[k].result && has_failed(&scenario->cases[k]))
				put_finding(&it, scenario->name, &scenario->cases[k]);
		}
	}
	if (columns)
		put_summary(&it, report);
	buf_printf(out, "%zu passed, %zu failed, %zu not applicable, %zu not judged\n",
		   counts.of[DRILL_PASS], counts.of[DRILL_FAIL], counts.of[DRILL_NOT_APPLICABLE],
		   counts.of[DRILL_ERROR]);
	buf_fini(&it.notes);
	buf_fini(&it.line);
}
