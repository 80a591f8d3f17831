/* counterfoil op erase: deletes the values that a finished write has stored. */
#include "cli/admin/admin_call.h"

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
	if (!call->options[OPT_WHY])
		return command_misused(call->command, "--why is required: say why it is erased");
	return admin_decide(call, "erase", call->options[OPT_WHY], NULL, print_erased);
}

const struct command command_op_erase = {
	.name = "op erase",
	.summary = "deletes the values that a finished write has stored",
	.usage = "OP --why TEXT [--json]",
	.text = "Deletes the bodies, summary, previews and searchable values of OP, including the\n"
		"text of its business key. This is audited, and cannot be undone.\n\n"
		"Its keys stay reserved, so a retry gets 410. Its path, idempotency key,\n"
		"reference, budgets and caps also stay. Earlier audit entries and backups do not\n"
		"change.\n",
	.options = erase_options,
	.option_count = sizeof(erase_options) / sizeof(erase_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_erase,
};
