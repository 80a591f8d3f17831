/* What the probes of a case did, and whether a recovered response can replace the real one. */
#ifndef DRILL_COMMAND_RECOVERED_H
#define DRILL_COMMAND_RECOVERED_H

#include "drill/command/trace.h"

/* The last probe for the write that met the fault; or NULL. */
const struct trace_event *recovered_last_probe(const struct trace *trace);

/*
 * Compares that probe's result with the response that the fault discarded. Returns a phrase in
 * `mem`, such as "lacks /id". It is empty if nothing is wrong or nothing was recovered.
 * *out_is_false is set if found.body gave a member a wrong value.
 */
struct str recovered_compare(const struct trace *trace, struct arena *mem, bool *out_is_false);

#endif
