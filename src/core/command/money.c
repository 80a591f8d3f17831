/*
 * Money, exactly.
 *
 * An amount in major units is moved by the currency's exponent to the left of the point and has
 * to be whole then; nothing is rounded. Zeros that pad a text, as in "19.9900", do not
 * count, unless the point could be a thousands separator: "49.000" is rejected. A JSON number is a
 * value, not a spelling: 49, 49.0 and 49.000 cannot be told apart once read, and all are 49
 * dollars.
 *
 * The amount's form is judged before its currency, so that a caller who has found the currency
 * wanting elsewhere still learns of a second mistake.
 */
#include "core/command/money.h"

#include "core/command/action.h"
#include "core/command/currencies.h"
#include "core/name_words.h"

#include <stdckdint.h>

enum { CODE_LENGTH = 3, SCALE_MAX = 4, POINT_MAX = 32 };

/* A text that is a plain decimal: what stands before and after the point. */
struct plain {
	bool is_negative;
	struct str whole;
	struct str fraction;
};

static bool read_plain(struct str text, struct plain *out_plain);
static enum money_fault find_currency(struct str currency, const struct currency_digits *digits,
				      struct money *out_money, int *out_exponent);
static bool add_digits(struct str digits, int64_t *sum);

static bool could_be_grouped(const struct plain *plain)
{
	return plain->fraction.len == 3 && plain->whole.len <= 3 && plain->whole.at[0] != '0';
}

enum money_fault money_from_text(struct str text, struct str currency,
				 const struct currency_digits *digits, bool is_major,
				 struct money *out_money)
{
	static const char zeros[SCALE_MAX + 1] = "0000";
	struct plain plain;
	struct money money;
	enum money_fault fault;
	size_t scale;
	int exponent;

	if (!read_plain(text, &plain))
		return MONEY_NO_AMOUNT;
	fault = find_currency(currency, digits, &money, &exponent);
	if (fault != MONEY_FINE)
		return fault;
	scale = is_major ? (size_t)exponent : 0;
	for (size_t i = scale; i < plain.fraction.len; i++) {
		if (plain.fraction.at[i] != '0')
			return MONEY_TOO_FINE;
	}
	if (plain.fraction.len > scale && could_be_grouped(&plain))
		return MONEY_AMBIGUOUS;
	plain.fraction = str_cut(plain.fraction, scale);
	money.minor_units = 0;
	if (!add_digits(plain.whole, &money.minor_units) ||
	    !add_digits(plain.fraction, &money.minor_units) ||
	    !add_digits(str_of(zeros, scale - plain.fraction.len), &money.minor_units))
		return MONEY_TOO_LARGE;
	if (plain.is_negative)
		money.minor_units = -money.minor_units;
	*out_money = money;
	return MONEY_FINE;
}

enum money_fault money_from_number(const struct json_number *number, struct str currency,
				   const struct currency_digits *digits, bool is_major,
				   struct money *out_money)
{
	struct json_number scaled = *number;
	struct money money;
	int exponent;
	enum money_fault fault = find_currency(currency, digits, &money, &exponent);

	if (fault != MONEY_FINE)
		return fault;
	if (scaled.point > POINT_MAX)
		return MONEY_TOO_LARGE;
	if (is_major && scaled.digits.len)
		scaled.point += exponent;
	if (scaled.digits.len && scaled.point < (int32_t)scaled.digits.len)
		return MONEY_TOO_FINE;
	if (!json_number_to_i64(&scaled, &money.minor_units) || money.minor_units == INT64_MIN)
		return MONEY_TOO_LARGE;
	*out_money = money;
	return MONEY_FINE;
}

static bool to_upper(struct str currency, char out_code[CODE_LENGTH + 1])
{
	if (currency.len != CODE_LENGTH)
		return false;
	for (size_t i = 0; i < CODE_LENGTH; i++) {
		char c = ascii_lower(currency.at[i]);

		if (c < 'a' || c > 'z')
			return false;
		out_code[i] = (char)(c - 'a' + 'A');
	}
	out_code[CODE_LENGTH] = '\0';
	return true;
}

int money_digits(const struct currency_digits *digits, struct str currency)
{
	for (size_t i = 0; digits && i < digits->count; i++) {
		if (str_equal_nocase(digits->overrides[i].code, currency))
			return digits->overrides[i].digits;
	}
	return money_exponent(currency);
}

int money_exponent(struct str currency)
{
	char code[CODE_LENGTH + 1];

	if (!to_upper(currency, code))
		return -1;
	for (size_t i = 0; i < currency_group_count; i++) {
		if (name_is_exactly_among(str_of(code, CODE_LENGTH), currency_groups[i].codes))
			return currency_groups[i].exponent;
	}
	return -1;
}

static enum money_fault find_currency(struct str currency, const struct currency_digits *digits,
				      struct money *out_money, int *out_exponent)
{
	out_money->digits = digits;
	*out_exponent = money_digits(digits, currency);
	if (*out_exponent == -2)
		return MONEY_NO_MINOR_UNIT;
	if (*out_exponent < 0 || !to_upper(currency, out_money->currency))
		return MONEY_UNKNOWN_CURRENCY;
	return MONEY_FINE;
}

static bool are_digits(struct str text)
{
	return text.len > 0 && str_is_within(text, '0', '9');
}

/* Digits with an optional minus sign and fraction. */
static bool read_plain(struct str text, struct plain *out_plain)
{
	size_t point;

	out_plain->is_negative = str_starts_with(text, STR("-"));
	text = str_from_index(text, out_plain->is_negative ? 1 : 0);
	point = str_find(text, '.');
	out_plain->whole = str_of(text.at, point);
	out_plain->fraction = str_from_index(text, point + 1);
	if (!are_digits(out_plain->whole))
		return false;
	return point == text.len || are_digits(out_plain->fraction);
}

/* Write more digits behind those of *sum; false when it grows over INT64_MAX. */
static bool add_digits(struct str digits, int64_t *sum)
{
	for (size_t i = 0; i < digits.len; i++) {
		if (ckd_mul(sum, *sum, 10) || ckd_add(sum, *sum, digits.at[i] - '0'))
			return false;
	}
	return true;
}

/* Digit by digit, from the last one on. */
void money_format(int64_t minor_units, int exponent, char out[MONEY_TEXT])
{
	uint64_t amount = minor_units < 0 ? 0 - (uint64_t)minor_units : (uint64_t)minor_units;
	char text[MONEY_TEXT];
	size_t at = MONEY_TEXT;

	if (exponent > SCALE_MAX)
		exponent = 0;
	text[--at] = '\0';
	for (int i = 0; amount > 0 || i == 0 || i <= exponent; i++) {
		if (i > 0 && i == exponent)
			text[--at] = '.';
		text[--at] = (char)('0' + amount % 10);
		amount /= 10;
	}
	if (minor_units < 0)
		text[--at] = '-';
	memcpy(out, text + at, MONEY_TEXT - at);
}
