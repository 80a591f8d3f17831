/* STEP_CONFIRM shows a model the writes that its request may repeat in other words. */
#ifndef GATE_FLOW_CONFIRM_H
#define GATE_FLOW_CONFIRM_H

#include "gate/flow/request.h"

/* Completes the claim in request->command. False: it has refused the request instead. */
bool confirm_add_to_claim(struct request *request);

/* After STORE_UNCONFIRMED. */
enum step confirm_begin(struct request *request);

/* As the request enters STEP_ANSWER. True: another rule refuses it once, and that needs the list.
 */
bool confirm_precedes_answer(struct request *request);

/* Is the request held until that earlier write ends? */
bool confirm_awaits(const struct request *request, const struct operation_id *write);

/* Its client has left without a result. request->is_noting_left is set until that is stored. */
void confirm_note_left(struct request *request);

#endif
