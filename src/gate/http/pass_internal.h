/* What the files of the pass-through share (see pass.h). */
#ifndef GATE_HTTP_PASS_INTERNAL_H
#define GATE_HTTP_PASS_INTERNAL_H

#include "gate/credential/credential.h"
#include "gate/http/pass.h"
#include "gate/http/pass_record.h"
#include "gate/report/pass_report.h"
#include "gate/upstream/stream_share.h"

enum {
	PASS_UPLOAD_MAX = 256 * 1024,  /* bytes from the client that wait for the service */
	PASS_UPLOAD_HIGH = 128 * 1024, /* over it, the client is paused */
	PASS_LINES_MAX = 256 * 1024,
	TUNNEL_MEMORY = 64 * 1024, /* charged for a tunnel, whose buffers are usually empty */
	TUNNEL_CHECK_MS = 1000,
	ABANDONED_MS = 1000, /* for the body of a response that is only recorded */
	FILTERED_MAX = 64 * 1024 * 1024,
};

struct pass {
	struct worker *worker;
	struct generation *generation;
	struct policy policy;
	enum access access;
	void (*route)(struct worker *worker, struct exchange *exchange); /* see pass_collect() */
	struct exchange *exchange;
	struct str request_id;
	uint64_t account; /* fair_account() of the caller */
	struct call call;
	struct credential_use credential;
	struct buf call_headers;
	struct buf upload;
	struct str peeked; /* the part of a streamed body that goes before `upload` */
	bool is_upload_over, is_upload_broken, is_full, is_call_open, is_finished;
	enum delivery delivery;
	struct caller caller;
	struct loop_sweeper sweeper; /* while the call is open */
	int64_t due_ms; /* monotonic: an abandoned call's or stream's end, or a tunnel's check */
	const char *failure; /* why the response was rejected; or NULL */
	bool wants_tunnel;   /* it counts in worker->tunnels */
	struct stream_share tunnel_share;
	struct str path; /* of a tunnel; normalised, or empty if it cannot be */
	struct pass_report report;
	struct pass_filter *filter; /* or NULL */
	bool is_filtered;

	struct pass_record *record; /* or NULL */
	bool is_recording;	    /* the call is done, and its outcome is being stored */
	bool is_head_due;	    /* the head is the whole response, and waits for that */
	struct str last_piece;	    /* likewise */
	enum sending sending;
};

/* pass_admission.c */
void pass_send_problem(struct pass *pass, struct problem_facts facts, struct str headers);
void pass_answer_problem(struct pass *pass, enum problem problem, const char *detail);
bool pass_is_let_in(struct pass *pass, const struct action *action);

#endif
