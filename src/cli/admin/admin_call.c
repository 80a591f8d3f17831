/* One question to a running gate, its answer shown (see admin_call.h). */
#include "cli/admin/admin_call.h"

#include "base/terminal.h"

enum { TABLE_BYTES_MAX = 4 * 1024 * 1024, OUTPUT_MAX = 32 * 1024 * 1024 };

int admin_call(const struct command_call *call, const char *method, struct str target,
	       struct str body, admin_print *print)
{
	struct admin_client client;
	int r = admin_client_open(&client, call);

	if (r == EXIT_DONE)
		r = admin_ask(&client, method, target, body);
	if (r == EXIT_DONE && admin_wants_json(call))
		admin_print_json(&client);
	else if (r == EXIT_DONE)
		print(call, &client);
	admin_client_close(&client);
	return r;
}

int admin_call_take_body(const struct command_call *call, struct str target, struct buf *body,
			 admin_print *print)
{
	int r = body->is_spoiled ? command_misused(call->command, "the option values are too long")
				 : admin_call(call, "POST", target, buf_str(body), print);

	buf_fini(body);
	return r;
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
	admin_print_buf(&out);
}

int admin_print_document(const struct buf *json)
{
	struct buf out;

	if (json->is_spoiled) {
		command_message("the result is too large; narrow the selection");
		return EXIT_NOT_SO;
	}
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
	struct json_error error;
	struct str copy;

	if (r != EXIT_DONE)
		return r;
	copy = arena_str(&client->mem, buf_str(&client->text));
	if (copy.at &&
	    json_read(copy, &json_limits_default, &client->mem, &client->json, &error) == 0)
		return EXIT_DONE;
	command_message("the result is too large; narrow the selection");
	return EXIT_NOT_SO;
}

void admin_print_buf(struct buf *out)
{
	if (out->is_spoiled)
		command_message("the response is too long to display; try --json");
	fwrite(out->at, 1, out->len, stdout);
	buf_fini(out);
}
