/*
 * The text of a tool call's refusal  (see refusal_text.h).
 *
 * A model reads it. One that ends by itself addresses no operator, and has at most three lines and
 * BRIEF_MAX characters before the response that it quotes. That comes last.
 */
#include "mcp/write/refusal_text.h"

#include "gate/flow/declared/wording.h"
#include "mcp/write/quote.h"

#include <sys/param.h>

enum { TEXT_MAX = 2 * MCP_MESSAGE_MAX, BRIEF_MAX = 400, FACTS_MAX = 110 };

static void write_approval(struct buf *out, struct mcp_call *call, const char *id);
static void write_refusal(struct buf *out, struct mcp_call *call,
			  const struct request_result *result, const char *id);

struct str mcp_describe_refusal(struct mcp_call *call, struct request_result result, const char *id)
{
	struct str evidence = result.problem.evidence;
	struct buf out;

	if (call->request)
		wording_complete(call->request, &result);
	result.problem.is_for_client = true;
	result.problem.evidence = STR("");
	buf_init(&out, TEXT_MAX);
	if (result.problem.problem == PROBLEM_APPROVAL_PENDING)
		write_approval(&out, call, id);
	else
		write_refusal(&out, call, &result, id);
	buf_append_str(&out, evidence);
	return editor_take(&call->editor, &out);
}

static struct str quote(struct mcp_call *call, const struct store_answer *answer)
{
	return answer->is_kept ? mcp_quote_line(&call->editor, mcp_shown_answer(call, answer))
			       : STR("");
}

/* `reserved` bytes follow, besides a quote. */
static void add_if_it_fits(struct buf *out, struct str sentence, size_t reserved)
{
	if (sentence.len && out->len + 1 + sentence.len + reserved <= BRIEF_MAX)
		buf_printf(out, " %.*s", STR_ARG(sentence));
}

/* The command is never cut, so a long data directory leaves less room for advice. */
static void write_approval(struct buf *out, struct mcp_call *call, const char *id)
{
	const struct request *request = call->request;
	const struct store_operation *earlier =
		request->command.result == 0 ? store_found(&request->command)->earlier_unknown
					     : NULL;
	struct str time = wording_fetch_time(request), error = STR("");
	[[gnu::cleanup(buf_fini)]] struct buf rest = {.max = TEXT_MAX};

	buf_printf(&rest,
		   " Counterfoil: approval-pending.\nDo not approve it yourself. "
		   "Ask the user to run: counterfoil approve %s",
		   id);
	mcp_write_data_option(&rest, call);
	if (earlier) {
		/* Stored data needs a checked credential, which the next call will have. */
		error = step_check_is_due(request) ? error : quote(call, &earlier->answer);
		buf_printf(&rest, "\nCheck first whether the earlier call %s made it.%s",
			   FORMAT_ID(&earlier->id), error.len ? " It returned: " : "");
	}
	buf_printf(out, "This write is waiting for approval.");
	add_if_it_fits(out, STR("Repeat it later for its result."), rest.len);
	if (time.len)
		add_if_it_fits(out,
			       arena_printf(request->mem,
					    "Do that within %.*s after the write is made, or you "
					    "ask for a second write.",
					    STR_ARG(time)),
			       rest.len);
	add_if_it_fits(out, STR("Do not work around the approval."), rest.len);
	add_if_it_fits(out, STR("Once approved, it is sent."), rest.len);
	buf_printf(out, "%.*s%.*s", STR_ARG(buf_str(&rest)), STR_ARG(error));
	out->is_spoiled |= rest.is_spoiled;
}

static bool tells_unknown(const struct mcp_call *call, enum problem problem)
{
	return problem_is_unknown(problem) ||
	       (problem == PROBLEM_POSSIBLE_REPEAT && call->request->result.state == STATE_UNKNOWN);
}

/* Why the write is unknown, unless the problem's detail has the probe's reason; or empty. */
static struct str reason_of(const struct mcp_call *call, enum problem problem)
{
	return tells_unknown(call, problem) && !call->request->probe_doubt.len
		       ? call->request->command.operation.reason
		       : STR("");
}

