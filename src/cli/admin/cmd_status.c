/* counterfoil status: names the gateway that other commands reach, and counts its pending work. */
#include "base/line_wrap.h"
#include "cli/admin/admin_call.h"
#include "cli/admin/admin_client.h"
#include "cli/installed_file.h"
#include "cli/view/op_screen.h"
#include "cli/view/op_view.h"
#include "cli/view/pending_view.h"
#include "gate/message/caps.h"
#include "gate/server/refused_reload.h"

enum { REPORT_MAX = 64 * 1024, CAP_PAGES_MAX = 50, FULL_CAPS_MAX = 10 };

static const struct command_option options[] = {ADMIN_OPTIONS};

static const struct {
	const char *state, *title;
} pending[] = {{"awaiting_approval", "To approve"}, {"queued", "Queued"}, {"running", "Running"}};

/* A failure leaves client->json NULL. */
static int ask_list(struct admin_client *client, struct str target)
{
	int r = admin_ask(client, "GET", target, STR(""));

	if (r != EXIT_DONE)
		client->json = NULL;
	return r;
}

static int ask_count(struct admin_client *client, const char *filter, long long *out_count)
{
	int r = ask_list(client,
			 arena_printf(&client->mem, "/api/operations/count?state=%s", filter));

	if (r == EXIT_DONE)
		*out_count = op_member_number(client->json, "count");
	return r;
}

static void write_resolve_command(struct admin_client *client, struct str gateway, struct buf *text)
{
	op_append_fact(text, "",
		       arena_printf(&client->mem, "Run counterfoil op resolve%s", gateway.at));
	if (client->is_local)
		op_append_fact(text, "",
			       arena_printf(&client->mem,
					    "or, for a browser, counterfoil console%s",
					    gateway.at));
}

static void count_repeated(const struct json_value *operation, void *count)
{
	*(long long *)count += pending_may_be_repeated(operation);
}

static void count_repeats(const struct json_value *operation, void *count)
{
	*(long long *)count +=
		op_member(operation, "repeat_of") && op_is(operation, "state", "completed");
}

/* The writes that are known to have been made twice. */
static int write_repeats(struct admin_client *client, struct str gateway, struct buf *text,
			 struct json_writer *json, long long *count)
{
	int r = admin_visit_recent(client, "&repeats=true", count_repeats, count);
	bool has_more = op_member_text(client->json, "next", &client->mem).len;

	json_put_integer(json, "repeats", *count);
	if (*count)
		op_append_fact(text, "Repeated",
			       arena_printf(&client->mem,
					    "%s%lld %s an identical write. List them: counterfoil "
					    "op list --repeats%s",
					    has_more ? "at least " : "", *count,
					    *count == 1 ? "write repeats" : "writes repeat",
					    gateway.at));
	return r;
}

static int write_repeated(struct admin_client *client, struct str gateway, struct buf *text,
			  struct json_writer *json)
{
	long long count = 0, repeats = 0;
	int r = write_repeats(client, gateway, text, json, &repeats);
	bool has_more;

	if (r == EXIT_DONE)
		r = admin_visit_recent(client, "&state=unknown", count_repeated, &count);
	has_more = op_member_text(client->json, "next", &client->mem).len;
	json_put_integer(json, "may_be_repeated", count);
	if (repeats && !count)
		return r;
	op_append_fact(
		text, repeats ? "" : "Repeated",
		!count ? STR("none known")
		       : arena_printf(&client->mem,
				      "%s%lld %s may have been made twice. To check the upstream, "
				      "list them: counterfoil op list --state unknown%s",
				      has_more ? "at least " : "", count,
				      count == 1 ? "write" : "writes", gateway.at));
	return r;
}

/* A key that is limited to one account cannot read these counts. */
static void write_stopped(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	static const char *const unsent[] = {"replayed", "reused", "conflict"};
	const struct json_value *buckets;
	long long count = 0;
	int r;

	client->quiet_status = 403;
	r = ask_list(client, STR("/api/outcomes"));
	client->quiet_status = 0;
	if (r != EXIT_DONE)
		return;
	buckets = op_member(client->json, "buckets");
	for (size_t i = 0; i < op_count(buckets); i++) {
		const struct json_value *counts = op_member(buckets->array.items[i], "counts");
		const struct json_value *held = op_member(buckets->array.items[i], "held");

		for (size_t k = 0; held && held->type == JSON_OBJECT && k < held->object.count; k++)
			count += op_member_number(
				held, arena_str(&client->mem, held->object.members[k].name).at);
		for (size_t k = 0; k < sizeof(unsent) / sizeof(unsent[0]); k++)
			count += op_member_number(counts, unsent[k]) -
				 op_member_number(held, unsent[k]);
	}
	op_append_fact(text, "Stopped",
		       arena_printf(&client->mem, "%lld %s in the last day%s", count,
				    count == 1 ? "retry" : "retries",
				    op_member(client->json, "local_since")
					    ? ", as far as this gateway knows"
					    : ""));
	json_put_integer(json, "retries_stopped", count);
}

