/*
 * Pipe: pass an answer on that is too large to keep.
 *
 * It goes through in pieces as the client takes them, while its length and digest grow. The
 * last piece is held back until the operation is settled: so a caller never holds a whole
 * answer that the store does not know of, and a service that breaks off in the middle leaves
 * an operation that is unknown, as with any half answer. How fast the client reads decides
 * nothing: from here on the service has its time limit for each silence, not for the whole.
 */
#include "gate/flow/request.h"

bool step_pipe_begin(struct request *request)
{
	if (!request->is_piped) {
		request->is_piped = true;
		flow_wake_soon(request);
	}
	return false;
}

enum step step_pipe_open(struct request *request, int64_t length)
{
	request->result.status = request->forward.status;
	request->result.outcome = OUTCOME_CREATED;
	if (request->forward.event == EVENT_LOST_SIGHT) {
		request->result.outcome = OUTCOME_UNKNOWN;
		request->result.state = STATE_UNKNOWN;
	} else if (request->forward.event == EVENT_NOT_SENT) {
		request->result.outcome = OUTCOME_NOT_SENT;
		request->result.state = STATE_QUEUED;
	}
	request->result.headers = buf_str(&request->forward.answer_headers);
	request->result.first_headers = buf_str(&request->forward.first_headers);
	request->face->stream->open(request, length);
	loop_timer_start(request->loop, &request->stream_limit,
			 request->policy.settings->limits.stream_timeout_ms);
	forward_be_patient(&request->forward);
	forward_resume(&request->forward);
	return FLOW_WAITS;
}

enum step step_pipe_start(struct request *request)
{
	struct buf *held = &request->forward.answer_body;

	if (held->max < CALL_PIECE_MAX)
		held->max = CALL_PIECE_MAX;
	if (request->forward.event != EVENT_ACCEPTED) /* a job stays running */
		request->result.state =
			request->forward.event == EVENT_SUCCEEDED ? STATE_COMPLETED : STATE_FAILED;
	return step_pipe_open(request, request->forward.declared_length);
}

bool step_pipe_data(struct request *request, struct str piece)
{
	if (request->is_full)
		return false;
	request->is_full =
		!request->face->stream->write(request, buf_str(&request->forward.answer_body));
	buf_clear(&request->forward.answer_body);
	return buf_append_str(&request->forward.answer_body, piece) == 0;
}

void flow_drained(struct request *request)
{
	request->is_full = false;
	if (request->is_call_open)
		forward_resume(&request->forward);
}

enum step step_pipe_finish(struct request *request)
{
	return STEP_SETTLE;
}
