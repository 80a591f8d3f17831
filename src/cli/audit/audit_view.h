/*
 * What verification of an audit log found, for people and for programs.
 */
#ifndef CLI_AUDIT_VIEW_H
#define CLI_AUDIT_VIEW_H

#include "audit/verify/verify.h"
#include "base/buf.h"
#include "store/audit_state.h"

/* Append lines for a person. Refusals show in out->is_spoiled. */
void audit_view_text(const struct verify_report *report, struct buf *out);

/* Append one JSON object and a newline. */
void audit_view_json(const struct verify_report *report, struct buf *out);

/* Print one line for an operation that differs between the log and the store. */
void audit_view_difference(bool is_json, const struct operation_id *id,
			   const struct audit_difference *difference);

#endif