static int write_unknown(struct admin_client *client, struct str gateway, struct buf *text,
			 struct json_writer *json)
{
	long long all = 0, blocking = 0, finishing, unblocked;
	int r = ask_count(client, "unknown", &all);

	if (r == EXIT_DONE && all)
		r = ask_count(client, "unknown&needs_operator=true", &blocking);
	if (r != EXIT_DONE)
		return r;
	json_put_integer(json, "unknown", all);
	finishing = op_member_number(client->json, "finishing");
	unblocked = all - blocking - finishing;
	if (unblocked <= 0) {
		op_append_fact(text, "Unknown", arena_printf(&client->mem, "%lld", all));
	} else {
		json_put_integer(json, "unblocked", unblocked);
		op_append_fact(text, "Unknown",
			       arena_printf(&client->mem, "%lld to resolve (%lld more %s no retry)",
					    all - unblocked, unblocked,
					    unblocked == 1 ? "blocks" : "block"));
	}
	if (finishing)
		op_append_fact(text, "",
			       arena_printf(&client->mem,
					    "%lld need%s you, %lld %s being finished.", blocking,
					    blocking == 1 ? "s" : "", finishing,
					    finishing == 1 ? "is" : "are"));
	if (blocking)
		write_resolve_command(client, gateway, text);
	return EXIT_DONE;
}

static int write_stalled(struct admin_client *client, struct str gateway, struct buf *text,
			 struct json_writer *json)
{
	static const char *const filters[] = {
		"queued&needs_operator=true", "running&needs_operator=true",
		"failed&needs_operator=true", "cancelled&needs_operator=true"};
	long long total = 0;
	int r = EXIT_DONE;

	for (size_t i = 0; r == EXIT_DONE && i < sizeof(filters) / sizeof(filters[0]); i++) {
		long long count = 0;

		r = ask_count(client, filters[i], &count);
		total += count;
	}
	if (total) {
		op_append_fact(text, "Stalled", arena_printf(&client->mem, "%lld", total));
		write_resolve_command(client, gateway, text);
		json_put_integer(json, "stalled", total);
	}
	return r;
}

static void count_unsent(const struct json_value *operation, void *count)
{
	*(long long *)count += op_is_unsent(operation);
}

static void write_unsent(long long count, struct arena *mem, struct buf *text,
			 struct json_writer *json)
{
	if (!count)
		return;
	op_append_fact(text, "Not sent",
		       arena_printf(mem, "%lld (only a client's retry sends %s)", count,
				    count == 1 ? "it" : "them"));
	json_put_integer(json, "not_sent", count);
}

static int write_restore_hold(struct admin_client *client, struct str gateway, struct buf *text,
			      struct json_writer *json)
{
	int r = ask_list(client, STR("/api/restore"));

	if (!op_is_true(client->json, "held"))
		return r;
	op_append_fact(text, "Restored",
		       STR("new writes are paused. Writes made since the backup would "
			   "execute again, so reconcile them first."));
	op_append_fact(
		text, "",
		arena_printf(&client->mem, "Run counterfoil restore --acknowledge%s", gateway.at));
	json_put_boolean(json, "restore_hold", true);
	return r;
}

static void write_full_cap(const struct json_value *cap, struct arena *mem, struct buf *text)
{
	struct str use = op_fill(cap, "{action} of {account}: {/text/used} of {/text/limit}", mem);
	struct str unit = json_member_str(cap, "currency"),
		   end = op_fill(cap, "per {per}, until {until}", mem);

	use = arena_join(mem, use, " ", unit.len ? unit : STR("writes"));
	op_append_fact(text, "Cap full", arena_join(mem, use, " ", end));
}

