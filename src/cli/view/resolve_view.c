/* Words a write, its open answers and a search's hits (see resolve_view.h). */
#include "cli/view/resolve_view.h"

#include "base/line_wrap.h"
#include "base/terminal.h"
#include "cli/view/pending_view.h"
#include "cli/view/preview_view.h"
#include "core/rules/response.h"
#include "core/rules/tool_call.h"

enum {
	WORD_WIDTH = 10,
	HIT_COLUMNS = 1000,
	REFUSED_SHOWN = 2,
	DIFFERING_SHOWN = 5,
	LINE_MAX_BYTES = 256 * 1024
};

static const char *const words[] = {"search", "yes",	 "no",	"unwanted", "send",
				    "cancel", "dismiss", "add", "replace"};

static bool has_remedy(const struct json_value *write, struct str name)
{
	const struct json_value *remedies = op_member(write, "remedies");

	for (size_t i = 0; i < op_count(remedies); i++) {
		if (str_equal(json_str_at(remedies->array.items[i], STR("")), name))
			return true;
	}
	return false;
}

static const char *effect_of_no(const struct json_value *write)
{
	if (pending_is_sent_if_not_executed(write))
		return "It was not made, and no longer can be. The gateway sends it at once.";
	if (op_is(op_member(write, "next_action"), "if_not_executed", "none"))
		return "It was not made, and no longer can be. It ends, and a retry is a new "
		       "write.";
	return "It was not made, and no longer can be. Its next retry is sent.";
}

/* NULL if the answer is not open. */
static const char *effect_of(const struct json_value *write, struct str word)
{
	bool is_unknown = op_is(write, "state", "unknown");
	bool can_resolve = is_unknown || has_remedy(write, STR("resolve"));

	if (pending_takes_response(write) && op_is_true(op_member(write, "response"), "kept"))
		return str_equal(word, STR("replace")) ? "Later retries get the response that you "
							 "give, instead of the supplied one."
						       : NULL;
	if (pending_takes_response(write))
		return str_equal(word, STR("add"))
			       ? "Its retry gets the response that you give, instead of 410."
			       : NULL;
	if (str_equal(word, STR("search")) && is_unknown &&
	    !op_is(write, "method", TOOL_CALL_METHOD))
		return "Look for it at the upstream. That changes nothing.";
	if (str_equal(word, STR("yes")) && can_resolve)
		return pending_needs_response(write)
			       ? "It was made. Its retry gets the response that you give."
			       : "Its job succeeded. Its retry gets the stored response.";
	if (str_equal(word, STR("no")) && can_resolve)
		return effect_of_no(write);
	if (str_equal(word, STR("unwanted")) && can_resolve)
		return "It was not made, and must not be. Its retries get an error.";
	if (can_resolve || op_is(write, "state", "awaiting_approval") || !has_remedy(write, word))
		return NULL;
	if (str_equal(word, STR("send")))
		return "The gateway sends it now.";
	return str_equal(word, STR("cancel"))
		       ? "The gateway does not send it."
		       : "It leaves this list. That does not change what a retry gets.";
}

bool resolve_view_offers(const struct json_value *write, struct str word)
{
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if ((!word.len || str_equal(word, str_from(words[i]))) &&
		    effect_of(write, str_from(words[i])))
			return true;
	}
	return false;
}

void resolve_view_write(const struct json_value *write, struct str options, struct arena *mem,
			struct buf *out)
{
	static const char *const facts[][2] = {{"Operation", "id"},
					       {"State", "state"},
					       {"Cause", "stalled_by"},
					       {"Reason", "reason"},
					       {"First sent", "first_sent"},
					       {"Upstream", "upstream"},
					       {"Task", "task"},
					       {"Upstream key", "downstream_key"}};

	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++)
		op_append_fact(out, facts[i][0], json_member_str(write, facts[i][1]));
	if (!op_member(write, "request_preview")) {
		op_append_fact(out, "Request", op_route_name(write, mem));
		op_view_summary(op_member(write, "summary"), mem, out);
	}
	if (op_is_true(write, "will_send"))
		op_append_fact(out, "Next",
			       STR("If it is missing, the gateway sends it. You can skip it."));
	pending_view_hold(write, out);
	preview_view_request(write, mem, out);
	if (!resolve_view_offers(write, STR("")) && op_member(write, "remedies"))
		pending_view(write, options, out);
	else if (!resolve_view_offers(write, STR("")))
		buf_append_str(out, STR("There is nothing to decide.\n"));
}

/* Those that get a number. The gateway lists the closest hits first, and refused ones last. */
static size_t count_usable(const struct json_value *hits)
{
	size_t count = 0, differing = 0;

	while (count < op_count(hits) && differing < DIFFERING_SHOWN &&
	       json_member_str(hits->array.items[count], "response").len)
		differing += json_member_str(hits->array.items[count++], "difference").len > 0;
	return count;
}

const struct json_value *resolve_view_hit(const struct json_value *hits, struct str number)
{
	uint64_t at;

	return str_to_u64(number, count_usable(hits), &at) && at ? hits->array.items[at - 1] : NULL;
}

static void append_answer(struct str word, const char *effect, size_t columns, struct arena *mem,
			  struct buf *out)
{
	if (effect)
		line_wrap(out, arena_printf(mem, "  %-*.*s%s", WORD_WIDTH, STR_ARG(word), effect),
			  columns, 2 + WORD_WIDTH);
}

