/*
 * The worker's part of `unique.confirm`; store/logic/confirm/rule.c has the rule.
 *
 * claim.c describes the request, and generated.c finds its times and UUIDs. If earlier writes stop
 * it, review.c waits for them and scans, list.c words them, and refusal.c answers. note.c stores
 * what the client has learnt.
 */
#ifndef GATE_FLOW_CONFIRM_H
#define GATE_FLOW_CONFIRM_H

#include "gate/flow/declared/declared.h"

/* It lives in the request's memory, from the first STORE_UNCONFIRMED on. */
struct confirmation {
	unsigned rounds;
	bool has_loose_key;
	struct review_step *step; /* during STEP_CONFIRM */

	/* Of the last review. */
	struct str list;
	bool lists_one, lists_identical;
	struct write_scan *identical_scan; /* or NULL */
};

/* claim.c */

/* Completes any claim in request->command. False: it has refused the request instead. */
bool confirm_add_to_claim(struct request *request);

/* generated.c */

/* Sets loose_key and uuids of its claim, if it has times or UUIDs. False: no memory. */
[[nodiscard]] bool generated_find(struct request *request);

/* Sets `content` and `shape`. False: no memory. */
[[nodiscard]] bool generated_describe(const struct request *request, struct task_place *place);

/* Appends a digest of each UUID in `text` that `out` lacks, while there is room. */
void generated_add_uuids(struct str text, struct buf *out);

/* review.c */

/* After STORE_UNCONFIRMED. */
enum step confirm_begin(struct request *request);

/* Is the request held until that earlier write ends? */
bool confirm_awaits(const struct request *request, const struct operation_id *write);

/* Sets the limits in request->declared->wait. Only the first call counts. */
void confirm_begin_wait(struct request *request);

/* refusal.c */

/* CONFIRM_REFUSE. */
enum step confirm_refuse(struct request *request);

/* Its tool call has had a list, so the server's own retry is no decision of the model. */
void confirm_refuse_again(struct request *request);

/* The identical write can still appear for so long, which is more than the request can wait. */
enum step confirm_postpone(struct request *request, int64_t left_ms);

/* The list's first line. */
const char *confirm_heading(const struct confirm_list *list, bool has_identical);

/* note.c. request->notes counts those that are being stored. */

/* Just before its response, and once that has been delivered or lost. */
void confirm_prepare_note(struct request *request);
bool confirm_has_note(const struct request *request);
void confirm_store_note(struct request *request);

/* The client of a running write has stopped waiting. `is_told`: it was told that the write runs. */
void confirm_note_left(struct request *request, bool is_told);

#endif
