/* How an operation was repeated, as members of its JSON for operators. */
#ifndef GATE_VIEW_REPEATS_JSON_H
#define GATE_VIEW_REPEATS_JSON_H

#include "store/history.h"
#include "json/json.h"

void repeats_members_json(struct json_writer *json, const struct store_repeats *repeats);

#endif
