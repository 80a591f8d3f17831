/*
 * Pairs a route's last write before the fault with the later write that is most like it.
 *
 * A second start makes all of its writes again, so only that start's writes are candidates. A new
 * write of the first start may be just as close, and its differences identify it.
 */
#include "drill/command/difference.h"

#include "base/terminal.h"
#include "core/rules/declared/field_digests.h"
#include "core/text.h"
#include "drill/command/snippet.h"

enum { CANDIDATES_MAX = 1000, TEXT_MAX = 64 * 1024 };

static bool is_accepted_on(const struct trace *trace, const struct written_route *route,
			   size_t index)
{
	const struct trace_event *event = &trace->events[index];

	return event->kind == TRACE_SENT && !event->is_refused &&
	       routes_find(trace->routes, &event->request) == route;
}

/* Returns how many there are. A body that the trace did not keep has no fields to compare. */
static size_t compare(const struct traced_request *one, const struct traced_request *other,
		      struct arena *mem, struct differences *out)
{
	static const struct action no_action;
	struct payload payloads[] = {one->payload, other->payload};
	const struct field_source sources[] = {
		{&no_action, &payloads[0], .memory_max = TRACE_PARSE_MEMORY},
		{&no_action, &payloads[1], .memory_max = TRACE_PARSE_MEMORY}};

	if (one->body_len != one->payload.body.len || other->body_len != other->payload.body.len)
		return SIZE_MAX;
	payload_read(&payloads[0], mem);
	payload_read(&payloads[1], mem);
	if (field_differences(&sources[0], &sources[1], mem, out) != 0)
		return SIZE_MAX;
	return out->count + !str_equal(one->path, other->path);
}

static struct repeat_difference describe(const struct differences *list, bool has_other_path,
					 struct arena *mem)
{
	struct buf fields, all;

	buf_init(&fields, TEXT_MAX);
	buf_init(&all, TEXT_MAX);
	buf_append_str(&all, has_other_path ? STR("its path") : STR(""));
	for (size_t i = 0; i < list->count && i < DIFFERENCES_NAMED_MAX; i++) {
		struct str name = list->names[i];

		buf_append_str(&all, all.len ? STR(", ") : STR(""));
		terminal_append(&all, name.len ? name : STR("its whole body"));
		if (!name.len)
			continue;
		buf_append_str(&fields, fields.len ? STR(", ") : STR(""));
		terminal_append(&fields, snippet_item(name, mem));
	}
	buf_append_str(&all, list->count > DIFFERENCES_NAMED_MAX ? STR(" and more") : STR(""));
	return (struct repeat_difference){text_take(&fields, mem), text_take(&all, mem)};
}

struct repeat_difference difference_of_repeat(const struct trace *trace,
					      const struct written_route *route, struct arena *mem)
{
	struct repeat_difference closest = {STR(""), STR("")};
	const struct traced_request *first = NULL;
	size_t fewest = SIZE_MAX, tried = 0;

	for (size_t i = 0; trace->has_fired && i <= trace->fault_event; i++)
		first = is_accepted_on(trace, route, i) ? &trace->events[i].request : first;
	for (size_t i = trace->start_event > trace->fault_event ? trace->start_event
								: trace->fault_event + 1;
	     first && i < trace_count(trace) && tried < CANDIDATES_MAX; i++) {
		const struct traced_request *later = &trace->events[i].request;
		struct differences list;
		struct arena scratch;
		size_t count;

		if (!is_accepted_on(trace, route, i))
			continue;
		tried++;
		arena_init(&scratch, TRACE_PARSE_MEMORY);
		count = compare(first, later, &scratch, &list);
		if (count < fewest) {
			fewest = count;
			closest = describe(&list, !str_equal(first->path, later->path), mem);
		}
		arena_fini(&scratch);
	}
	return closest;
}
