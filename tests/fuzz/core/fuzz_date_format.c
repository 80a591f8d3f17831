/*
 * Fuzzing dates by a format.
 *
 * Each line is read exactly as glibc's strptime() reads it, unless it starts with two weekdays.
 */
#include "base/err.h"
#include "base/str.h"
#include "core/date_format.h"

#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* glibc reads on after a weekday, so its %a accepts "MonSaturday". */
static bool has_two_weekdays(const char *text)
{
	struct tm parts = {0};

	return date_format_read(text, "%a%a", &parts) != NULL;
}

static void compare(const char *text, const char *format)
{
	struct tm ours = {0}, theirs = {0};
	const char *rest = date_format_read(text, format, &ours);

	if (!rest && has_two_weekdays(text))
		return;
	require(rest == strptime(text, format, &theirs));
	require(!rest || ours.tm_gmtoff == theirs.tm_gmtoff);
	require(!rest || timegm(&ours) == timegm(&theirs));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const char *const formats[] = {
		"%d.%m.%Y",  "%m/%d/%Y",	  "%Y%m%d",
		"%b %d, %Y", "%Y-%m-%d %H:%M:%S", "%a, %d %b %Y %H:%M:%S",
		"%z",
	};
	struct str rest = str_of((const char *)bytes, size), line;
	char text[64];

	while (size && str_split(&rest, '\n', &line)) {
		snprintf(text, sizeof(text), "%.*s", STR_ARG(line));
		for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++)
			compare(text, formats[i]);
	}
	return 0;
}
