/*
 * Shows a write and what each answer will cause, and records the answer.
 *
 * Enter alone never decides. An answer names the revision that was shown, so it cannot apply to a
 * resend or another decision that happened while the operator was reading.
 */
#include "cli/op/resolve_prompt.h"

#include "base/line_wrap.h"
#include "cli/view/op_screen.h"
#include "cli/view/pending_view.h"
#include "cli/view/resolve_view.h"
#include "core/probe/json_edit.h"

#include <stdlib.h>
#include <unistd.h>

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
