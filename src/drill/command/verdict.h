/* Judges one case of a command's drill by its trace. No I/O. */
#ifndef DRILL_COMMAND_VERDICT_H
#define DRILL_COMMAND_VERDICT_H

#include "drill/command/routes.h"

#define VERDICT_RESET_ADVICE                                                                       \
	"Each run must make the same writes. Give --reset a command that restores the test "       \
	"environment."

enum case_ending {
	CASE_ONCE,
	CASE_HELD,
	CASE_ALLOWED,
	CASE_TWICE,
	CASE_MISSING,
	CASE_STUCK,
	CASE_WRONG,
	CASE_UNDONE,
	CASE_NOT_JUDGED
};

struct case_rules {
	bool is_strict, has_check;
	struct str check_failure; /* empty if --check passed */
};

/* Its name and texts. */
struct drill_case_result verdict_case(enum fault fault);

/* Fills the rest of the result, in `mem`. */
void verdict_judge(const struct trace *trace, const struct case_rules *rules, struct arena *mem,
		   struct drill_case_result *result);

/* Only its timeline. */
void verdict_add_events(const struct trace *trace, struct arena *mem,
			struct drill_case_result *result);

/* advice.c: appends what to change, for a route whose `count` led to this ending. */
void advice_write(const struct trace *trace, const struct written_route *route,
		  const struct route_count *count, enum case_ending ending, struct arena *mem,
		  struct buf *out);

/* The same for the response that a probe recovered. */
void advice_write_recovered(const struct trace *trace, struct buf *out);

#endif
