/*
 * Shows a write and what each answer will cause, and records the answer.
 *
 * Enter alone never decides. An answer names the revision that was shown, so it cannot apply to a
 * resend or another decision that happened while the operator was reading.
 */
#include "cli/op/resolve_prompt.h"

#include "base/line_wrap.h"
#include "base/terminal.h"
#include "cli/view/op_screen.h"
#include "cli/view/op_view.h"
#include "cli/view/pending_view.h"
#include "cli/view/preview_view.h"
#include "core/probe/json_edit.h"
#include "core/rules/response.h"
#include "core/rules/tool_call.h"

#include <stdlib.h>
#include <unistd.h>

/* The screens of op resolve. They only word the admin API's JSON. */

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

/* Whether that word is one of them; for an empty one, whether there is any. */
static bool resolve_view_offers(const struct json_value *write, struct str word)
{
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if ((!word.len || str_equal(word, str_from(words[i]))) &&
		    effect_of(write, str_from(words[i])))
			return true;
	}
	return false;
}

/* What an operator needs to look the write up. Commands end in `options`. */
static void resolve_view_write(const struct json_value *write, struct str options,
			       struct arena *mem, struct buf *out)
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

/* The hit with that number; or NULL. */
static const struct json_value *resolve_view_hit(const struct json_value *hits, struct str number)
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

