/*
 * Compares a recovered response with the discarded one (see recovered.h).
 *
 * Values and the lengths of lists are not compared, because a resource changes after it is created.
 */
#include "drill/command/recovered.h"

#include "core/rules/response.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "mcp/protocol/message.h"

enum { NAMED_MAX = 30, NAME_SHOWN = 120, TEXT_MAX = 1024 * 1024 };

struct comparison {
	struct buf out, pointer;
	size_t missing;
};

const struct trace_event *recovered_last_probe(const struct trace *trace)
{
	return trace->probe_event ? &trace->events[trace->probe_event] : NULL;
}

static void add_missing(struct comparison *it, struct str name)
{
	const char *lead = it->missing ? "," : it->out.len ? ", and lacks" : "lacks";

	if (it->missing++ < NAMED_MAX)
		buf_printf(&it->out, "%s %.*s", lead, STR_ARG(str_cut(name, NAME_SHOWN)));
}

static bool has_value(const struct json_value *value)
{
	return response_is_set(value) || value->type == JSON_FALSE;
}

/* The JSON reader's depth limit bounds the recursion. */
static void compare_members(struct comparison *it, const struct json_value *real,
			    const struct json_value *got)
{
	bool is_object = real->type == JSON_OBJECT && real->object.count;
	bool is_list = real->type == JSON_ARRAY;
	size_t len = it->pointer.len;

	if (!is_object && (!got || (has_value(real) &&
				    (!has_value(got) || is_list != (got->type == JSON_ARRAY))))) {
		add_missing(it, len	  ? buf_str(&it->pointer)
				: is_list ? STR("its list")
					  : STR("its body"));
		return;
	}
	for (size_t i = 0; is_object && i < real->object.count; i++) {
		const struct json_member *member = &real->object.members[i];

		buf_printf(&it->pointer, "/%.*s", STR_ARG(str_cut(member->name, NAME_SHOWN)));
		compare_members(it, member->value, json_member(got, member->name));
		it->pointer.len = len;
	}
	for (size_t i = 0; is_list && i < real->array.count && i < got->array.count; i++) {
		buf_printf(&it->pointer, "/%zu", i);
		compare_members(it, real->array.items[i], got->array.items[i]);
		it->pointer.len = len;
	}
}

static void compare_http(struct comparison *it, const struct traced_request *real,
			 const struct traced_request *got, struct arena *mem)
{
	const struct json_value *json =
		response_json(real->response_type, real->response, mem, NULL);

	if (real->status && got->status != real->status)
		buf_printf(&it->out, "has status %d instead of %d", got->status, real->status);
	if (json)
		compare_members(it, json,
				response_json(real->response_type, got->response, mem, NULL));
	else if (real->response.len && str_contains(real->response_type, STR("xml")) &&
		 !str_starts_with(str_trim(got->response), STR("<")))
		add_missing(it, STR("its XML body"));
}

/* A probe finds a whole tool result or only its content. `delivered` is what a client got. */
static void compare_tool(struct comparison *it, struct str real, struct str found,
			 struct str delivered, struct arena *mem)
{
	const struct json_value *wanted =
		tool_call_content(response_json(STR(""), real, mem, NULL), mem);
	bool is_structured = SPAN_AT(delivered, "structuredContent").len > 0;
	const struct json_value *got =
		response_json(STR(""), is_structured ? delivered : found, mem, NULL);
	const struct json_value *content = tool_call_content(got, mem);

	if (str_equal(SPAN_AT(delivered, "isError"), STR("true")))
		buf_printf(&it->out, "is an error (isError), since it is not known to fit the "
				     "tool's outputSchema");
	else if (delivered.len && SPAN_AT(real, "structuredContent").len && !is_structured)
		add_missing(it, STR("structuredContent"));
	if (wanted)
		compare_members(it, wanted, content ? content : got);
}

struct str recovered_compare(const struct trace *trace, struct arena *mem)
{
	const struct trace_event *probe = recovered_last_probe(trace);
	const struct trace_event *write = &trace->events[trace->fault_event];
	struct comparison it = {0};
	struct arena scratch;

	if (!probe || probe->finding != PROBE_FOUND || write->is_refused)
		return STR("");
	arena_init(&scratch, TRACE_PARSE_MEMORY);
	buf_init(&it.out, TEXT_MAX);
	buf_init(&it.pointer, TEXT_MAX);
	if (write->request.kind == TRACED_TOOL)
		compare_tool(&it, write->request.response, probe->request.response,
			     trace->tool_result, &scratch);
	else
		compare_http(&it, &write->request, &probe->request, &scratch);
	if (it.missing > NAMED_MAX)
		buf_printf(&it.out, " and %zu more", it.missing - NAMED_MAX);
	buf_fini(&it.pointer);
	arena_fini(&scratch);
	return text_take(&it.out, mem);
}
