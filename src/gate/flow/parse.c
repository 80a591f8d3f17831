/*
 * A parse tree can be thirty times the size of its text. Only an action reads it again, so any
 * other request frees it at once.
 *
 * Parsing blocks the worker, and a burst of large bodies could do so until other calls time out.
 * They are therefore parsed in time slices, with accounts taking turns. A small write needs several
 * turns of the loop, so it extends the pause after a slice to half of that slice.
 */
#include "gate/flow/parse.h"

#include "base/err.h"

#include <sys/param.h>

enum { DEFLATE_RATIO_MAX = 1032, SMALL_BODY = 512 };
enum { LARGE_BODY = 4096, SLICE_US = 5000, PAUSE_MAX_MS = 250 };

bool parse_is_expensive(const struct request *request)
{
	return request->input.body.len > LARGE_BODY ||
	       request_header(request, STR("Content-Encoding")).len;
}

bool parse_must_wait(struct request *request)
{
	struct parse_queue *queue = &request->worker->parsing;

	if (queue->spent_us < SLICE_US || !parse_is_expensive(request) ||
	    !fair_join(&queue->turns, &request->parse_turn, request->share))
		return false;
	fair_enqueue(&queue->turns, &request->parse_turn);
	return true;
}

static void begin_slice(struct loop_timer *timer)
{
	struct parse_queue *queue = list_entry(timer, struct parse_queue, pause);

	queue->spent_us = 0;
	while (queue->spent_us < SLICE_US) {
		struct fair_ticket *turn = fair_next(&queue->turns);

		if (!turn)
			return;
		fair_leave(&queue->turns, turn);
		flow_wake(list_entry(turn, struct request, parse_turn));
	}
}

static void start_pause(struct parse_queue *queue, struct loop *loop, int64_t us)
{
	loop_timer_start(loop, &queue->pause, MIN(us / 1000 + 1, PAUSE_MAX_MS));
}

void parse_spend(struct parse_queue *queue, struct loop *loop, int64_t us)
{
	if (!queue->pause.expired) {
		fair_init(&queue->turns, 1, 0);
		loop_timer_init(&queue->pause, begin_slice);
	}
	if (!list_is_empty(&queue->pause.link))
		return; /* the request has only joined the queue */
	queue->spent_us += us;
	if (queue->spent_us >= SLICE_US)
		start_pause(queue, loop, queue->spent_us / 16); /* enough for a new connection */
}

void parse_extend_pause(struct request *request)
{
	struct parse_queue *queue = &request->worker->parsing;

	if (queue->spent_us <= SLICE_US || !queue->pause.expired ||
	    request->input.body.len > LARGE_BODY)
		return;
	start_pause(queue, request->loop, queue->spent_us / 2);
	queue->spent_us = SLICE_US; /* only once */
}

/* Ends the slice: otherwise every waiting body is rejected before this one's memory is freed. */
static int reject(struct request *request)
{
	if (parse_is_expensive(request))
		request->worker->parsing.spent_us += SLICE_US;
	return FAIL_MEMORY;
}

static size_t decoded_size_max(const struct fingerprint_request *facts)
{
	if (!facts->content_encoding.len)
		return facts->body.len;
	return facts->body.len < facts->max_body / DEFLATE_RATIO_MAX
		       ? facts->body.len * DEFLATE_RATIO_MAX
		       : facts->max_body;
}

static int parse_in(struct arena *mem, struct request *request,
		    const struct fingerprint_request *facts, struct fingerprint_error *error)
{
	int r;

	memory_set_mode(mem, MEMORY_PARSE);
	r = fingerprint_of(facts, mem, &request->fingerprint, request->reading, error);
	if (memory_set_mode(mem, MEMORY_COUNT))
		return FAIL_MEMORY;
	return r < 0 && mem->has_hit_ceiling ? FAIL_LIMIT : r;
}

static int parse_and_discard(struct request *request, const struct fingerprint_request *facts,
			     struct fingerprint_error *error)
{
	size_t before = memory_charged(request->mem);
	struct arena scratch;
	int r;

	arena_init(&scratch, request->mem->ceiling - request->mem->used);
	scratch.meter = request->mem->meter; /* borrowed */
	r = parse_in(&scratch, request, facts, error);
	scratch.meter = NULL;
	arena_fini(&scratch);
	memory_return(request->mem, memory_charged(request->mem) - before);
	return r;
}

int parse_request(struct request *request, const struct fingerprint_request *facts,
		  struct fingerprint_error *error)
{
	size_t size = decoded_size_max(facts);
	size_t buffers = 2 * size; /* the decompressed text and its canonical form */
	int r;

	if (!memory_reserve(request->mem, buffers))
		return reject(request);
	if (request->reading || size <= SMALL_BODY)
		r = parse_in(request->mem, request, facts, error);
	else
		r = parse_and_discard(request, facts, error);
	/* Inserting the upstream idempotency key will copy the body. */
	memory_return(request->mem, request->policy.downstream_key.field.len ? size : buffers);
	return r == FAIL_MEMORY ? reject(request) : r;
}
