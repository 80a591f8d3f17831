/*
 * Instants: RFC 3339 § 5.6, brought to UTC.
 *
 * The parts are read by their places, checked against the calendar, then moved by the offset:
 * minutes of a day go under 0 or over 1439, and the day goes one back or forth. Seconds and
 * their fraction never change. A leap second keeps its own name, 23:59:60; it can be at the end
 * of June and of December in UTC, of any year, because no table here could know the next one.
 *
 * Also accepted are the common spellings of ISO 8601 and SQL: a space for the T or before the
 * offset, no separators, no seconds, a decimal comma, +0100, +01 and UTC. Rejected: a missing
 * offset, 24:00.
 */
#include "core/command/timestamp.h"

#include "base/err.h"

#include <stdio.h>
#include <time.h>

enum { FRACTION_MAX = 9, DAY_MINUTES = 24 * 60 };

struct instant {
	int year, month, day;
	int minutes; /* of the day */
	int second;
	int offset; /* minutes to the east of UTC */
	struct str fraction;
};

static bool scan(struct str text, struct instant *out_instant);
static bool is_on_calendar(const struct instant *instant);
static void move_to_utc(struct instant *instant);
static bool is_leap_second_fine(const struct instant *instant);

int timestamp_read(struct str text, struct arena *mem, struct str *out_instant)
{
	struct instant instant;
	struct str written;

	if (!scan(text, &instant) || !is_on_calendar(&instant))
		return TIMESTAMP_MALFORMED;
	move_to_utc(&instant);
	if (instant.year < 0 || instant.year > 9999 || !is_leap_second_fine(&instant))
		return TIMESTAMP_MALFORMED;
	while (instant.fraction.len && instant.fraction.at[instant.fraction.len - 1] == '0')
		instant.fraction.len--;
	written = arena_printf(mem, "%04d-%02d-%02dT%02d:%02d:%02d%s%.*sZ", instant.year,
			       instant.month, instant.day, instant.minutes / 60,
			       instant.minutes % 60, instant.second,
			       instant.fraction.len ? "." : "", STR_ARG(instant.fraction));
	if (!written.at)
		return FAIL_MEMORY;
	*out_instant = written;
	return 0;
}

/* Take `count` digits off the front of *rest. */
static bool take_number(struct str *rest, size_t count, int *out_number)
{
	int number = 0;

	if (rest->len < count)
		return false;
	for (size_t i = 0; i < count; i++) {
		if (!ascii_is_digit(rest->at[i]))
			return false;
		number = number * 10 + (rest->at[i] - '0');
	}
	*rest = str_from_index(*rest, count);
	*out_number = number;
	return true;
}

/* Take one character; `wanted` is its lower case. */
static bool take(struct str *rest, char wanted)
{
	if (rest->len == 0 || ascii_lower(rest->at[0]) != wanted)
		return false;
	*rest = str_from_index(*rest, 1);
	return true;
}

static bool take_fraction(struct str *rest, struct str *out_fraction)
{
	size_t len;

	*out_fraction = str_of(NULL, 0);
	if (!take(rest, '.') && !take(rest, ','))
		return true;
	len = str_span(*rest, "0123456789");
	*out_fraction = str_of(rest->at, len);
	*rest = str_from_index(*rest, len);
	while (len > FRACTION_MAX && out_fraction->at[len - 1] == '0')
		len--;
	return len >= 1 && len <= FRACTION_MAX;
}

static bool take_date(struct str *rest, struct instant *out)
{
	bool has_dashes;

	if (!take_number(rest, 4, &out->year))
		return false;
	has_dashes = take(rest, '-');
	return take_number(rest, 2, &out->month) && take(rest, '-') == has_dashes &&
	       take_number(rest, 2, &out->day);
}

static bool take_time(struct str *rest, struct instant *out)
{
	int hour, minute;
	bool has_colons;

	if (!take_number(rest, 2, &hour) || hour > 23)
		return false;
	has_colons = take(rest, ':');
	if (!take_number(rest, 2, &minute) || minute > 59)
		return false;
	out->minutes = hour * 60 + minute;
	if (has_colons ? take(rest, ':') : rest->len > 0 && ascii_is_digit(rest->at[0]))
		return take_number(rest, 2, &out->second) && take_fraction(rest, &out->fraction);
	return true;
}

static bool read_offset(struct str text, int *out_offset)
{
	int hour, minute = 0;
	bool is_west;

	take(&text, ' ');
	if (str_equal_nocase(text, STR("Z")) || str_equal_nocase(text, STR("UTC")))
		return true;
	is_west = take(&text, '-');
	if ((!is_west && !take(&text, '+')) || !take_number(&text, 2, &hour))
		return false;
	if ((take(&text, ':') || text.len > 0) && !take_number(&text, 2, &minute))
		return false;
	*out_offset = (is_west ? -1 : 1) * (hour * 60 + minute);
	return text.len == 0 && hour <= 23 && minute <= 59;
}

static bool scan(struct str text, struct instant *out_instant)
{
	*out_instant = (struct instant){0};
	return take_date(&text, out_instant) && (take(&text, 't') || take(&text, ' ')) &&
	       take_time(&text, out_instant) && read_offset(text, &out_instant->offset);
}

static bool is_leap_year(int year)
{
	return (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;
}

/* `month` from 1. */
static int days_of(int year, int month)
{
	static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

	return days[month - 1] + (month == 2 && is_leap_year(year));
}

static bool is_on_calendar(const struct instant *instant)
{
	return instant->month >= 1 && instant->month <= 12 && instant->day >= 1 &&
	       instant->day <= days_of(instant->year, instant->month) && instant->second <= 60;
}

static void step_back(struct instant *instant)
{
	if (--instant->day >= 1)
		return;
	if (--instant->month < 1) {
		instant->month = 12;
		instant->year--;
	}
	instant->day = days_of(instant->year, instant->month);
}

static void step_forth(struct instant *instant)
{
	if (++instant->day <= days_of(instant->year, instant->month))
		return;
	instant->day = 1;
	if (++instant->month > 12) {
		instant->month = 1;
		instant->year++;
	}
}

static void move_to_utc(struct instant *instant)
{
	instant->minutes -= instant->offset;
	if (instant->minutes < 0) {
		instant->minutes += DAY_MINUTES;
		step_back(instant);
	} else if (instant->minutes >= DAY_MINUTES) {
		instant->minutes -= DAY_MINUTES;
		step_forth(instant);
	}
}

/* `instant` is in UTC. */
static bool is_leap_second_fine(const struct instant *instant)
{
	if (instant->second < 60)
		return true;
	return instant->minutes == DAY_MINUTES - 1 &&
	       ((instant->month == 6 && instant->day == 30) ||
		(instant->month == 12 && instant->day == 31));
}

int64_t timestamp_ms(struct str instant)
{
	char text[40];
	struct tm fields = {0};
	int64_t ms, ns = 0;
	const char *rest;

	snprintf(text, sizeof(text), "%.*s", STR_ARG(instant));
	rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &fields);
	if (!rest)
		return 0;
	for (int64_t unit = 100000000; *++rest >= '0' && *rest <= '9'; unit /= 10)
		ns += (*rest - '0') * unit;
	ms = (int64_t)timegm(&fields) * 1000 + (ns + 999999) / 1000000;
	return ms > 0 ? ms : 1;
}