/* The open answers and what each will cause, already wrapped. `hits` may be NULL. */
static void resolve_view_answers(const struct json_value *write, const struct json_value *hits,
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

/* `last` is the search that Enter repeats; or empty. */
static void resolve_view_search_help(const struct json_value *write, struct str last,
				     struct arena *mem, struct buf *out)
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

/* A search's result, in which the hits that can be picked have numbers. */
static void resolve_view_hits(const struct json_value *result, struct arena *mem, struct buf *out)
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

/* For hits that no earlier response could be compared with: before a pick, and after it. */
static void resolve_view_uncompared(const struct json_value *write, struct str options,
				    struct buf *out)
{
	buf_printf(out,
		   "The client gets %s hit as it is, and may expect other fields. There was no "
		   "earlier response to compare it with. To replace it later:\n",
		   op_is(write, "state", "unknown") ? "a picked" : "this");
	pending_view_response_command(write, options, out);
}

/* What a retry of the write gets after a decision. */
static void resolve_view_result(const struct json_value *write, struct str options, struct buf *out)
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

enum { OUTPUT_MAX = 32 * 1024 * 1024, BODY_MAX = 4 * RESPONSE_MAX };

struct question {
	struct resolve_prompt *prompt;
	struct arena *mem;
	const char *id;
	const struct json_value *write;
	const struct json_value *hits; /* of the last search; or NULL */
	struct str evidence;	       /* for "not executed", if the last search gave any */
	bool is_uncompared;	       /* the route has no earlier response to compare them with */
	bool is_outdated;	       /* the write has changed since it was shown */
	struct json_writer json;       /* the request that is being built */
	struct buf body;
};

static void print(struct buf *out)
{
	op_screen_wrap(out, line_columns(stdout));
	admin_print_buf(out);
	fflush(stdout);
}

static int read_write(struct question *question)
{
	return admin_ask_kept(question->prompt->client, "GET",
			      arena_printf(question->mem, "/api/operations/%s", question->id),
			      STR(""));
}

/* Another operator, a probe or a retry may have ended the write while this operator was reading. */
static bool report_change(struct question *question)
{
	const struct json_value *write, *attempts;
	bool is_by_operator;
	struct str state;

	if (read_write(question) != EXIT_DONE)
		return false;
	write = question->prompt->client->json;
	state = json_member_str(write, "state");
	attempts = op_member(write, "attempts");
	is_by_operator = op_count(attempts) && op_member(write, "decided_by") &&
			 op_is(attempts->array.items[op_count(attempts) - 1], "by", "operator");
	if (str_equal(json_member_str(write, "revision"),
		      json_member_str(question->write, "revision")))
		return false;
	printf("%s It is now %.*s.\nYour answer was not recorded.\n",
	       is_by_operator ? "Another operator resolved this write first."
			      : "This write has changed since it was shown.",
	       STR_ARG(state));
	return true;
}

/* Empty if the write has changed, and at the end of the input, which stops all questions. */
static struct str read_line(struct question *question, const char *text)
{
	struct str answer = STR("");
	char *line = NULL;
	size_t size = 0;

	fputs(text, stdout);
	fflush(stdout);
	if (getline(&line, &size, stdin) >= 0)
		answer = arena_str(question->mem, str_trim(str_of(line, strcspn(line, "\r\n"))));
	if (feof(stdin) || !isatty(STDIN_FILENO))
		putchar('\n');
	free(line);
	question->prompt->is_stopped =
		(feof(stdin) && !answer.len) || ferror(stdin) || str_equal(answer, STR("stop"));
	if (question->prompt->is_stopped || !answer.len)
		return STR("");
	question->is_outdated = report_change(question);
	return question->is_outdated ? STR("") : answer;
}

static void begin(struct question *question)
{
	buf_clear(&question->body);
	json_writer_init(&question->json, &question->body);
	json_open_object(&question->json);
	json_pair(&question->json, "revision", json_member_str(question->write, "revision"));
}

static void begin_resolution(struct question *question, bool has_happened, bool may_retry)
{
	begin(question);
	json_put_boolean(&question->json, "happened", has_happened);
	json_put_boolean(&question->json, "retry", may_retry);
}

/* Without a `why`, it asks for one, which also confirms the answer. */
static bool record(struct question *question, const char *verb, const char *why)
{
	struct str reason = str_from(question->prompt->why ? question->prompt->why : why);
	struct admin_client *client = question->prompt->client;
	struct buf out;

	if (!why && !question->prompt->why)
		reason = read_line(question, "Your reason, for the audit log (Enter goes back): ");
	if (!reason.len)
		return false;
	json_pair(&question->json, "why", reason);
	json_close_object(&question->json);
	if (admin_ask(client, "POST",
		      arena_printf(question->mem, "/api/operations/%s/%s", question->id, verb),
		      buf_str(&question->body)) != EXIT_DONE)
		return false;
	buf_init(&out, OUTPUT_MAX);
	resolve_view_result(client->json, question->prompt->options, &out);
	print(&out);
	return true;
}

int resolve_prompt_search(struct admin_client *client, const char *id, struct str search)
{
	struct str quoted = json_quote(search, &client->mem);

	return admin_ask_kept(client, "POST",
			      arena_printf(&client->mem, "/api/operations/%s/search", id),
			      arena_printf(&client->mem, "{\"search\":%.*s}", STR_ARG(quoted)));
}

/* Empty if the operator gives none, or if the credential may not search. */
static struct str read_search(struct question *question)
{
	struct admin_client *client = question->prompt->client;
	struct str text, offered;
	struct buf out;

	if (admin_ask_kept(client, "GET",
			   arena_printf(question->mem, "/api/operations/%s/search", question->id),
			   STR("")) != EXIT_DONE)
		return STR("");
	offered = json_member_str(client->json, "search");
	buf_init(&out, OUTPUT_MAX);
	resolve_view_search_help(question->write, offered, question->mem, &out);
	print(&out);
	text = read_line(question, "Search: ");
	return text.len || question->prompt->is_stopped || question->is_outdated ? text : offered;
}

/* Picking a hit confirms it, so the operator must hear this first. Any usable hit can ask. */
static bool is_uncompared(struct question *question)
{
	const struct json_value *hit = resolve_view_hit(question->hits, STR("1"));
	struct str quoted = json_quote(json_member_str(hit, "response"), question->mem);

	return hit &&
	       resolve_check_response(
		       question->prompt->client, question->id,
		       arena_printf(question->mem,
				    "{\"happened\":true,\"why\":\"dry run\",\"response\":%.*s",
				    STR_ARG(quoted))) == EXIT_DONE &&
	       op_is_true(question->prompt->client->json, "uncompared");
}

static void search(struct question *question, struct str text)
{
	struct resolve_prompt *prompt = question->prompt;
	struct buf out;

	if (!text.len)
		text = read_search(question);
	question->evidence = STR("");
	question->hits = NULL;
	if (!text.len || resolve_prompt_search(prompt->client, question->id, text) != EXIT_DONE)
		return;
	if (!op_is_true(prompt->client->json, "failed")) {
		question->evidence =
			arena_str(question->mem, json_member_str(prompt->client->json, "evidence"));
		question->hits = op_member(prompt->client->json, "hits");
	}
	buf_init(&out, OUTPUT_MAX);
	resolve_view_hits(prompt->client->json, question->mem, &out);
	question->is_uncompared = !prompt->is_dry_run && is_uncompared(question);
	if (question->is_uncompared)
		resolve_view_uncompared(question->write, prompt->options, &out);
	print(&out);
}

int resolve_check_response(struct admin_client *client, const char *id, struct str body)
{
	return admin_ask(client, "POST",
			 arena_printf(&client->mem, "/api/operations/%s/resolve", id),
			 arena_printf(&client->mem, "%.*s,\"dry_run\":true}", STR_ARG(body)));
}

bool resolve_warn(const struct admin_client *client, struct str difference)
{
	struct str shape = json_member_str(client->json, "shape");

	if (difference.len)
		command_message("warning: %.*s", STR_ARG(difference));
	if (shape.len)
		command_message("warning: %.*s", STR_ARG(shape));
	return difference.len || shape.len;
}

static bool record_response(struct question *question, struct str difference, const char *why)
{
	struct admin_client *client = question->prompt->client;
	struct str body = arena_printf(question->mem, "%.*s,\"why\":\"dry run\"",
				       STR_ARG(buf_str(&question->body)));

	if (resolve_check_response(client, question->id, body) != EXIT_DONE)
		return false;
	if (!resolve_warn(client, difference.len ? difference
						 : json_member_str(client->json, "difference")))
		return record(question, "resolve", why);
	printf("The retry would get it as it is. To type another response, go back.\n");
	if (!str_equal(read_line(question, "Type confirm to use it anyway (Enter goes back): "),
		       STR("confirm")))
		return false;
	json_put_boolean(&question->json, "confirm", true);
	return record(question, "resolve", why);
}

static bool pick(struct question *question, const struct json_value *hit)
{
	struct buf out;

	begin_resolution(question, true, false);
	json_pair(&question->json, "response", json_member_str(hit, "response"));
	if (!record_response(question, json_member_str(hit, "difference"), "picked from a search"))
		return false;
	buf_init(&out, OUTPUT_MAX);
	if (question->is_uncompared)
		resolve_view_uncompared(question->prompt->client->json, question->prompt->options,
					&out);
	print(&out);
	return true;
}

bool resolve_add_response(const char *path, struct json_writer *json)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = RESPONSE_MAX + 1};
	bool is_read;

	is_read = command_read_file(path, &text);
	if (is_read && (text.len > RESPONSE_MAX || !json_is_utf8(buf_str(&text)))) {
		command_message("%s must be uncompressed UTF-8 text of at most 256 KiB", path);
		is_read = false;
	}
	json_pair(json, "response", buf_str(&text));
	return is_read;
}

