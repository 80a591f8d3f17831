/*
 * Finds the most alike pair of a route's writes, of which one came before the fault and one after.
 *
 * Two different writes of one start may share a value that the next start generates anew. Their
 * difference identifies them and must not be named, so after a restart they are not paired.
 */
#include "drill/command/difference.h"

#include "base/terminal.h"
#include "core/rules/declared/field_digests.h"
#include "core/text.h"
#include "drill/command/shape.h"
#include "drill/command/snippet.h"

enum { PAIRS_MAX = 2000, TEXT_MAX = 64 * 1024 };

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
	struct traced_request sent[] = {*one, *other};
	struct payload payloads[2];
	const struct field_source sources[] = {
		{&no_action, &payloads[0], .memory_max = TRACE_PARSE_MEMORY},
		{&no_action, &payloads[1], .memory_max = TRACE_PARSE_MEMORY}};

	if (one->body_len != one->payload.body.len || other->body_len != other->payload.body.len)
		return SIZE_MAX;
	if (one->client_body.len && other->client_body.len) {
		sent[0].payload.body = one->client_body;
		sent[1].payload.body = other->client_body;
	}
	payloads[0] = shape_payload(&sent[0], mem);
	payloads[1] = shape_payload(&sent[1], mem);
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
	return (struct repeat_difference){text_take(&fields, mem), text_take(&all, mem), true};
}

static bool may_repeat(const struct trace *trace, size_t earlier, size_t later)
{
	return earlier == trace->fault_event || later >= trace->start_event;
}

struct repeat_difference difference_of_repeat(const struct trace *trace,
					      const struct written_route *route, struct arena *mem)
{
	struct repeat_difference closest = {STR(""), STR("")};
	size_t fewest = SIZE_MAX, pairs = 0;

	for (size_t i = trace->fault_event + 1; i < trace_count(trace) && pairs < PAIRS_MAX; i++) {
		const struct traced_request *later = &trace->events[i].request;

		if (!trace->has_fired || !is_accepted_on(trace, route, i))
			continue;
		for (size_t j = 0; j <= trace->fault_event; j++) {
			const struct traced_request *earlier = &trace->events[j].request;
			struct differences list;
			struct arena scratch;
			size_t count;

			if (!is_accepted_on(trace, route, j) || !may_repeat(trace, j, i))
				continue;
			pairs++;
			arena_init(&scratch, TRACE_PARSE_MEMORY);
			count = compare(earlier, later, &scratch, &list);
			if (count < fewest) {
				fewest = count;
				closest = describe(&list, !str_equal(earlier->path, later->path),
						   mem);
			}
			arena_fini(&scratch);
		}
	}
	return closest;
}
