/*
 * Notes in tool results (see notice.h).
 *
 * They change only how a replay is presented, after it was decided and recorded. Clients validate
 * structuredContent, so a wrapped tool's gets a note only if that is known to fit its schema.
 */
#include "mcp/write/notice.h"

#include "gate/flow/declared/wording.h"
#include "mcp/protocol/schema.h"
#include "mcp/tools/tools.h"
#include "mcp/write/quote.h"

#include <sys/param.h>

#define NOTICE_FIELD "counterfoil_notice"
#define DISCARDED                                                                                  \
	" This call differs in %.*s, and those values were discarded. If they matter, tell the "   \
	"user."
#define SECOND_WRITE SAME_CALL " may make a second write."

enum { TEXT_MAX = MCP_MESSAGE_MAX };

static struct str tell_model(struct mcp_call *call, struct str result, struct str stored);
/* Adds a first text item. */
static struct str add_to_content(struct editor *editor, struct str result, struct str text);
/* Adds a first member to structuredContent, unless that is no object or has one of this name. */
static struct str add_to_structure(struct editor *editor, struct str result, struct str text);

struct str mcp_notice_mark_replay(struct mcp_call *call, struct str result, struct str stored)
{
	const struct request *request = call->request;
	struct str discarded = request->decided.tolerated;
	struct buf text;

	if (request->decided.verdict != RETRY_REPLAY || request->result.state == STATE_FAILED)
		return result;
	if (mcp_notice_is_for_model(call) &&
	    (discarded.len ||
	     (request_has_business_key(request) && request->policy.action->unique.is_per_content)))
		return tell_model(call, result, stored);
	if (!discarded.len)
		return result;
	buf_init(&text, TEXT_MAX);
	buf_printf(&text,
		   "Counterfoil: this write was already made, so this call was not sent and the "
		   "result above is the earlier call's." DISCARDED,
		   STR_ARG(discarded));
	return mcp_notice_append(call, result, editor_take(&call->editor, &text));
}

bool mcp_notice_is_for_model(const struct mcp_call *call)
{
	return call->session->hello.is_installed && !mcp_enclosing_run(call->session).len &&
	       !call->own && !call->envelope;
}

/* What a probe found or an operator supplied is as old as its write, however late it came. */
static int64_t age_ms(const struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	int64_t made_ms = write->decider && write->sent_ms ? write->sent_ms : write->updated_ms;

	return MAX(env_wall_ms(request->loop->env) - made_ms, 0);
}

static void write_age(struct buf *out, int64_t ms)
{
	static const struct {
		const char *name;
		int64_t ms;
	} units[] = {{"day", 86400000}, {"hour", 3600000}, {"minute", 60000}, {"second", 1000}};
	size_t i = 0;

	while (units[i].ms > 1000 && ms < 2 * units[i].ms)
		i++;
	buf_printf(out, "%lld %s%s ago", (long long)(ms / units[i].ms), units[i].name,
		   ms / units[i].ms == 1 ? "" : "s");
}

/* What became of this call's values, and how to make a second write. */
static void write_consequences(struct buf *out, const struct request *request)
{
	const struct rule_unique *unique = &request->policy.action->unique;

	if (request->decided.tolerated.len)
		buf_printf(out, DISCARDED, STR_ARG(request->decided.tolerated));
	if (!unique->is_per_content || request->decided.is_keyed_retry)
		return;
	if (unique->for_ms)
		buf_printf(out,
			   " An identical call cannot be sent yet. If a second write is wanted, "
			   "tell the user.");
	else
		buf_printf(out, SECOND_WRITE);
}

/* A host may have shown the earlier caller either field, so both are quoted. */
static void write_quotes(struct buf *out, struct editor *editor, struct str stored)
{
	struct str quote = mcp_quote(editor, stored),
		   structured = SPAN_AT(stored, "structuredContent");

	buf_printf(out, "\nIt returned: %.*s", STR_ARG(quote));
	if (structured.len)
		structured =
			mcp_quote(editor, span_put(editor, STR(""), SPAN_PATH("structuredContent"),
						   structured));
	if (structured.len && !str_equal(structured, quote))
		buf_printf(out, "\nIts structured content: %.*s", STR_ARG(structured));
}

static struct str as_error(struct mcp_call *call, struct str result, struct str stored)
{
	struct editor *editor = &call->editor;
	struct buf text;

	buf_init(&text, TEXT_MAX);
	buf_printf(&text, "This write was already made ");
	write_age(&text, age_ms(call->request));
	buf_printf(&text, "%s, so this call was not sent.",
		   call->request->command.operation.is_asked ? ", after its approval" : "");
	write_consequences(&text, call->request);
	buf_printf(&text, " Counterfoil reports this as an error only because the tool's output "
			  "format has no room for this note.");
	write_quotes(&text, editor, stored);
	result = span_put(editor, result, SPAN_PATH("structuredContent"), STR(""));
	result = span_put(editor, result, SPAN_PATH("content"), STR("[]"));
	result = span_put(editor, result, SPAN_PATH("isError"), STR("true"));
	return mcp_result_add_text(editor, result, editor_take(editor, &text));
}

