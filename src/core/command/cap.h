/*
 * Caps: limits on one account's new writes of an action in a period, and what a request takes from
 * each. Pure; store/logic/pending/caps.h does the counting.
 */
#ifndef CORE_CAP_H
#define CORE_CAP_H

#include "core/command/action.h"

enum { CAPS_MAX = 24, CAP_TEXT = 80 };

/* The numbers are stored; they never change. */
enum cap_period { CAP_MINUTE, CAP_HOUR, CAP_DAY };

struct cap {
	enum cap_period period;
	char currency[4];  /* empty: it counts writes */
	int digits;	   /* of that currency at the action's upstream */
	int64_t limit;	   /* writes, or minor units */
	struct str amount; /* JSON pointer to the money field; or empty */
};

enum cap_fault { CAP_FITS, CAP_NO_AMOUNT, CAP_NEGATIVE, CAP_ABOVE_MAX, CAP_OTHER_CURRENCY };

/* It does not point into the settings, which may be reloaded, so `caps` lack `amount`. */
struct cap_request {
	struct str action;
	size_t count;
	struct cap *caps;
	int64_t amounts[CAPS_MAX]; /* negative: that cap does not apply */
	enum cap_fault fault;	   /* why no period can admit it */
	size_t faulty;		   /* which cap says so */
};

/*
 * For `command`, the tree of command_read() or NULL. *out_request lives in `mem`, and is NULL
 * without an action or caps. 0, FAIL_MEMORY.
 */
[[nodiscard]] int cap_request_of(const struct action *action, const struct json_value *command,
				 struct arena *mem, const struct cap_request **out_request);

/* The action's cap with the same period and currency; or NULL. */
const struct cap *cap_find(const struct action *action, const struct cap *like);

/* When the period that contains `now_ms` ends, in Unix time. */
int64_t cap_period_end(enum cap_period period, int64_t now_ms);
const char *cap_period_name(enum cap_period period);

/* "100 writes per hour", "5000.00 EUR per day". Returns `out`. */
const char *cap_describe(const struct cap *cap, char out[CAP_TEXT]);

#endif