static bool supply(struct question *question)
{
	bool is_tool = op_tool_name(question->write, question->mem).len;
	bool is_completed = pending_takes_response(question->write);
	struct str text;

	begin_resolution(question, true, false);
	if (!is_completed && !pending_needs_response(question->write))
		return record(question, "resolve", NULL);
	printf("Give the retry's response: the name of a file, or %s.\n",
	       is_tool ? "the text of the result" : "one line of JSON");
	if (!is_completed)
		puts("To store none, type none. The retry then gets 410 instead of a result.");
	text = read_line(question, "Response (Enter goes back): ");
	if (!text.len)
		return false;
	if (str_equal(text, STR("none")))
		return !is_completed && record(question, "resolve", NULL);
	if (is_tool && access(text.at, F_OK) != 0)
		text = arena_printf(question->mem,
				    "{\"content\":[{\"type\":\"text\",\"text\":%.*s}]}",
				    STR_ARG(json_quote(text, question->mem)));
	if (str_starts_with(text, STR("{")) || str_starts_with(text, STR("[")))
		json_pair(&question->json, "response", text);
	else if (!text.len || !resolve_add_response(text.at, &question->json))
		return false;
	return record_response(question, STR(""), "supplied its response");
}

/* The gateway's evidence stands in for a typed reason, but must still be confirmed. */
static bool record_not_executed(struct question *question, bool may_retry)
{
	struct str reason;

	begin_resolution(question, false, may_retry);
	if (!question->evidence.len || question->prompt->why)
		return record(question, "resolve", NULL);
	reason = read_line(question,
			   "Your reason, or confirm to use the evidence (Enter goes back): ");
	return reason.len &&
	       record(question, "resolve",
		      str_equal(reason, STR("confirm")) ? question->evidence.at : reason.at);
}

