/* Finds the rules that an operator has written, but that protect nothing. Control thread. */
#ifndef ADMIN_IDLE_RULES_H
#define ADMIN_IDLE_RULES_H

#include "gate/gate.h"
#include "json/json.h"

/*
 * Adds `unmatched_actions`, `unchecked_servers`, `run_only_servers`, `bypassed_profiles` and
 * `edited_files`. Reads each file in use.
 */
void idle_rules_write(const struct gate *gate, struct json_writer *json);

#endif
