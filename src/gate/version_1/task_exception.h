/* A task replays the writes that are not idempotent. These are the exceptions of known APIs. */
#ifndef GATE_VERSION_1_TASK_EXCEPTION_H
#define GATE_VERSION_1_TASK_EXCEPTION_H

#include "base/str.h"

struct request;

/* Is its old response useless to a restart, while sending it again duplicates nothing? */
bool task_exception_runs_again(const struct request *request);

/* For a profile's edit: may the upstream refuse it when a restarted job sends it again? */
bool task_exception_is_final_edit(struct str method, struct str path);

#endif