/*
 * An HTTP client finds these in the problem's other fields, or in the upstream's response.
 * Returns the quote, whose label ends `out`.
 */
static struct str write_facts(struct buf *out, struct mcp_call *call,
			      const struct request_result *result, const char *id)
{
	enum problem problem = result->problem.problem;
	const struct request *request = call->request;
	struct str quoted = STR("");
	bool is_own = false;

	buf_printf(out, " Counterfoil: %s", problem_kind(problem)->slug);
	if (result->has_operation)
		buf_printf(out, " (operation %s)", id);
	buf_printf(out, ".");
	mcp_write_lock_holder(out, &result->problem);
	if (problem == PROBLEM_POSSIBLE_REPEAT && !result->has_operation)
		return quoted;
	if (!result->problem.ends_by_itself &&
	    !str_contains(str_from(result->problem.detail), reason_of(call, problem)))
		mcp_write_detail(out, "Reason", reason_of(call, problem));
	if (problem == PROBLEM_POSSIBLE_REPEAT)
		buf_append_str(out, wording_evidence(request));
	if (tells_unknown(call, problem) || result->outcome == OUTCOME_NOT_SENT) {
		quoted = mcp_quote_last_error(call);
		is_own = request->role == AS_SUBMITTER || request->forward.status;
	} else if (problem == PROBLEM_POSSIBLE_REPEAT) {
		quoted = quote(call, &request->command.operation.answer);
		if (!request->command.operation.answer.is_kept) {
			buf_printf(out, "\nIts result is not stored.");
			mcp_write_detail(out, "Reference", request->command.operation.reference);
		}
	}
	if (quoted.len)
		buf_printf(out,
			   is_own ? "\nThe server returned: " : "\nThe earlier call returned: ");
	return quoted;
}

/* The lead always fits. The cause that follows it may hold an upstream's words. */
static void write_cut(struct buf *out, struct str text, size_t max)
{
	struct str line = str_before(text, '\n');

	if (line.len <= max)
		buf_append_str(out, line);
	else
		buf_printf(out, "%.*s...", STR_ARG(str_cut(line, max - strlen("..."))));
}

/* The same message as over HTTP, with those facts before the operator's part. */
static void write_refusal(struct buf *out, struct mcp_call *call,
			  const struct request_result *result, const char *id)
{
	const struct problem_facts *problem = &result->problem;
	struct str reason = str_before(reason_of(call, problem->problem), '\n');
	struct str text, remedy, quoted, facts;
	size_t cause_len;
	struct buf part;

	buf_init(&part, TEXT_MAX);
	problem_message(&part, problem);
	cause_len = part.len - MIN(part.len, problem->remedy_len);
	if (problem_ends_with_command(problem))
		mcp_write_data_option(&part, call);
	text = editor_take(&call->editor, &part);
	remedy = str_from_index(text, problem->remedy_len ? cause_len : text.len);
	text = str_trim(str_cut(text, text.len - remedy.len));
	buf_init(&part, TEXT_MAX);
	quoted = write_facts(&part, call, result, id);
	facts = editor_take(&call->editor, &part);
	if (problem->ends_by_itself) /* a reference among the facts can have any length */
		write_cut(out, text, BRIEF_MAX - MIN(facts.len, FACTS_MAX));
	else
		buf_append_str(out, text);
	if (problem->ends_by_itself && reason.len && !quoted.len && !problem->detail)
		add_if_it_fits(out,
			       arena_printf(call->request->mem, "Reason: %.*s%s", STR_ARG(reason),
					    str_ends_with(reason, STR(".")) ? "" : "."),
			       facts.len);
	buf_printf(out, "%.*s%.*s", STR_ARG(facts), STR_ARG(quoted));
	if (problem->ends_by_itself || !remedy.len)
		return;
	buf_printf(out, "%s%.*s", str_contains(buf_str(out), STR("\n")) ? "\n" : " ",
		   STR_ARG(remedy));
	if (problem_is_unknown(problem->problem))
		mcp_write_detail(out, "For that person", mcp_result_error_advice(call));
}
