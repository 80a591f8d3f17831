/* Dates by a format (see date_format.h). Each reader returns the rest of the text, or NULL. */
#include "core/date_format.h"

#include "base/err.h"
#include "base/str.h"

enum { ABBREVIATION_LEN = 3 };

static const char *skip_spaces(const char *text)
{
	return text + strspn(text, " \t\n\v\f\r");
}

/* Stops before a digit that cannot fit, so that "2026345" has the month 3. */
static const char *read_number(const char *text, int least, int most, int digits, int *out)
{
	text = skip_spaces(text);
	if (!ascii_is_digit(*text))
		return NULL;
	*out = 0;
	do
		*out = *out * 10 + (*text++ - '0');
	while (--digits && *out * 10 <= most && ascii_is_digit(*text));
	return *out >= least && *out <= most ? text : NULL;
}

static const char *read_name(const char *text, const char *names, int *out_index)
{
	struct str rest = str_from(names), name;

	for (*out_index = 0; str_split(&rest, ' ', &name); ++*out_index) {
		if (str_starts_with_nocase(str_from(text), name))
			return text + name.len;
		if (str_starts_with_nocase(str_from(text), str_of(name.at, ABBREVIATION_LEN)))
			return text + ABBREVIATION_LEN;
	}
	return NULL;
}

static int two_digits(const char *text)
{
	return ascii_is_digit(text[0]) && ascii_is_digit(text[1])
		       ? 10 * (text[0] - '0') + text[1] - '0'
		       : -1;
}

/* Z, +01, +0100 or +01:00. */
static const char *read_zone(const char *text, long *out_offset_s)
{
	int sign = *text == '-' ? -1 : 1, hours, minutes = 0;

	if (*text == 'Z') {
		*out_offset_s = 0;
		return text + 1;
	}
	if ((*text != '+' && *text != '-') || (hours = two_digits(text + 1)) < 0)
		return NULL;
	text += 3;
	text += *text == ':' && ascii_is_digit(text[1]);
	if (ascii_is_digit(*text)) {
		minutes = two_digits(text);
		if (minutes < 0 || minutes > 59)
			return NULL;
		text += 2;
	}
	*out_offset_s = (long)sign * 60 * (60 * hours + minutes);
	return text;
}

static const char *read_field(const char *text, char conversion, struct tm *parts)
{
	switch (conversion) {
	case 'a':
		return read_name(text, "Sunday Monday Tuesday Wednesday Thursday Friday Saturday",
				 &parts->tm_wday);
	case 'b':
		return read_name(text,
				 "January February March April May June July August September "
				 "October November December",
				 &parts->tm_mon);
	case 'd':
		return read_number(text, 1, 31, 2, &parts->tm_mday);
	case 'm':
		text = read_number(text, 1, 12, 2, &parts->tm_mon);
		parts->tm_mon--;
		return text;
	case 'Y':
		text = read_number(text, 0, 9999, 4, &parts->tm_year);
		parts->tm_year -= 1900;
		return text;
	case 'H':
		return read_number(text, 0, 23, 2, &parts->tm_hour);
	case 'M':
		return read_number(text, 0, 59, 2, &parts->tm_min);
	case 'S':
		return read_number(text, 0, 61, 2, &parts->tm_sec);
	case 'z':
		return read_zone(skip_spaces(text), &parts->tm_gmtoff);
	default:
		impossible("formats are constants");
	}
}

const char *date_format_read(const char *text, const char *format, struct tm *parts)
{
	for (; text && *format; format++) {
		if (*format == '%')
			text = read_field(text, *++format, parts);
		else if (*format == ' ')
			text = skip_spaces(text);
		else
			text = *text == *format ? text + 1 : NULL;
	}
	return text;
}
