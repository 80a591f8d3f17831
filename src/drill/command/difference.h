/* Names the fields in which a case's repeat differed from the write that it repeated. No I/O. */
#ifndef DRILL_COMMAND_DIFFERENCE_H
#define DRILL_COMMAND_DIFFERENCE_H

#include "drill/command/routes.h"

/* Texts live in `mem`, and are empty if there is nothing to name. */
struct repeat_difference {
	struct str fields; /* as may_differ takes them: "run_id, /0/headers/Run" */
	struct str all;	   /* with what may_differ cannot list: "run_id, its path" */
	bool is_compared;  /* a repeat was found */
};

struct repeat_difference difference_of_repeat(const struct trace *trace,
					      const struct written_route *route, struct arena *mem);

#endif
