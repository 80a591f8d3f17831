/*
 * Gives the recorder an HTTP write that passes through.
 *
 * The record begins once the body has passed, because its digest finds repeats. It ends with the
 * upstream call. Neither can stop the write: what finds no memory is left out.
 */
#ifndef GATE_HTTP_PASS_RECORD_H
#define GATE_HTTP_PASS_RECORD_H

#include "gate/report/recorder.h"

struct pass_record;

/* In the exchange's memory, or NULL. pass_record_end() must follow. */
struct pass_record *pass_record_new(struct worker *worker, struct exchange *exchange,
				    const struct policy *policy, const struct caller *caller,
				    struct str request_id);

/*
 * Under the gateway's credential all accounts are one to the upstream, which could replay one's
 * response to another. So this binds a key in `lines` that is not random to its account.
 */
void pass_record_scope_key(const struct policy *policy, struct str account, struct buf *lines);

/* A further piece of a streamed request, and the end of any request. */
void pass_record_upload(struct pass_record *record, struct str piece);
void pass_record_begin(struct pass_record *record);

/* A piece of the response. Returns the length so far. */
uint64_t pass_record_download(struct pass_record *record, struct str piece);

/* False: there is nothing to wait for, and `done` is not called. */
bool pass_record_end(struct pass_record *record, const struct call *call, enum sending sending,
		     recording_done done, void *owner);

#endif
