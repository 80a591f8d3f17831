/* Keeps a Retry-After in an operation's reason (see retry_after.h). */
#include "gate/next/retry_after.h"

#include "base/env.h"
#include "core/command/timestamp.h"

#include <sys/param.h>

#define OF_WRITE "; the write's Retry-After ends at "
#define OF_PROBE "; the probe's Retry-After ends at "
#define DOUBT	 "; the probe is inconclusive: "

enum { TIME_LEN = 24, SUFFIX_LEN = sizeof(OF_WRITE) - 1 + TIME_LEN };

static struct str suffix_of(struct str reason)
{
	struct str end = str_from_index(reason, reason.len - MIN(reason.len, SUFFIX_LEN));
	bool is_wait = str_starts_with(end, STR(OF_WRITE)) || str_starts_with(end, STR(OF_PROBE));

	return is_wait && end.len == SUFFIX_LEN ? end : STR("");
}

int64_t retry_after_end_ms(int seconds, int64_t now_ms)
{
	if (seconds <= 0)
		return 0;
	return now_ms + (int64_t)MIN(seconds, RETRY_AFTER_LIMIT_S) * 1000;
}

struct str retry_after_write(struct str reason, struct retry_after wait, struct arena *mem)
{
	char until[TIME_LEN + 1];
	struct str text;

	reason.len -= suffix_of(reason).len;
	if (!wait.until_ms)
		return reason;
	reason.len -= str_ends_with(reason, STR("."));
	time_format(wait.until_ms, until);
	text = arena_printf(mem, "%.*s%s%s", STR_ARG(reason),
			    wait.is_of_probe ? OF_PROBE : OF_WRITE, until);
	return text.at ? text : reason;
}

struct retry_after retry_after_read(struct str reason, int64_t now_ms)
{
	struct str suffix = suffix_of(reason);
	int64_t until_ms = timestamp_ms(str_from_index(suffix, SUFFIX_LEN - TIME_LEN));

	if (until_ms - now_ms > INT64_C(2000) * RETRY_AFTER_LIMIT_S) /* the clock was set back */
		until_ms = 0;
	return (struct retry_after){until_ms, str_starts_with(suffix, STR(OF_PROBE))};
}

struct str probe_doubt_write(struct str reason, struct str why, struct arena *mem)
{
	struct str text;

	reason.len -= suffix_of(reason).len;
	reason.len = str_index(reason, STR(DOUBT));
	if (!why.len)
		return reason;
	if (!reason.len) /* an empty one could not replace this later */
		reason = STR("the outcome is unknown");
	reason.len -= str_ends_with(reason, STR("."));
	why.len -= str_ends_with(why, STR("."));
	text = arena_printf(mem, "%.*s" DOUBT "%.*s", STR_ARG(reason), STR_ARG(why));
	return text.at ? text : reason;
}

struct str probe_doubt_read(struct str reason)
{
	reason.len -= suffix_of(reason).len;
	return str_from_index(reason, str_index(reason, STR(DOUBT)) + strlen(DOUBT));
}
