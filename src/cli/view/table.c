/*
 * A table is laid out in two passes: cells are cleaned and cut as they come, then the widths are
 * known. The last column is not filled up, so that no line ends in blanks for nothing.
 */
#include "cli/view/table.h"

#include "base/err.h"
#include "base/line_wrap.h"
#include "base/terminal.h"

enum {
	GAP = 2,	 /* blanks between two columns */
	CUT_MIN = 9,	 /* a narrower rest of a column is left out */
	CELL_MAX = 4096, /* bytes of a cell */
};

static size_t width_of(const struct table *table, struct str text)
{
	return table->is_fitted ? line_width(text) : terminal_width(text);
}

static struct str clean(const struct table *table, struct str text, size_t width_max)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = CELL_MAX};

	(table->is_fitted ? line_cut : terminal_append_cut)(&out, text, width_max);
	return arena_str(table->mem, buf_str(&out));
}

bool table_begin(struct table *table, const struct table_column *columns, size_t column_count,
		 size_t rows, struct arena *mem)
{
	struct str titles[TABLE_COLUMNS_MAX];

	require(column_count > 0 && column_count <= TABLE_COLUMNS_MAX);
	*table = (struct table){
		.columns = columns,
		.column_count = column_count,
		.mem = mem,
		.rows_max = rows + 1,
		.cells = arena_alloc(mem, (rows + 1) * column_count * sizeof(struct str)),
	};
	if (!table->cells)
		return false;
	for (size_t i = 0; i < column_count; i++)
		titles[i] = str_from(columns[i].title);
	table_add(table, titles);
	return true;
}

void table_add(struct table *table, const struct str *texts)
{
	struct str *row = &table->cells[table->row_count * table->column_count];

	require(table->row_count < table->rows_max);
	for (size_t i = 0; i < table->column_count; i++)
		row[i] = clean(table, texts[i], table->columns[i].width_max);
	table->row_count++;
}

static void measure(const struct table *table, size_t widths[TABLE_COLUMNS_MAX])
{
	for (size_t i = 0; i < table->row_count * table->column_count; i++) {
		size_t *width_max = &widths[i % table->column_count];
		size_t width = width_of(table, table->cells[i]);

		*width_max = width > *width_max ? width : *width_max;
	}
}

/* Takes one character from the widest column that can give one. False: none can, or they fit. */
static bool narrow(const struct table *table, size_t last_needed, size_t width, size_t *widths)
{
	size_t used = 0, *widest = NULL;

	for (size_t i = 0; i <= last_needed; i++) {
		size_t least = table->columns[i].width_min;

		used += widths[i] ? widths[i] + GAP : 0;
		if (least && widths[i] > least && (!widest || widths[i] > *widest))
			widest = &widths[i];
	}
	return used > width + GAP && widest && --*widest;
}

unsigned table_fit(struct table *table, size_t last_needed, size_t width)
{
	size_t widths[TABLE_COLUMNS_MAX] = {0}, count = table->column_count, used = 0, kept = 0;
	bool has_text[TABLE_COLUMNS_MAX] = {true};
	unsigned shown = 0;

	require(width > 0 && count > 0);
	table->is_fitted = true;
	measure(table, widths);
	for (size_t i = count; i < table->row_count * count; i++)
		has_text[i % count] |= table->cells[i].len > 0;
	for (size_t i = 0; i < count; i++)
		widths[i] *= has_text[i];
	while (narrow(table, last_needed, width, widths))
		continue;
	for (size_t i = 0; i < count; i++) {
		size_t room = used < width ? width - used : 0;

		if (widths[i] > room)
			widths[i] =
				(room >= CUT_MIN && table->columns[i].width_min) || !i ? room : 0;
		used += widths[i] ? widths[i] + GAP : 0;
		table->column_count -= !widths[i];
		shown |= widths[i] ? 1u << i : 0;
	}
	for (size_t i = 0; i < table->row_count * count; i++)
		if (widths[i % count])
			table->cells[kept++] = clean(table, table->cells[i], widths[i % count]);
	return shown;
}

void table_write(const struct table *table, struct buf *out)
{
	size_t widths[TABLE_COLUMNS_MAX] = {0};

	require(table->column_count > 0);
	measure(table, widths);
	for (size_t i = 0; i < table->row_count * table->column_count; i++) {
		size_t column = i % table->column_count;
		size_t blanks = widths[column] - width_of(table, table->cells[i]) + GAP;

		buf_append_str(out, table->cells[i]);
		if (column + 1 < table->column_count)
			buf_printf(out, "%*s", (int)blanks, "");
		else
			buf_append_byte(out, '\n');
	}
}
