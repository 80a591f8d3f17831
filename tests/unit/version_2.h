/* Reads a test's settings as a version 2 file. */
#ifndef TESTS_UNIT_VERSION_2_H
#define TESTS_UNIT_VERSION_2_H

#include "base/buf.h"
#include "config/settings.h"

/*
 * settings_parse() with `version: 2` and, unless the text sets it, `undeclared: record`. They come
 * last, so errors keep their lines and columns. A text in braces must not be empty.
 */
static inline int parse_version_2(struct str text, const char *name,
				  const struct settings_override *overrides, struct settings **out,
				  struct settings_report *report)
{
	bool is_in_braces = str_starts_with(text, STR("{")) && str_ends_with(text, STR("}"));
	const char *separator = is_in_braces ? ", " : "\n";
	struct buf file;
	int r;

	buf_init(&file, 4 * (size_t)SETTINGS_FILE_MAX);
	buf_append(&file, text.at, text.len - is_in_braces);
	buf_printf(&file, "%sversion: 2", separator);
	if (!str_contains(text, STR("undeclared")))
		buf_printf(&file, "%sundeclared: record", separator);
	buf_append_byte(&file, is_in_braces ? '}' : '\n');
	r = settings_parse(buf_str(&file), name, overrides, out, report);
	buf_fini(&file);
	return r;
}

#endif
