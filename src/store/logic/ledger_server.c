/*
 * Keeps the keys of different servers apart, where runs and wrappers share one store.
 *
 * An alias of each such operation records its server and scope. An operation without one, such as
 * those of earlier releases, counts as the claim's own, unless old_keys.h says otherwise.
 */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "core/token.h"
#include "store/logic/keys/old_keys.h"
#include "store/logic/rules.h"

#include <inttypes.h>
#include <stdio.h>

/* This is stored, and unlike hash_to_int() it has no length prefix. */
static int64_t run_of(const struct store_command *command)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, command->attempt.run.at, command->attempt.run.len);
	return hasher_end_number(&hasher);
}

int ledger_put_server(struct ledger *ledger, const struct store_command *command)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_place place;
	struct alias alias;

	if (!repeat->server)
		return 0;
	place = (struct store_place){id_op(&command->record->id), repeat->server, repeat->scope,
				     run_of(command)};
	alias = alias_place(place.op, &place);
	alias.is_new = !command->claim.did_pick_up;
	return alias_write(ledger, alias);
}

int ledger_read_server(struct ledger *ledger, const struct store_command *command, int64_t op,
		       struct store_place *out)
{
	*out = (struct store_place){0};
	return command->claim.repeat.server ? alias_read(ledger, alias_place(op, out)) : 0;
}

struct str ledger_server_token(const struct store_command *command, struct arena *mem)
{
	char prefix[sizeof("server-") + 2 * sizeof(int64_t)];

	snprintf(prefix, sizeof(prefix), "server-%" PRIx64, (uint64_t)command->claim.repeat.server);
	return token_scoped(str_from(prefix), command->operation.token, mem);
}

/*
 * A server's address may change between a write and its retry. So the same request stays a retry,
 * unless it comes from another project's wrapper. Within one run, the other host may be a fallback
 * for the same API, so its key stays one key.
 */
static int is_for_other_server(struct ledger *ledger, struct store_command *command, int64_t op,
			       bool *out)
{
	struct store_operation *record;
	struct store_place place;
	int r = ledger_read_server(ledger, command, op, &place);

	*out = false;
	if (r == 0 && !place.server) {
		r = old_keys_business_owner(ledger, command, op);
		command->claim.has_own_old_key = r == KEY_OWN;
		*out = r != KEY_OF_PROJECT && r != KEY_OWN; /* then the business key decides */
		return r < 0 ? r : 0;
	}
	if (r != 0 || place.server == command->claim.repeat.server || place.run == run_of(command))
		return r;
	r = ledger_read(ledger, op, command->mem, &record);
	if (r == 0)
		*out = !claim_repeats(command, record) ||
		       (place.scope && !str_equal(record->upstream, command->operation.upstream));
	return r < 0 ? r : 0;
}

/* The key of a second server is looked up first, because it may outlive that of the first. */
int ledger_find_key(struct ledger *ledger, struct store_command *command, int64_t *out_op)
{
	struct store_operation *operation = &command->operation;
	struct str own;
	bool is_other;
	int r;

	if (!command->claim.repeat.server || command->claim.repeat.match > MATCH_KEY)
		return ledger->rows->find_token(ledger, operation->account, operation->token,
						out_op);
	own = ledger_server_token(command, command->mem);
	if (!own.at)
		return FAIL_MEMORY;
	r = ledger->rows->find_token(ledger, operation->account, own, out_op);
	if (r == STORE_ABSENT) {
		r = ledger->rows->find_token(ledger, operation->account, operation->token, out_op);
		if (r == 0)
			r = is_for_other_server(ledger, command, *out_op, &is_other);
		if (r != 0 || !is_other)
			return r;
		r = STORE_ABSENT;
	}
	operation->token = own;
	return r;
}
