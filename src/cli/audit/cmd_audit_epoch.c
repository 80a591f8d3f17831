/*
 * counterfoil audit rotate, audit erase: the keys of the audit log change.
 *
 * The gate that runs does both, in the order that a crash cannot harm; here it is only asked. Where
 * none runs, the store is opened in its place (audit_here.h).
 */
#include "base/err.h"
#include "cli/admin/admin_call.h"
#include "cli/audit/audit_here.h"
#include "cli/command.h"
#include "store/sqlite/look.h"
#include "json/json.h"

#include <inttypes.h>

/* The options of where the gate is, ADMIN_OPTIONS, come after. */
enum { ROTATE_WHY, ROTATE_OPTIONS };
enum { ERASE_EPOCH, ERASE_PRUNE, ERASE_WHY, ERASE_OPTIONS };
enum { WHERE_DATA, WHERE_CONFIG, WHERE_ADMIN, WHERE_KEY_FILE };
enum { EPOCH_BODY_MAX = 16 * 1024, EPOCHS_MAX = 4096 };

static const struct command_option rotate_options[] = {
	{"--why", "TEXT", "reason, recorded in the audit log"},
	ADMIN_OPTIONS,
};

static const struct command_option erase_options[] = {
	{"--epoch", "N", "the epoch to erase; it must have ended"},
	{"--prune", NULL, "also delete its entries, keeping their hashes"},
	{"--why", "TEXT", "reason, recorded in the audit log"},
	ADMIN_OPTIONS,
};

/* Do it `here` where a data directory is named, or found, that no gate has; else a gate is asked.
 */
static int run_where(const struct command_call *call, int first_option,
		     int (*here)(const struct command_call *call, const struct data_place *place),
		     int (*there)(const struct command_call *call))
{
	const char *const *where = &call->options[first_option];
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status;

	if (where[WHERE_ADMIN] || where[WHERE_KEY_FILE])
		return there(call);
	status = data_place_find(where[WHERE_CONFIG], where[WHERE_DATA], &place);
	if (status != EXIT_DONE)
		return status;
	return store_rests(place.data) ? here(call, &place) : there(call);
}

/* -- ending one ---------------------------------------------------------------------- */

static int rotate_here(const struct command_call *call, const struct data_place *place)
{
	uint32_t epoch;
	bool is_erased;
	int status = audit_rotate_here(place, call->options[ROTATE_WHY], &epoch, &is_erased);

	if (status != EXIT_DONE)
		return status;
	if (admin_wants_json(call))
		printf("{\"epoch\":%" PRIu32 "}\n", epoch);
	else
		printf("epoch %" PRIu32 " has begun; the previous key %s\n", epoch,
		       is_erased ? "has signed its last checkpoint and is erased"
				 : "is kept until the next start publishes its last checkpoint");
	return status;
}

static void print_begun(const struct command_call *call, struct admin_client *client)
{
	printf("epoch %lld has begun; the previous key signs its last checkpoint and is erased\n",
	       (long long)json_member_integer(client->json, "epoch", -1));
}

static int rotate_there(const struct command_call *call)
{
	return admin_call_why(call, STR("/api/audit/rotate"), call->options[ROTATE_WHY],
			      print_begun);
}

static int run_rotate(const struct command_call *call)
{
	return run_where(call, ROTATE_OPTIONS, rotate_here, rotate_there);
}

/* -- erasing one --------------------------------------------------------------------- */

static bool read_epoch(const struct command_call *call, uint64_t *out_epoch)
{
	const char *epoch = call->options[ERASE_EPOCH];

	return epoch && str_to_u64(str_from(epoch), EPOCHS_MAX - 1, out_epoch);
}

static int erase_here(const struct command_call *call, const struct data_place *place)
{
	bool prunes = call->options[ERASE_PRUNE] != NULL, is_erased;
	uint64_t epoch = 0;
	int status;

	require(read_epoch(call, &epoch));
	status = audit_erase_here(place, (uint32_t)epoch, prunes, call->options[ERASE_WHY],
				  &is_erased);
	if (status != EXIT_DONE)
		return status;
	if (admin_wants_json(call))
		printf("{\"epoch\":%" PRIu64 ",\"pruned\":%s}\n", epoch, prunes ? "true" : "false");
	else
		printf("the data key of epoch %" PRIu64
		       " is erased %s; erase any backup copies yourself\n",
		       epoch, is_erased ? "here" : "at the next start");
	return status;
}

static void print_erased(const struct command_call *call, struct admin_client *client)
{
	printf("the data key of epoch %lld is erased here; erase any backup copies yourself\n",
	       (long long)json_member_integer(client->json, "epoch", -1));
}

static int erase_there(const struct command_call *call)
{
	struct json_writer json;
	uint64_t epoch = 0;
	struct buf body;

	require(read_epoch(call, &epoch));
	json_begin_object(&json, &body, EPOCH_BODY_MAX);
	json_put_integer(&json, "epoch", (int64_t)epoch);
	json_put_boolean(&json, "prune", call->options[ERASE_PRUNE] != NULL);
	if (call->options[ERASE_WHY])
		json_put_c_text(&json, "why", call->options[ERASE_WHY]);
	json_close_object(&json);
	return admin_call_operation(call, NULL, STR("/api/audit/erase"), &body, print_erased);
}

static int run_erase(const struct command_call *call)
{
	uint64_t epoch;

	if (!read_epoch(call, &epoch))
		return command_misused(call->command,
				       "--epoch must be the number of an epoch that has ended");
	return run_where(call, ERASE_OPTIONS, erase_here, erase_there);
}

const struct command command_audit_rotate = {
	.name = "audit rotate",
	.summary = "starts a new key epoch with new signing and data keys",
	.usage = "[--why TEXT] [--data DIR | --config FILE | --admin URL] [--json]",
	.text = "The old signing key certifies the new one and is erased, so a stolen key cannot\n"
		"rewrite earlier entries. The first verifier key verifies all epochs.\n\n"
		"If no gateway is running, the command updates the data directory itself. Give\n"
		"--config for the master key, anchors and witnesses.\n",
	.options = rotate_options,
	.option_count = sizeof(rotate_options) / sizeof(rotate_options[0]),
	.run = run_rotate,
};

const struct command command_audit_erase = {
	.name = "audit erase",
	.summary = "erases a past epoch's data key, making its entries unreadable",
	.usage = "--epoch N [--prune] [--why TEXT]\n"
		 "           [--data DIR | --config FILE | --admin URL] [--json]",
	.text = "The erasure is recorded in the log, which still verifies. It cannot be undone\n"
		"and does not affect copies of the key in backups. Like audit rotate, it needs no\n"
		"running gateway.\n",
	.options = erase_options,
	.option_count = sizeof(erase_options) / sizeof(erase_options[0]),
	.run = run_erase,
};
