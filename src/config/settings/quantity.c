/*
 * Durations, sizes and counts, in exact integer arithmetic.
 *
 * Units that tools disagree on are rejected: M as a duration (minutes or months), and K, M and G
 * as sizes (powers of 1000 or of 1024).
 */
#include "config/settings/values.h"

#include <ctype.h>
#include <stdckdint.h>

enum { FRACTION_DIGITS_MAX = 6, MINUTE_MS = 60000, HOUR_MS = 3600000, DAY_MS = 86400000 };

struct unit {
	const char *names;
	int64_t factor;
};

static const struct unit time_units[] = {
	{"ms msec msecs millis millisecond milliseconds", 1},
	{"s sec secs second seconds", 1000},
	{"m min mins minute minutes", MINUTE_MS},
	{"h hr hrs hour hours", HOUR_MS},
	{"d day days", DAY_MS},
	{"w wk week weeks", INT64_C(7) * DAY_MS},
	{NULL, 0},
};
static const struct unit iso_date_units[] = {{"D", DAY_MS}, {"W", INT64_C(7) * DAY_MS}, {NULL, 0}};
static const struct unit iso_time_units[] = {
	{"S", 1000}, {"M", MINUTE_MS}, {"H", HOUR_MS}, {NULL, 0}};
static const struct unit size_units[] = {
	{"B byte bytes", 1},
	{"KB", 1000},
	{"MB", 1000000},
	{"GB", 1000000000},
	{"TB", INT64_C(1000000000000)},
	{"KiB Ki", INT64_C(1) << 10},
	{"MiB Mi", INT64_C(1) << 20},
	{"GiB Gi", INT64_C(1) << 30},
	{"TiB Ti", INT64_C(1) << 40},
	{NULL, 0},
};

/* A number and its unit, such as 1.5h. */
struct term {
	int64_t value; /* rounded down */
	int64_t factor;
	bool is_exact;
};

static struct str take_while(struct str *rest, int (*is_wanted)(int))
{
	struct str taken = str_of(rest->at, 0);

	while (taken.len < rest->len && is_wanted((unsigned char)rest->at[taken.len]))
		taken.len++;
	*rest = str_from_index(*rest, taken.len);
	return taken;
}

/* 0 for an unknown unit. */
static int64_t factor_of(const struct unit *units, struct str name)
{
	if (units == time_units && str_equal(name, STR("M")))
		return 0;
	for (; units->names; units++) {
		struct str names = str_from(units->names), known;

		while (str_split(&names, ' ', &known)) {
			if (str_equal_nocase(name, known))
				return units->factor;
		}
	}
	return 0;
}

static bool take_term(struct str *rest, const struct unit *units, struct term *out)
{
	int64_t whole, fraction = 0, divisor = 1;

	if (!value_count(take_while(rest, isdigit), &whole))
		return false;
	if (str_starts_with(*rest, STR("."))) {
		struct str digits;

		*rest = str_from_index(*rest, 1);
		digits = take_while(rest, isdigit);
		if (digits.len > FRACTION_DIGITS_MAX || !value_count(digits, &fraction))
			return false;
		for (size_t i = 0; i < digits.len; i++)
			divisor *= 10;
	}
	take_while(rest, isblank);
	out->factor = factor_of(units, take_while(rest, isalpha));
	take_while(rest, isblank);
	fraction *= out->factor;
	out->is_exact = fraction % divisor == 0;
	return out->factor && !ckd_mul(&whole, whole, out->factor) &&
	       !ckd_add(&out->value, whole, fraction / divisor);
}

/* One or more terms, largest unit first. */
static bool add_terms(struct str text, const struct unit *units, int64_t *sum)
{
	int64_t previous = INT64_MAX;
	struct term term;

	do {
		if (!take_term(&text, units, &term) || !term.is_exact || term.factor >= previous ||
		    ckd_add(sum, *sum, term.value))
			return false;
		previous = term.factor;
	} while (text.len > 0);
	return true;
}

/* What follows the P of an ISO 8601 duration. */
static bool add_iso_terms(struct str text, int64_t *sum)
{
	size_t time = str_find(text, 'T');

	return text.len > 0 &&
	       (time == 0 || add_terms(str_of(text.at, time), iso_date_units, sum)) &&
	       (time == text.len || add_terms(str_from_index(text, time + 1), iso_time_units, sum));
}

bool value_duration(struct str text, int64_t *out_ms)
{
	bool is_valid = true;
	int64_t ms = 0;

	text = str_trim(text);
	if (str_equal_nocase(text, STR("forever")))
		ms = SETTINGS_FOREVER_MS;
	else if (str_starts_with(text, STR("P")))
		is_valid = add_iso_terms(str_from_index(text, 1), &ms);
	else if (!str_equal(text, STR("0")))
		is_valid = add_terms(text, time_units, &ms);
	if (is_valid)
		*out_ms = ms;
	return is_valid;
}

bool value_size(struct str text, int64_t *out_bytes)
{
	struct term term;

	text = str_trim(text);
	if (value_count(text, out_bytes))
		return true;
	if (!take_term(&text, size_units, &term) || text.len > 0 ||
	    (term.factor == 1 && !term.is_exact))
		return false;
	*out_bytes = term.value;
	return true;
}

bool value_count(struct str text, int64_t *out_count)
{
	uint64_t count;

	if (!str_to_u64(text, INT64_MAX, &count))
		return false;
	*out_count = (int64_t)count;
	return true;
}
