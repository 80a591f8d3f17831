/* An operation's marker as JSON. */
#ifndef GATE_MARKER_JSON_H
#define GATE_MARKER_JSON_H

#include "store/record.h"
#include "json/json.h"

/* The member "marker": what the gateway adds to the request, or why it does not; else null. */
void marker_member_json(struct json_writer *json, const struct store_operation *operation);

#endif
