/*
 * Reads dates by a format, as glibc's strptime() does.
 *
 * These dates decide whether a write is sent again, so every build must read them alike. musl's
 * strptime() knows no zones and differs on spaces, signs and long numbers.
 */
#ifndef CORE_DATE_FORMAT_H
#define CORE_DATE_FORMAT_H

#include <time.h>

/*
 * Matches the start of `text` with a format of %a %b %d %m %Y %H %M %S %z, spaces and literals, and
 * sets the fields that it names. Returns the rest of the text, or NULL if it does not match.
 */
const char *date_format_read(const char *text, const char *format, struct tm *parts);

#endif
