/* counterfoil status: names the gateway that other commands reach, and counts its pending work. */
#include "cli/admin/admin_call.h"

enum { REPORT_MAX = 64 * 1024 };

static const struct command_option options[] = {ADMIN_OPTIONS};

static const struct {
	const char *state, *title;
} pending[] = {{"unknown", "Unknown"},
	       {"awaiting_approval", "To approve"},
	       {"queued", "Queued"},
	       {"running", "Running"}};

static int write_report(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	struct arena *mem = &client->mem;

	op_append_fact(text, "Gateway", client->url);
	json_open_object(json);
	json_pair(json, "admin", client->url);
	for (size_t i = 0; i < sizeof(pending) / sizeof(pending[0]); i++) {
		struct str target =
			arena_printf(mem, "/api/operations/count?state=%s", pending[i].state);
		int r = admin_ask(client, "GET", target, STR(""));

		if (r != EXIT_DONE)
			return r;
		op_append_fact(text, pending[i].title, op_member_text(client->json, "count", mem));
		json_name(json, pending[i].state);
		json_integer(json, op_member_number(client->json, "count"));
	}
	json_close_object(json);
	return EXIT_DONE;
}

static int run(const struct command_call *call)
{
	struct admin_client client;
	struct buf text, document;
	struct json_writer json;
	int r = admin_client_open(&client, call);

	buf_init(&text, REPORT_MAX);
	buf_init(&document, REPORT_MAX);
	json_writer_init(&json, &document);
	if (r == EXIT_DONE)
		r = write_report(&client, &text, &json);
	if (r == EXIT_DONE && admin_wants_json(call))
		r = admin_print_document(&document);
	else if (r == EXIT_DONE)
		printf("%.*s", STR_ARG(buf_str(&text)));
	buf_fini(&document);
	buf_fini(&text);
	admin_client_close(&client);
	return r;
}

const struct command command_status = {
	.name = "status",
	.summary = "names the gateway and counts its pending operations",
	.usage = "[--json]",
	.text = "Without --data or --config, commands use the directory in COUNTERFOIL_DATA.\n"
		"Without that, they take the first of these that is in use, and name it on\n"
		"standard error:\n\n"
		"  1. ./counterfoil-data\n"
		"  2. the system service's, from /etc/counterfoil/gate.yaml\n"
		"  3. ~/.local/state/counterfoil/gate, which mcp and run use\n\n"
		"If the service is stopped, 3 comes before 2.\n",
	.options = options,
	.option_count = ADMIN_OPTION_COUNT,
	.run = run,
};
