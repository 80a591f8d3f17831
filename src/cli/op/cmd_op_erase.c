/* counterfoil op erase: deletes the values that a finished write has stored. */
#include "cli/admin/admin_call.h"

enum { BODY_MAX = 64 * 1024 };
enum { OPT_WHY };

static const struct command_option erase_options[] = {
	{"--why", "TEXT", "the reason; it is stored, so leave out personal data"},
	ADMIN_OPTIONS,
};

static void print_erased(const struct command_call *call, struct admin_client *client)
{
	struct str id = op_member_text(client->json, "id", &client->mem);

	printf("The bodies, summary, previews and searchable values of %.*s are erased.\n"
	       "A retry that would have been replayed gets 410.\n"
	       "Its path, idempotency key, reference and history remain. Audit entries and backups "
	       "are unchanged.\n",
	       STR_ARG(id));
	if (op_count(op_member(client->json, "http_writes")))
		printf("Erase this tool call's HTTP writes too; op show lists them.\n");
}

static int run_erase(const struct command_call *call)
{
	struct json_writer json;
	struct buf body;

	if (!call->options[OPT_WHY])
		return command_misused(call->command, "--why is required: say why it is erased");
	buf_init(&body, BODY_MAX);
	json_writer_init(&json, &body);
	json_open_object(&json);
	json_pair(&json, "why", str_from(call->options[OPT_WHY]));
	json_close_object(&json);
	return admin_call_operation(call, call->operands[0], STR("erase"), &body, print_erased);
}

const struct command command_op_erase = {
	.name = "op erase",
	.summary = "deletes the values that a finished write has stored",
	.usage = "OP --why TEXT [--json]",
	.text = "Deletes the bodies, summary, previews and searchable values of OP, including the\n"
		"text of its business key. This is audited, and cannot be undone.\n\n"
		"Its keys stay reserved, so a retry that would have been replayed gets 410 and is\n"
		"not sent. Its path, idempotency key, reference, budgets and caps also stay.\n"
		"Earlier audit entries and backups do not change.\n",
	.options = erase_options,
	.option_count = sizeof(erase_options) / sizeof(erase_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_erase,
};