static int write_full_caps(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	struct arena *mem = &client->mem;
	struct str next = STR("");
	long long count = 0;
	int r = EXIT_DONE;

	for (int page = 0; r == EXIT_DONE && page < CAP_PAGES_MAX && (!page || next.len); page++) {
		const struct json_value *caps;

		r = ask_list(client, arena_printf(mem, "/api/caps%s%.*s", page ? "?cursor=" : "",
						  STR_ARG(next)));
		caps = op_member(client->json, "caps");
		for (size_t i = 0; i < op_count(caps); i++) {
			const struct json_value *cap = caps->array.items[i];

			if (!op_is_true(cap, "full") || count++ >= FULL_CAPS_MAX)
				continue;
			if (count == 1)
				json_put_array(json, "full_caps");
			write_full_cap(cap, mem, text);
			json_tree(json, cap, mem);
		}
		next = caps ? op_member_text(client->json, "next", mem) : STR("");
	}
	if (count > FULL_CAPS_MAX)
		op_append_fact(text, "", arena_printf(mem, "and %lld more", count - FULL_CAPS_MAX));
	if (count) {
		op_append_fact(text, "", STR(CAP_FULL_NEXT));
		json_close_array(json);
		json_put_integer(json, "full_cap_count", count);
	}
	return r;
}

/* Appends the lines of one item of a list. */
typedef void write_item(const struct json_value *item, struct arena *mem, struct buf *text);

static void write_refused_reload(const struct json_value *reload, struct arena *mem,
				 struct buf *text)
{
	op_append_fact(text, "Reload",
		       op_fill(reload, "refused at {at}. " REFUSED_RELOAD_NEXT, mem));
	if (json_member_str(reload, "reason").len)
		op_append_fact(text, "Cause", op_fill(reload, "{file}: {reason}", mem));
}

static void write_shared_result(const struct json_value *shared, struct arena *mem,
				struct buf *text)
{
	struct str count = op_fill(
		shared, op_member_number(shared, "count") == 1 ? "1 request" : "{count} requests",
		mem);
	struct str rest =
		op_fill(shared,
			"to {action} got another client's result, last at {last}. If they "
			"are separate jobs, give each its own task.",
			mem);

	op_append_fact(text, "Warning", arena_join(mem, count, " ", rest));
}

static void write_action(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str fact = op_fill(
		item, "the action {action} protects nothing, because {server} has no tool {tool}",
		mem);

	fact = arena_join(mem, fact, "; the nearest is ", json_member_str(item, "nearest"));
	op_append_fact(text, "Warning",
		       arena_join(mem, fact, "", op_fill(item, ". Correct it in {file}.", mem)));
}

static void write_file(const struct json_value *item, struct arena *mem, struct buf *text)
{
	const char *next = op_is(item, "loaded_by", "reload")
				   ? "It takes a reload that succeeds; send the gateway SIGHUP."
				   : "Restart the MCP host or run that uses it, once config check "
				     "accepts the file.";

	op_append_fact(text, "Warning",
		       arena_printf(mem, "%.*s was edited, and the edit is not in force. %s",
				    STR_ARG(json_member_str(item, "file")), next));
}

/* An item is shown by `write`, or else as a `title` and a sentence that op_fill() completes. */
struct item_list {
	const char *member;
	write_item *write;
	const char *title, *sentence;
};

static const struct item_list pauses = {
	"paused", NULL, "Paused",
	"some or all writes to {upstream}, since {since} (health check {health})"};

static const struct item_list warnings[] = {
	{"refused_reloads", write_refused_reload},
	{"shared_results", write_shared_result},
	{"unmatched_actions", write_action},
	{"unchecked_servers", NULL, "Unchecked",
	 "the actions of {server} were not compared with its tools. Run status while its host is "
	 "open."},
	{"run_only_servers", NULL, "Warning",
	 "{server} is protected only under `counterfoil run`, and none is active."},
	{"bypassed_profiles", NULL, "Warning",
	 "the {profile} profile saw no request during {server}/{tool}, so it does not protect that "
	 "tool. Check its host, and that the server obeys HTTPS_PROXY."},
	{"edited_files", write_file},
};

/* Shows that list of the client's last response, unless it is empty. */
static void write_list(struct admin_client *client, const struct item_list *list, struct buf *text,
		       struct json_writer *json)
{
	const struct json_value *items = op_member(client->json, list->member);

	for (size_t i = 0; i < op_count(items); i++) {
		if (list->write)
			list->write(items->array.items[i], &client->mem, text);
		else
			op_append_fact(
				text, list->title,
				op_fill(items->array.items[i], list->sentence, &client->mem));
	}
	if (op_count(items)) {
		json_name(json, list->member);
		json_tree(json, items, &client->mem);
	}
}

static int write_warnings(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	int r = ask_list(client, STR("/api/warnings"));

	for (size_t i = 0; i < sizeof(warnings) / sizeof(warnings[0]); i++)
		write_list(client, &warnings[i], text, json);
	return r;
}

