/* counterfoil op repeat: lets a write run again on purpose. */
#include "cli/admin/admin_call.h"

enum { OPT_WHY, OPT_FREE_KEY };

static const struct command_option repeat_options[] = {
	{"--why", "TEXT", "the reason, stored in the audit log"},
	{"--free-key", NULL, "free the business key of a finished operation"},
	ADMIN_OPTIONS,
};

static void print_permitted(const struct command_call *call, struct admin_client *client)
{
	struct str id = op_member_text(client->json, "id", &client->mem);
	struct str allows = op_member_text(client->json, "allows", &client->mem);

	if (str_equal(allows, STR("business_key")))
		printf("The business key of %.*s is free. The next write with it will run once.\n"
		       "A retry with that operation's idempotency key counts as that next write, "
		       "and is sent.\n",
		       STR_ARG(id));
	else
		printf("%.*s no longer holds other writes.\n", STR_ARG(id));
	printf("Nothing was sent: send the request again now.\n");
}

static int run_repeat(const struct command_call *call)
{
	return admin_decide(call, "repeat", call->options[OPT_WHY],
			    call->options[OPT_FREE_KEY] ? "free_key" : NULL, print_permitted);
}

const struct command command_op_repeat = {
	.name = "op repeat",
	.summary = "lets a write run again, as after a refund",
	.usage = "OP [--free-key] [--why TEXT] [--json]",
	.text = "Use --free-key when the effect of OP was undone. The next write with its\n"
		"business key is then sent.\n\n"
		"Without --free-key, it lets the writes run that get upgrade-hold or\n"
		"upgrade-repeat because of OP.\n"
		"If OP is unknown, check the upstream first, because both may take effect.\n",
	.options = repeat_options,
	.option_count = sizeof(repeat_options) / sizeof(repeat_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_repeat,
};
