/*
 * Under `confirm`: which writes a refusal shows.
 *
 * A line names its write by the ID in its result, or else by its values. The refusal of an
 * identical request has that write as its operation, and may lack a list.
 */
#include "contract.h"

static const char unjustified[] = "64. One of the three rules justifies each line of a list";
static const char leaked[] = "67. The list has nothing of another caller, and nothing erased";

/* Reading the list. It is the end of a JSON string, and an HTTP problem has several copies. */

static size_t list_start(struct str text)
{
	return MIN(MIN(str_index(text, STR("\\nCommon to ")), str_index(text, STR("\\n1. "))),
		   str_index(text, STR("\\nBeside those")));
}

void listing_read(struct submission *request)
{
	struct str rest = request->text, text = STR("");

	for (size_t at; is_repeat_refusal(request) && (at = list_start(rest)) < rest.len;) {
		size_t end = at;

		while (rest.at[end] != '"')
			end += rest.at[end] == '\\' ? 2 : 1;
		request->list = text_of("%.*s", (int)(end - at), rest.at + at);
		text = text_of("%s%.*s", text.at, (int)at, rest.at);
		rest = str_from_index(rest, end);
	}
	request->text = text_of("%s%.*s", text.at, STR_ARG(rest));
}

static struct str first_line(struct str text)
{
	return str_of(text.at, str_index(text, STR("\\n")));
}

/* From 1; empty after the last. */
static struct str line_of(const struct submission *request, int number)
{
	return first_line(str_after(request->list, text_of("\\n%d. ", number)));
}

/* What the action's writes have in common; or empty. */
static struct str common_line(const struct submission *request, const char *action)
{
	const struct str start = STR("\\nCommon to the writes of ");

	for (struct str rest = request->list; str_starts_with(rest, start);) {
		struct str line = first_line(str_from_index(rest, start.len));

		if (str_equal(str_of(line.at, str_find(line, ':')), str_from(action)))
			return line;
		rest = str_from_index(rest, start.len + line.len);
	}
	return STR("");
}

/* Of the writes that did not fit. */
static int older_count(const struct submission *request)
{
	int total = 0;

	for (struct str rest = request->list; rest.len; rest = str_after(rest, STR("\\n"))) {
		if (str_starts_with(str_from_index(rest, str_span(rest, "0123456789")),
				    STR(" older write")))
			total += number_after(text_of("=%.9s", rest.at), "=");
	}
	return total;
}

static bool is_hidden(struct str line)
{
	return str_contains(line, STR("content is not shown"));
}

static bool says_made(struct str line)
{
	return str_starts_with(line, STR("Made:"));
}

static bool has_other_value(struct str line, const struct submission *write)
{
	static const char *const prefixes[CONTENT_COUNT] = {[IN_MEMO] = "memo\\\":\\\"wording-",
							    [IN_LINE] = "line_no\\\":\\\"",
							    [IN_AMOUNT] = "amount\\\":\\\"",
							    [IN_ITEM] = "item\\\":\\\"",
							    [IN_PATH] = "/shop-"};
	/* What follows can quote an item of the shop's list. */
	struct str values =
		str_cut(line, MIN(str_find(line, '}'), str_index(line, STR(" The API "))));

	for (int part = 0; part < CONTENT_COUNT; part++) {
		if (prefixes[part] && str_contains(values, str_from(prefixes[part])) &&
		    number_after(values, prefixes[part]) != write->content[part] &&
		    !(part == IN_MEMO && contract.some_file & MEMO_MAY_DIFFER))
			return true;
	}
	return false;
}

static bool may_describe(const struct submission *request, struct str line,
			 const struct submission *write)
{
	/* For an unknown write, a scan quotes items that the shop shows to every caller. */
	const struct submission *named = says_made(line) ? submission_after(line, "effect-") : NULL;

	if ((says_made(line) && !write->executed) ||
	    !str_contains(line, str_from(write->action->route.name)))
		return false;
	if (is_hidden(line))
		return !can_see(write, request, CERTAINLY);
	if (named)
		return named == write;
	return !has_other_value(line, write) &&
	       !has_other_value(common_line(request, write->action->route.name), write);
}

/* Matching it with the history */

static bool may_be_operation(const struct submission *request, const struct submission *write)
{
	const struct submission *named =
		has_state(request, "unknown") ? NULL : submission_after(request->text, "effect-");

	return request->operation.len && has_same_key(write, request, POSSIBLY) &&
	       (!named || named == write);
}

/* `is_due` says of each request whether the list may have it. */
static void match_line(struct submission *request, struct str line, const bool *is_due)
{
	const struct submission *last = NULL;
	bool has_own = false;
	int matches = 0;

	for_each_submission (each) {
		if (!is_due[each->number] || !may_describe(request, line, each))
			continue;
		request->shown->has[POSSIBLY][each->number] = true;
		/* Without a credential, its caller is its whole account. */
		has_own |= each->user == NOBODY || can_see(each, request, POSSIBLY);
		last = each;
		matches++;
	}
	if (matches == 1)
		request->shown->has[CERTAINLY][last->number] = true;
	if (!matches)
		violate(unjustified, text_of("no write is %.*s", STR_ARG(line)));
	else if (is_hidden(line))
		count("confirm: another caller's write is hidden");
	else if (!has_own)
		violate(leaked, text_of("another caller's write is %.*s", STR_ARG(line)));
}

int listing_match(struct submission *request)
{
	bool *is_due = scratch(REQUESTS_MAX + 1);
	int older = older_count(request), lines = 0, due = 0;

	request->shown = scratch(sizeof(*request->shown));
	for_each_submission (each) {
		is_due[each->number] = confirm_may_list(each, request);
		due += is_due[each->number];
		request->shown->has[POSSIBLY][each->number] =
			is_due[each->number] && (older || may_be_operation(request, each));
	}
	for (struct str line; (line = line_of(request, lines + 1)).len; lines++)
		match_line(request, line, is_due);
	if (lines > 20)
		count("confirm: over 20 writes are listed");
	if (older)
		count("confirm: older writes are counted");
	if (lines + older > due)
		violate(unjustified, text_of("it has %d writes, not %d", lines + older, due));
	return lines + older;
}

bool listing_has(const struct submission *refused, const struct submission *write,
		 enum certainty how)
{
	if (refused->shown)
		return refused->shown->has[how][write->number];
	/* Its client did not read the refusal, or got it a second time. */
	return how == POSSIBLY && refused != write && refused->account == write->account &&
	       refused->task == write->task && write->began <= last_decision(refused);
}

/* An erasure keeps only the ID. */
void listing_check_privacy(const struct submission *request)
{
	struct str line;

	for (int number = 1; (line = line_of(request, number)).len; number++) {
		const struct submission *write = submission_after(line, "effect-");

		if (is_hidden(line) && (write || str_contains(line, STR("{"))))
			violate(leaked, text_of("a hidden write is %.*s", STR_ARG(line)));
		if (!write || !says_made(line))
			continue;
		if (write->user != NOBODY && !can_see(write, request, POSSIBLY))
			violate(leaked, text_of("#%d is another caller's", write->number));
		if (is_before(write->erased.confirmed, request) &&
		    str_equal(write->examined, write->operation) &&
		    (str_contains(line, STR("line_no")) || str_contains(line, STR("wording-"))))
			violate(leaked, text_of("#%d was erased", write->number));
	}
}