/* A tool that is missing from an unfinished list may have any schema. */
static bool fits_schema(struct mcp_call *call, struct str structured)
{
	unsigned flags = mcp_catalog_flags(call->session, call->tool);
	[[gnu::cleanup(editor_fini)]] struct editor scratch = EDITOR_EMPTY;

	if (flags == TOOL_UNLISTED)
		return call->session->catalog.state != CATALOG_OVERDUE &&
		       call->session->catalog.state != CATALOG_LOADING;
	if (!(flags & TOOL_HAS_OUTPUT_SCHEMA))
		return true;
	return mcp_schema_accepts_member(
		span_parse(&scratch, mcp_catalog_output_schema(call->session, call->tool)),
		span_parse(&scratch, structured), STR(NOTICE_FIELD));
}

static struct str tell_model(struct mcp_call *call, struct str result, struct str stored)
{
	struct editor *editor = &call->editor;
	struct str structured = SPAN_AT(result, "structuredContent"), note, noted;
	bool is_approved = call->request->command.operation.is_asked;
	struct buf text;

	/* What a probe found is already an error if it does not fit the schema. */
	if (str_equal(SPAN_AT(result, "isError"), STR("true")))
		return as_error(call, result, stored);
	buf_init(&text, TEXT_MAX);
	if (is_approved || wording_shows_effect(call->request))
		buf_printf(&text, "This write %s, and was made once, by an earlier call ",
			   is_approved ? "was approved" : "succeeded");
	else
		buf_printf(&text, "This write was completed once, by an earlier call ");
	write_age(&text, age_ms(call->request));
	buf_printf(&text, ". This is its result.");
	write_consequences(&text, call->request);
	note = editor_take(editor, &text);
	noted = add_to_structure(editor, result, note);
	if (structured.len && !str_equal(structured, STR("null")) &&
	    (noted.len == result.len || !fits_schema(call, SPAN_AT(noted, "structuredContent"))))
		return as_error(call, result, stored);
	return add_to_content(editor, noted, note);
}

struct str mcp_notice_prepend(struct mcp_call *call, struct str result, struct str text)
{
	struct str noted = add_to_structure(&call->editor, result, text);

	if (mcp_notice_is_for_model(call) && noted.len != result.len &&
	    fits_schema(call, SPAN_AT(noted, "structuredContent")))
		result = noted;
	return add_to_content(&call->editor, result, text);
}

/* The call may have made other writes, so it never becomes an error. */
struct str mcp_notice_mark_server_replay(struct mcp_call *call, struct str result)
{
	const struct enclosing_call *notes = &call->rpc.enclosing;
	struct buf text;
	struct str note;

	/* A program expects the replay of a write that it has keyed or declared to look
	 * the same. */
	if (!mcp_notice_is_for_model(call) && !notes->is_by_profile)
		return result;
	buf_init(&text, TEXT_MAX);
	buf_printf(&text, "The write %s%s succeeded, and was made once", notes->replay.write,
		   notes->replay.tie == TIE_SHARED ? ", of this call or a parallel one," : "");
	if (!operation_id_equal(&notes->sent, &notes->replay.operation)) {
		buf_printf(&text, ", by an earlier call ");
		write_age(&text,
			  MAX(env_wall_ms(call->session->loop->env) - notes->replayed_ms, 0));
	}
	buf_append_byte(&text, '.');
	if (notes->may_repeat && notes->replay.tie != TIE_SHARED)
		buf_printf(&text, SECOND_WRITE);
	note = editor_take(&call->editor, &text);
	return mcp_notice_is_for_model(call) ? mcp_notice_prepend(call, result, note)
					     : mcp_notice_append(call, result, note);
}

struct str mcp_notice_append(struct mcp_call *call, struct str result, struct str text)
{
	struct editor *editor = &call->editor;
	const char *const *path = SPAN_PATH("structuredContent", NOTICE_FIELD);
	struct str earlier;
	struct buf all;

	result = mcp_result_add_text(editor, result, text);
	if (!call->own)
		return result;
	earlier = span_text(editor, span_at(result, path));
	if (!earlier.len)
		return add_to_structure(editor, result, text);
	buf_init(&all, TEXT_MAX);
	buf_printf(&all, "%.*s\n%.*s", STR_ARG(earlier), STR_ARG(text));
	return span_put(editor, result, path, span_quote(editor, editor_take(editor, &all)));
}

/* Both are objects, or both arrays. */
static struct str concatenate(struct editor *editor, struct str first, struct str second)
{
	struct span_cursor item = {.rest = second};
	struct buf out;

	if (editor->has_failed || !span_opens(second, first.at[0]) || !span_next(&item))
		return first;
	buf_init(&out, first.len + second.len + 1);
	buf_append(&out, first.at, first.len - 1);
	buf_append_byte(&out, ',');
	buf_append_str(&out, str_from_index(second, 1));
	return editor_take(editor, &out);
}

static struct str add_to_content(struct editor *editor, struct str result, struct str text)
{
	struct str first = SPAN_AT(mcp_result_add_text(editor, STR("{}"), text), "content");

	return span_put(editor, result, SPAN_PATH("content"),
			concatenate(editor, first, SPAN_AT(result, "content")));
}

static struct str add_to_structure(struct editor *editor, struct str result, struct str text)
{
	struct str structured = SPAN_AT(result, "structuredContent"), first;

	if (!span_opens(structured, '{') || SPAN_AT(structured, NOTICE_FIELD).len)
		return result;
	first = span_put(editor, STR(""), SPAN_PATH(NOTICE_FIELD), span_quote(editor, text));
	return span_put(editor, result, SPAN_PATH("structuredContent"),
			concatenate(editor, first, structured));
}
