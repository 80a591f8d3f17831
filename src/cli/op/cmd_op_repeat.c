/* counterfoil op repeat: lets the next identical request without a key run as a new write. */
#include "cli/admin/admin_call.h"

enum { OPT_WHY, OPT_FREE_KEY };

static const struct command_option repeat_options[] = {
	{"--why", "TEXT", "the reason, stored in the audit log"},
	{"--free-key", NULL, "free the business or idempotency key of a finished operation"},
	ADMIN_OPTIONS,
};

static void print_permitted(const struct command_call *call, struct admin_client *client)
{
	struct str id = op_member_text(client->json, "id", &client->mem);
	struct str state = op_member_text(client->json, "state", &client->mem);
	struct str allows = op_member_text(client->json, "allows", &client->mem);

	if (str_equal(allows, STR("business_key")))
		printf("The business key of %.*s is free. The next write with it will run once.\n"
		       "A retry with that operation's idempotency key %s.\n",
		       STR_ARG(id),
		       op_member(client->json, "sends_retries")
			       ? "counts as that next write, and is sent"
			       : "still gets its response");
	else if (op_member_text(client->json, "scope", &client->mem).len &&
		 !str_equal(allows, STR("identical")))
		printf("The next write that is held because of %.*s will run, as a new "
		       "operation.\n"
		       "Its run may then send other writes to that route too.\n",
		       STR_ARG(id));
	else
		printf("The next request that is identical to %.*s will run once, as a new "
		       "operation.\n",
		       STR_ARG(id));
	if (json_member(client->json, STR("needs")))
		printf("Unless it was held, it needs a new idempotency key, or --free-key.\n");
	if (str_equal(allows, STR("different")) && str_equal(state, STR("unknown")))
		printf("An identical write stays held until op resolve records the outcome.\n");
	else if (str_equal(allows, STR("different")))
		printf("An identical write is still replayed. To repeat that one, run this command "
		       "after its next replay.\n");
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
	.text = "Use --free-key when the effect of OP was undone, as with a voided payment. The\n"
		"next write with its business key is then sent. The command itself sends "
		"nothing.\n\n"
		"Without --free-key, it corrects version 1's guess that a request was a retry.\n"
		"The next request that is identical to OP runs once. If a task refused another\n"
		"write because of OP, that write runs instead. If OP is unknown, check the\n"
		"upstream first, because both may take effect.\n\n"
		"For a version 1 run's write without a business key, --free-key lets a run use\n"
		"its idempotency key once more.\n",
	.options = repeat_options,
	.option_count = sizeof(repeat_options) / sizeof(repeat_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_repeat,
};
