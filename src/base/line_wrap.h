/*
 * Breaks a line of prose between words, so that it fits a terminal.
 *
 * What a user may paste gets no line break, even if it is wider than the terminal: text in
 * backquotes, single or double quotes, and from the bare word `counterfoil` to the clause's end.
 */
#ifndef BASE_LINE_WRAP_H
#define BASE_LINE_WRAP_H

#include "base/buf.h"

#include <stdio.h>

/* 0 if the stream is no terminal, or one of unknown size. */
size_t line_columns(FILE *stream);

/* The columns that escaped text takes in a terminal. An East Asian character takes two. */
size_t line_width(struct str text);

/* As terminal_append_cut(), but to a number of those columns. */
void line_cut(struct buf *out, struct str text, size_t columns);

/*
 * Appends an escaped line (see terminal.h) and a newline. Its later rows start with `indent`
 * spaces. With 0 columns, it stays one row.
 */
void line_wrap(struct buf *out, struct str line, size_t columns, size_t indent);

/* Escapes and prints a line. In a terminal, its later rows are indented by two more spaces. */
void line_print(FILE *stream, const char *prefix, struct str text);

#endif