/* True if that has decided the write. */
static bool take_answer(struct question *question, struct str answer)
{
	const struct json_value *hit = resolve_view_hit(question->hits, answer);
	bool is_search = str_starts_with(answer, STR("GET /"));

	if (hit)
		return pick(question, hit);
	if (!resolve_view_offers(question->write, is_search ? STR("search") : answer)) {
		command_message("that is not one of the answers; nothing was changed");
		return false;
	}
	if (is_search || str_equal(answer, STR("search"))) {
		search(question, is_search ? answer : STR(""));
		return false;
	}
	if (str_equal(answer, STR("yes")) || pending_takes_response(question->write))
		return supply(question);
	if (str_equal(answer, STR("no")) || str_equal(answer, STR("unwanted")))
		return record_not_executed(question, str_equal(answer, STR("no")));
	begin(question);
	return record(question, answer.at, NULL);
}

static int ask_until_decided(struct question *question)
{
	struct str answer;
	struct buf out;

	while (!question->prompt->is_stopped && !question->is_outdated) {
		buf_init(&out, OUTPUT_MAX);
		resolve_view_answers(question->write, question->hits, line_columns(stdout),
				     question->mem, &out);
		admin_print_buf(&out);
		answer = read_line(question, "Answer (Enter skips it, stop ends): ");
		if (!answer.len)
			break;
		if (take_answer(question, answer))
			return EXIT_DONE;
	}
	return EXIT_NOT_SO;
}

int resolve_prompt_ask(struct resolve_prompt *prompt, const char *id)
{
	struct admin_client *client = prompt->client;
	struct question question = {prompt, &client->mem, id};
	int r = read_write(&question);
	struct buf out;

	if (r != EXIT_DONE)
		return r;
	question.write = client->json;
	buf_init(&out, OUTPUT_MAX);
	resolve_view_write(question.write, prompt->options, question.mem, &out);
	print(&out);
	if (!resolve_view_offers(question.write, STR("")))
		return EXIT_NOT_SO;
	if (prompt->search &&
	    (op_is(question.write, "state", "unknown") || pending_takes_response(question.write)))
		search(&question, str_from(prompt->search));
	if (prompt->is_dry_run)
		return question.hits ? EXIT_DONE : EXIT_NOT_SO;
	buf_init(&question.body, BODY_MAX);
	r = ask_until_decided(&question);
	buf_fini(&question.body);
	return r;
}
