/* One question to a running gate, its answer shown (see admin_call.h). */
#include "cli/admin/admin_call.h"

#include "base/line_wrap.h"
#include "base/terminal.h"
#include "cli/view/op_screen.h"

enum { TABLE_BYTES_MAX = 4 * 1024 * 1024, OUTPUT_MAX = 32 * 1024 * 1024, RECENT_PAGES = 10 };
enum { DECISION_MAX = 64 * 1024 };

void admin_show(const struct command_call *call, struct admin_client *client, admin_print *print)
{
	if (admin_wants_json(call))
		admin_print_json(client);
	else
		print(call, client);
}

/* With an `id`, `target` is the part of the path after it. */
static int call_once(const struct command_call *call, const char *method, char *id,
		     struct str target, struct str body, admin_print *print)
{
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r = admin_client_open(&client, call);

	if (r == EXIT_DONE && id) {
		r = admin_expand_id(&client, id);
		target = arena_printf(&client.mem, "/api/operations/%s/%.*s", id, STR_ARG(target));
	}
	if (r == EXIT_DONE)
		r = admin_ask(&client, method, target, body);
	if (r == EXIT_DONE)
		admin_show(call, &client, print);
	return r;
}

int admin_call(const struct command_call *call, const char *method, struct str target,
	       struct str body, admin_print *print)
{
	return call_once(call, method, NULL, target, body, print);
}

int admin_call_operation(const struct command_call *call, const char *operation, struct str verb,
			 struct buf *body, admin_print *print)
{
	char id[OPERATION_ID_TEXT + 1];
	int r = EXIT_USAGE;

	if (body->is_spoiled)
		command_misused(call->command, "the option values are too long");
	else if (!operation || command_read_operation(call, operation, id))
		r = call_once(call, "POST", operation ? id : NULL, verb, buf_str(body), print);
	buf_fini(body);
	return r;
}

static int post_why(const struct command_call *call, const char *operation, struct str verb,
		    const char *why, const char *flag, admin_print *print)
{
	struct json_writer json;
	struct buf body;

	json_begin_object(&json, &body, DECISION_MAX);
	if (why)
		json_pair(&json, "why", str_from(why));
	if (flag)
		json_put_boolean(&json, flag, true);
	json_close_object(&json);
	return admin_call_operation(call, operation, verb, &body, print);
}

int admin_decide(const struct command_call *call, const char *verb, const char *why,
		 const char *flag, admin_print *print)
{
	return post_why(call, call->operands[0], str_from(verb), why, flag, print);
}

int admin_call_why(const struct command_call *call, struct str target, const char *why,
		   admin_print *print)
{
	return post_why(call, NULL, target, why, NULL, print);
}

int admin_visit_recent(struct admin_client *client, const char *filter, admin_visit *visit,
		       void *state)
{
	struct str next = STR("");
	int r = EXIT_DONE;

	for (int page = 0; r == EXIT_DONE && page < RECENT_PAGES && (!page || next.len); page++) {
		const struct json_value *list;

		r = admin_ask(client, "GET",
			      arena_printf(&client->mem, "/api/operations?limit=200%s%s%.*s",
					   filter, page ? "&cursor=" : "", STR_ARG(next)),
			      STR(""));
		list = op_member(client->json, "operations");
		for (size_t k = 0; r == EXIT_DONE && k < op_count(list); k++)
			visit(list->array.items[k], state);
		next = op_member_text(client->json, "next", &client->mem);
	}
	return r;
}

static void offer_id(const struct json_value *operation, void *search)
{
	short_id_offer(search, json_member_str(operation, "id"));
}

/* On a busy gateway, a write that waits for a person is soon not among the newest. */
static int expand(struct admin_client *client, char id[OPERATION_ID_TEXT + 1], bool may_be_key)
{
	static const char *const filters[] = {"",
					      "&needs_operator=true",
					      "&state=unknown",
					      "&state=awaiting_approval",
					      "&state=queued",
					      NULL};
	struct short_id_search search = {.wanted = id};
	struct arena kept = client->mem;
	bool is_whole = false;
	int r = EXIT_DONE;

	arena_init(&client->mem, ADMIN_MEMORY_MAX); /* op resolve may search for many IDs */
	for (size_t i = 0; r == EXIT_DONE && filters[i] && !is_whole; i++) {
		r = admin_visit_recent(client, filters[i], offer_id, &search);
		is_whole =
			!filters[i][0] && !op_member_text(client->json, "next", &client->mem).len;
	}
	arena_fini(&client->mem);
	client->mem = kept;
	client->json = NULL;
	if (r != EXIT_DONE || (may_be_key && !search.found[0][0]))
		return r;
	return short_id_result(&search, "recent operation", id);
}

int admin_expand_id(struct admin_client *client, char id[OPERATION_ID_TEXT + 1])
{
	bool is_short = strlen(id) == SHORT_ID_TEXT;
	int r = is_short ? expand(client, id, false) : EXIT_DONE;

	if (r == EXIT_DONE && is_short)
		command_message("%s is %s", id + OPERATION_ID_TEXT - SHORT_ID_TEXT, id);
	return r;
}

int admin_expand_query(struct admin_client *client, const char *query,
		       char out_id[OPERATION_ID_TEXT + 1])
{
	bool is_short = strlen(query) == SHORT_ID_TEXT && command_is_operation(query, out_id);

	return is_short ? expand(client, out_id, true) : EXIT_DONE;
}

void admin_print_table(struct admin_client *client, const char *name,
		       const struct table_column *columns, size_t column_count, op_add_row *add_row,
		       const char *none)
{
	struct buf out;

	buf_init(&out, TABLE_BYTES_MAX);
	if (op_list_table(op_member(client->json, name), columns, column_count, add_row,
			  &client->mem, &out) == 0)
		command_message("%s", none);
	admin_print_buf(&out);
}

void admin_print_operation(const struct command_call *call, struct admin_client *client)
{
	struct buf out;

	buf_init(&out, OUTPUT_MAX);
	op_view_show(client->json, admin_gateway_options(call, &client->mem), &client->mem, &out);
	op_screen_wrap(&out, line_columns(stdout));
	admin_print_buf(&out);
}

int admin_print_document(const struct buf *json)
{
	struct buf out;

	if (json->is_spoiled)
		return command_failed("the result is too large; narrow the selection");
	buf_init(&out, INT32_MAX);
	terminal_append_json(&out, buf_str(json));
	buf_append_byte(&out, '\n');
	admin_print_buf(&out);
	return EXIT_DONE;
}

int admin_ask_kept(struct admin_client *client, const char *method, struct str target,
		   struct str body)
{
	int r = admin_ask(client, method, target, body);
	struct str copy;

	if (r != EXIT_DONE)
		return r;
	copy = arena_str(&client->mem, buf_str(&client->text));
	client->json = json_parse(copy, &client->mem);
	if (client->json)
		return EXIT_DONE;
	return command_failed("the result is too large; narrow the selection");
}

void admin_print_buf(struct buf *out)
{
	if (out->is_spoiled)
		command_message("the response is too long to display; try --json");
	fwrite(out->at, 1, out->len, stdout);
	buf_fini(out);
}
