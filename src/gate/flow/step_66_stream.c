/*
 * Stream: forward a successful response as it arrives.
 *
 * The response is still collected for replay. Its last record and the end of the HTTP message are
 * held until the outcome is durable, so a client never sees a complete stream that the store does
 * not know about. From here on the timeout limits silence, not the total duration.
 *
 * Many ordinary responses have no length either. Unless its media type names a stream, a response
 * becomes one only if it is still unfinished after a moment, so that a quick one keeps its final
 * Operation-State.
 */
#include "gate/flow/request.h"

#include "gate/upstream/success.h"

#include <sys/param.h>

enum { HELD_MAX = 4 * 1024 * 1024 }; /* of a larger record, only the end is held back */
enum { ABANDONED_TIMEOUTS = 10 };    /* how long a stream may go on without its client */
enum { BUFFERED_MS = 250 };

/*
 * Counterfoil's own clients return a response only when it is complete. They take its outcome from
 * Operation-State, except for server-sent events, where a clean end means success.
 */
bool step_stream_has_own_client(const struct request *request)
{
	struct str agent = request_header(request, STR("User-Agent"));

	if (agent.len)
		return str_starts_with(agent, STR("counterfoil/"));
	return request->input.task.len > 0;
}

static bool begin_stream(struct request *request)
{
	request->is_stream = true;
	success_apply(&request->forward);
	return step_pipe_begin(request);
}

static void keep_buffering(struct request *request)
{
	forward_be_patient(&request->forward);
	loop_timer_start(request->loop, &request->stream_limit,
			 request->policy.settings->limits.stream_timeout_ms);
	loop_timer_start(request->loop, &request->abandoned,
			 ABANDONED_TIMEOUTS * policy_timeout_ms(&request->policy));
}

static void stop_buffering(struct loop_timer *timer)
{
	struct request *request = list_entry(timer, struct request, buffering);

	if (request->is_piped)
		return;
	if (step_stream_has_own_client(request)) {
		if (request->scanner.format != STREAM_JSON)
			keep_buffering(request);
		return;
	}
	if (request->scanner.format == STREAM_JSON) {
		request->awaits_record = true;
		stream_scan(&request->scanner, buf_str(&request->forward.answer_body));
	}
	if (!request->awaits_record || request->scanner.records > 1)
		(void)begin_stream(request);
}

/* An endless stream would otherwise hold its upstream connection for ever. */
static void cut_off(struct loop_timer *timer)
{
	forward_time_out(&list_entry(timer, struct request, abandoned)->forward);
}

static void time_out(struct loop_timer *timer)
{
	forward_time_out(&list_entry(timer, struct request, stream_limit)->forward);
}

void step_stream_init(struct request *request)
{
	loop_timer_init(&request->buffering, stop_buffering);
	loop_timer_init(&request->abandoned, cut_off);
	loop_timer_init(&request->stream_limit, time_out);
}

void step_stream_stop(struct request *request)
{
	loop_timer_cancel(&request->buffering);
	loop_timer_cancel(&request->abandoned);
	loop_timer_cancel(&request->stream_limit);
}

static void start_scanner(struct request *request)
{
	stream_scan_fini(&request->scanner);
	stream_scan_start(&request->scanner, buf_str(&request->forward.answer_headers),
			  request->forward.declared_length);
}

/* No rule can read server-sent events, because they are not JSON. */
static bool must_buffer(const struct request *request)
{
	const struct action *action = request->policy.action;

	if (request->forward.status >= 300 || request->forward.status == 204)
		return true;
	return request->scanner.format != STREAM_EVENTS && action &&
	       (response_is_read(action) || action->inbox.is_declared);
}

static bool observe_head(struct request *request)
{
	enum stream_format format;

	start_scanner(request);
	format = request->scanner.format;
	if (format == STREAM_NONE || must_buffer(request))
		return true;
	if (format == STREAM_EVENTS ||
	    (format == STREAM_LINES && request->forward.declared_length < 0 &&
	     !step_stream_has_own_client(request)))
		return begin_stream(request);
	loop_timer_start(request->loop, &request->buffering, BUFFERED_MS);
	return true;
}

static void pass_on(struct request *request, struct str piece)
{
	struct buf *events = &request->held_events;
	size_t held;

	if (buf_append_str(events, piece) != 0) {
		request->face->stream->end(request, false);
		return;
	}
	stream_scan(&request->scanner, piece);
	held = request->scanner.held < HELD_MAX ? request->scanner.held : HELD_MAX;
	request->is_full =
		!request->face->stream->write(request, str_of(events->at, events->len - held));
	buf_consume(events, events->len - held);
}

static bool stream_data(struct request *request, struct str piece)
{
	if ((request->is_gone || request->is_answered) && list_is_empty(&request->abandoned.link))
		loop_timer_start(request->loop, &request->abandoned,
				 MAX(policy_timeout_ms(&request->policy),
				     ABANDONED_TIMEOUTS * policy_wait_ms(&request->policy)));
	if (request->is_full)
		return false;
	pass_on(request, piece);
	return true;
}

bool step_stream_observe(struct forward *forward, struct str piece)
{
	struct request *request = forward->owner;

	if (request->step == STEP_STREAM)
		return stream_data(request, piece);
	if (!piece.len)
		return observe_head(request);
	if (request->awaits_record && !request->is_piped) {
		stream_scan(&request->scanner, piece);
		return request->scanner.records <= 1 || begin_stream(request);
	}
	return !request->is_stream;
}

enum step step_stream_start(struct request *request)
{
	struct str collected = buf_str(&request->forward.answer_body);
	enum step next = step_pipe_open(request, -1);

	buf_init(&request->held_events, HELD_MAX + CALL_PIECE_MAX);
	start_scanner(request);
	while (collected.len) {
		size_t len = collected.len < CALL_PIECE_MAX ? collected.len : CALL_PIECE_MAX;

		pass_on(request, str_of(collected.at, len));
		collected = str_from_index(collected, len);
	}
	return next;
}

enum step step_stream_finish(struct request *request)
{
	return STEP_SETTLE;
}
