/*
 * A table for people: texts in columns that are as wide as they need to be.
 *
 * Made with its first row of titles, given row after row, then written. Texts are made harmless
 * for a terminal and cut to the width of their column.
 */
#ifndef CLI_TABLE_H
#define CLI_TABLE_H

#include "base/arena.h"
#include "base/buf.h"

enum { TABLE_COLUMNS_MAX = 16 };

struct table_column {
	const char *title;
	size_t width_max; /* characters; a longer text is cut */
	size_t width_min; /* table_fit() may narrow it to this, for later columns; 0: never */
};

struct table {
	const struct table_column *columns;
	size_t column_count;
	struct arena *mem;
	struct str *cells; /* row by row, cleaned; the titles first */
	size_t row_count, rows_max;
	bool is_fitted; /* to a terminal, so widths are its columns instead of characters */
};

/* For at most `rows` rows; false where `mem` has no room for them. `columns` is borrowed. */
bool table_begin(struct table *table, const struct table_column *columns, size_t column_count,
		 size_t rows, struct arena *mem);

/* Add a row: a text for each column. */
void table_add(struct table *table, const struct str *texts);

/*
 * Drops empty columns, narrows others until the columns up to `last_needed` fit, and
 * cuts or drops what is beyond `width`. No row may be added afterwards. Bit N of the result is
 * set if column N remains.
 */
unsigned table_fit(struct table *table, size_t last_needed, size_t width);

/* Append all of it. Refusals of the buffer show in out->is_spoiled. */
void table_write(const struct table *table, struct buf *out);

#endif