void resolve_view_answers(const struct json_value *write, const struct json_value *hits,
			  size_t columns, struct arena *mem, struct buf *out)
{
	size_t usable = count_usable(hits);

	buf_append_str(out, effect_of(write, STR("no"))
				    ? STR("\nDid the upstream make this write? A wrong no makes it "
					  "twice.\n")
				    : STR("\nWhat should happen to this write?\n"));
	append_answer(usable > 1 ? arena_printf(mem, "1 to %zu", usable) : STR("1"),
		      usable ? "It made that hit. Its retry gets the hit as it is." : NULL, columns,
		      mem, out);
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		append_answer(str_from(words[i]), effect_of(write, str_from(words[i])), columns,
			      mem, out);
}

/* Only an example of the form: nothing says that the API filters by it. */
static struct str example_field(const struct json_value *write, struct arena *mem)
{
	const struct json_value *body =
		response_json(STR(""), json_str_at(write, STR("/request_preview/body")), mem, NULL);

	for (size_t i = 0; body && body->type == JSON_OBJECT && i < body->object.count; i++) {
		if (body->object.members[i].value->type == JSON_STRING)
			return body->object.members[i].name;
	}
	return STR("FIELD");
}

void resolve_view_search_help(const struct json_value *write, struct str last, struct arena *mem,
			      struct buf *out)
{
	struct str field = example_field(write, mem);

	buf_append_str(out,
		       STR("Type a GET that finds it. The gateway adds the client's credential, "
			   "and fills in each {field} from the request. "));
	if (last.len)
		op_append_line(out, "Enter sends:\n  ", last, "");
	else
		op_append_line(out, "For example:\n  ",
			       arena_printf(mem, "GET %.*s?%.*s={%.*s}",
					    STR_ARG(json_member_str(write, "path")), STR_ARG(field),
					    STR_ARG(field)),
			       "");
}

/* The body on one line, so that several hits fit a screen. */
static void append_hit(const struct json_value *hit, struct str label, struct buf *out)
{
	struct str rest = json_str_at(hit, STR("/preview/body")), line;
	[[gnu::cleanup(buf_fini)]] struct buf joined = {.max = LINE_MAX_BYTES};

	while (rest.len && str_split(&rest, '\n', &line))
		buf_printf(&joined, "%s%.*s", joined.len ? " " : "", STR_ARG(str_trim(line)));
	buf_printf(out, "  %.*s  ", STR_ARG(label));
	line_cut(out, buf_str(&joined), HIT_COLUMNS);
	buf_append_byte(out, '\n');
}

void resolve_view_hits(const struct json_value *result, struct arena *mem, struct buf *out)
{
	const struct json_value *hits = op_member(result, "hits");
	size_t count = op_count(hits), usable = count_usable(hits), refused = 0;
	long long omitted = op_member_number(result, "omitted");

	op_append_line(out, "\nGET ", json_member_str(result, "target"), "");
	if (op_is_true(result, "failed")) {
		buf_append_str(out,
			       STR("The search failed, so it shows nothing about the write.\n"));
		op_append_line(out, "", json_member_str(result, "note"), "");
		return;
	}
	for (size_t i = 0; i < count; i++) {
		const struct json_value *hit = hits->array.items[i];

		if (i < usable) {
			append_hit(hit, arena_printf(mem, "%zu", i + 1), out);
			op_append_line(out, "     ", json_member_str(hit, "difference"), "");
		} else if (json_member_str(hit, "response").len) {
			omitted++;
		} else if (refused++ < REFUSED_SHOWN && !usable) {
			append_hit(hit, STR("-"), out);
			op_append_line(out, "     ", json_member_str(hit, "refusal"), "");
		}
	}
	if (refused)
		buf_printf(out, "%zu of %zu hits cannot be this write's result.\n", refused, count);
	if (omitted)
		buf_printf(out, "%lld more are not shown, so narrow the search.\n", omitted);
	op_append_line(out, "", json_member_str(result, "note"), "");
	if (json_member_str(result, "evidence").len)
		op_append_line(out, "Evidence: ", json_member_str(result, "evidence"), "");
	else if (!count && !omitted)
		buf_append_str(out,
			       STR("Nothing was found. That proves nothing if the search is "
				   "wrong, or if the upstream is still working on the write.\n"));
	else if (count && (!usable || json_member_str(hits->array.items[0], "difference").len))
		buf_printf(out,
			   "%s, because an upstream may reformat values. The search may also be "
			   "wrong or too early.\n",
			   usable ? "The write may be one of these hits"
				  : "The write may still have been made");
}

void resolve_view_uncompared(const struct json_value *write, struct str options, struct buf *out)
{
	buf_printf(out,
		   "The client gets %s hit as it is, and may expect other fields. There was no "
		   "earlier response to compare it with. To replace it later:\n",
		   op_is(write, "state", "unknown") ? "a picked" : "this");
	pending_view_response_command(write, options, out);
}

void resolve_view_result(const struct json_value *write, struct str options, struct buf *out)
{
	if (!op_is(write, "state", "completed")) {
		op_append_line(out, "Recorded. ",
			       op_is_unsent(write)		 ? STR("Its next retry is sent")
			       : op_is_true(write, "will_send")	 ? STR("The gateway is sending it")
			       : op_is(write, "state", "failed") ? STR("It has failed")
			       : op_is(write, "state", "cancelled") ? STR("It is cancelled")
								    : STR("It was sent"),
			       ".");
	} else if (op_is_true(op_member(write, "response"), "kept")) {
		buf_append_str(out, STR("Recorded. Its retry gets the stored response.\n"));
	} else {
		pending_view_response(write, options, out);
	}
}
