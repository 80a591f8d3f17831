/*
 * Reports the writes that pass through without a record: in a run's report, and in the log.
 *
 * A presumed read is a request that counts as a read only because of its name. A 201 shows that it
 * was a write. It has been sent by then, so its retry is reported but not stopped.
 */
#ifndef GATE_REPORT_PASS_REPORT_H
#define GATE_REPORT_PASS_REPORT_H

#include "gate/gate.h"
#include "gate/policy.h"
#include "gate/run_report.h"

struct pass_report {
	/* The owner fills these, and zeroes the rest. */
	const struct worker *worker;
	struct exchange *exchange;
	const struct policy *policy;
	struct str account;
	bool is_write, is_presumed_read, is_recorded;

	struct hasher content;	 /* the request's head, and the body of a presumed read so far */
	enum report_kind listed; /* why the report calls the write unprotected */
	struct list link;	 /* in recent_writes.presuming */
	bool is_watched;	 /* it is in that list */
	bool is_counted;	 /* a retry that overtook it has reported the duplicate */
};

/* The request is about to be sent. */
void pass_report_begin(struct pass_report *report);

/* A piece of its body that was not collected. */
void pass_report_body(struct pass_report *report, struct str piece);

/* From the call's `head` and `done` events, before the client is told. */
void pass_report_head(struct pass_report *report, const struct call *call);
void pass_report_end(struct pass_report *report, const struct call *call, enum sending sending);

/* Logs the warning `write-unprotected`. */
void pass_report_log(const struct worker *worker, const struct policy *policy,
		     const struct exchange *exchange, const char *why);

#endif
