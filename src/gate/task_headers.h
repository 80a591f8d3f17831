/*
 * A request with both of these headers belongs to the task that they name, and the attempt is its
 * run. So one worker can serve many jobs. Such a task remembers only named writes.
 */
#ifndef GATE_TASK_HEADERS_H
#define GATE_TASK_HEADERS_H

#include "gate/interception.h"

#define TASK_HEADER    "Counterfoil-Task"
#define ATTEMPT_HEADER "Counterfoil-Attempt"

/* Also for --task. NULL if it is valid, or else a phrase such as "is not valid UTF-8". */
const char *task_id_fault(struct str id);

/* Sets exchange->job, if there is an attempt header. False: reject it with `out_refusal`. */
bool task_headers_read(struct exchange *exchange, struct problem_facts *out_refusal);

/* The same in version 2, where each header also counts alone. */
bool task_headers_read_each(struct exchange *exchange, struct problem_facts *out_refusal);

/* Would a job's task remember this HTTP write? A profile keeps its protection, as under --only. */
bool task_headers_remember(const struct settings *settings, const struct exchange *exchange,
			   const struct action *action);

/* For any other write. False: its task could protect nothing there, so reject it. */
bool task_headers_admit(const struct settings *settings, const struct exchange *exchange,
			struct problem_facts *out_refusal);

/* Does it have only the label, as the requests of the gateway's own clients do? */
bool task_headers_are_label(const struct http_field *fields, size_t count);

#endif
