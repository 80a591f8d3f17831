/*
 * Reading an upstream's `currency_digits`: {IDR: 0, ISK: 2}.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "core/command/money.h"

enum { DIGITS_MAX = 4, CODE_LENGTH = 3 };

static bool is_currency(struct str code)
{
	return strspn(code.at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == CODE_LENGTH &&
	       money_exponent(code) >= 0;
}

int read_currency_digits(struct reading *reading, const struct setting *setting,
			 struct currency_digits *member, const struct node *map)
{
	struct arena *mem = &reading->settings->mem;

	member->overrides = arena_zalloc(mem, (map->count + 1) * sizeof(*member->overrides));
	if (!member->overrides)
		return fail(FAIL_MEMORY);
	for (const struct node *key = map->first; key; key = key->next) {
		struct str code = arena_str(mem, key->text);
		uint64_t digits;

		if (!code.at)
			return fail(FAIL_MEMORY);
		if (key->is_refused || key->value->is_refused)
			continue;
		if (!is_currency(code))
			value_report(reading, setting, key->place,
				     "use an upper-case ISO 4217 code, such as IDR",
				     "contains the unknown currency `%s`", QUOTE(code));
		else if (!str_to_u64(key->value->text, DIGITS_MAX, &digits))
			value_report(reading, setting, key->value->place,
				     "use an integer from 0 to 4",
				     "has an invalid number of decimal places for %s", code.at);
		else if (!read_is_duplicate(reading, map, key))
			member->overrides[member->count++] =
				(struct currency_override){code, (int)digits};
	}
	return 0;
}