static int write_report(struct admin_client *client, struct str problem, struct str gateway,
			struct buf *text, struct json_writer *json)
{
	int r;

	op_append_fact(text, "Gateway", client->url);
	json_open_object(json);
	json_pair(json, "admin", client->url);
	if (problem.len) {
		op_append_fact(text, "Problem", problem);
		json_pair(json, "problem", problem);
	}
	r = ask_list(client, STR("/api/pauses"));
	write_list(client, &pauses, text, json);
	if (r == EXIT_DONE)
		r = write_restore_hold(client, gateway, text, json);
	if (r == EXIT_DONE)
		r = write_unknown(client, gateway, text, json);
	for (size_t i = 0; r == EXIT_DONE && i < sizeof(pending) / sizeof(pending[0]); i++) {
		long long count = 0, unsent = 0;

		r = ask_count(client, pending[i].state, &count);
		if (r == EXIT_DONE && count && strcmp(pending[i].state, "queued") == 0)
			r = admin_visit_recent(client, "&state=queued", count_unsent, &unsent);
		op_append_fact(
			text, pending[i].title,
			arena_printf(&client->mem, "%lld", count > unsent ? count - unsent : 0));
		json_put_integer(json, pending[i].state, count);
		if (count && strcmp(pending[i].state, "awaiting_approval") == 0)
			op_append_fact(text, "",
				       arena_printf(&client->mem, "Run counterfoil approve%s",
						    gateway.at));
		write_unsent(unsent, &client->mem, text, json);
	}
	if (r == EXIT_DONE)
		r = write_stalled(client, gateway, text, json);
	if (r == EXIT_DONE)
		r = write_full_caps(client, text, json);
	if (r == EXIT_DONE)
		r = write_warnings(client, text, json);
	if (r == EXIT_DONE && !problem.len)
		write_stopped(client, text, json);
	if (r == EXIT_DONE && !problem.len)
		r = write_repeated(client, gateway, text, json);
	json_close_object(json);
	return r;
}

static int run(const struct command_call *call)
{
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = REPORT_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf document = {.max = REPORT_MAX};
	struct json_writer json;
	struct str problem = STR("");
	int r;

	installed_file_warn();
	r = admin_client_open(&client, call);
	json_writer_init(&json, &document);
	if (r == EXIT_DONE)
		r = admin_ask_readiness(&client, &problem);
	if (r == EXIT_DONE)
		r = write_report(&client, problem, admin_gateway_options(call, &client.mem), &text,
				 &json);
	op_screen_wrap(&text, line_columns(stdout));
	if (r != EXIT_DONE && problem.len)
		command_message("%.*s", STR_ARG(problem));
	if (r == EXIT_DONE && admin_wants_json(call))
		r = admin_print_document(&document);
	else if (r == EXIT_DONE)
		printf("%.*s", STR_ARG(buf_str(&text)));
	return problem.len ? EXIT_NOT_SO : r;
}

const struct command command_status = {
	.name = "status",
	.summary = "names the gateway and counts its pending operations",
	.usage = "[--json]",
	.text = "Without --data or --config, commands use the directory in COUNTERFOIL_DATA.\n"
		"Without that, they take the first of these that is in use:\n\n"
		"  1. ./counterfoil-data, or the `data` of counterfoil.yaml or ./gate.yaml\n"
		"  2. the system service's, from /etc/counterfoil/gate.yaml\n"
		"  3. ~/.local/state/counterfoil/gate, which mcp and run use\n\n"
		"The store of serve --upstream counts as 1 in the directory where it was started.\n"
		"Some commands pass over a stopped gateway, so give --data in a script.\n\n"
		"With --json:\n\n"
		"  unknown          all writes with an unknown outcome\n"
		"  unblocked        those of them that block no retry\n"
		"  may_be_repeated  those whose retry was or may have been sent\n"
		"  repeats          writes that confirm sent after an identical one\n"
		"  retries_stopped  the last day's replayed, held or changed retries\n"
		"  queued           queued writes; not_sent of them await their client's retry\n"
		"  stalled          other writes and jobs that need an operator\n"
		"  paused           the upstreams whose writes wait for an outage to end\n"
		"  restore_hold     true while writes are paused after a restore\n"
		"  full_caps        up to ten of the full_cap_count caps that are full\n\n"
		"openapi.json describes the other fields, under /api/warnings.\n\n"
		"Exits 1 and names the problem if the gateway cannot take writes, as when its\n"
		"disk is full.\n",
	.options = options,
	.option_count = ADMIN_OPTION_COUNT,
	.run = run,
};
