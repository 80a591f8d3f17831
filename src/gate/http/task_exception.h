/* A task replays the writes that are not idempotent. These are the exceptions of known APIs. */
#ifndef GATE_HTTP_TASK_EXCEPTION_H
#define GATE_HTTP_TASK_EXCEPTION_H

#include "base/str.h"

struct exchange;

/* Is its old response useless to a restart, while sending it again duplicates nothing? */
bool task_exception_runs_again(const struct exchange *exchange);

/* For a profile's edit: is it one that nothing undoes, and that may be refused a second time? */
bool task_exception_is_final_edit(struct str path);

#endif
