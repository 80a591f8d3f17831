/* A task is work that may be started more than once. Each start is an attempt of it. */
#ifndef CORE_TASK_H
#define CORE_TASK_H

#include "base/str.h"

enum { TASK_ID_MAX = 255 };

/* The task and run that a request's headers name. Both are set, or neither. */
struct task_attempt {
	struct str task, attempt;
};

#endif
