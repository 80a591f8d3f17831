/* Claims with rules, and the small steps of a life (see ruled.h). */
#include "ruled.h"

struct hash ruled_hash(char kind, char letter)
{
	struct hash hash = {0};

	hash.bytes[0] = (uint8_t)kind;
	hash.bytes[HASH_SIZE - 1] = (uint8_t)letter;
	return hash;
}

struct store_command *ruled_claim(struct world *world, const char *token)
{
	return world_claim(world, "acme", token, 'a');
}

struct store_command *ruled_unique(struct store_command *claim, char identity)
{
	return ruled_key(claim, ruled_hash('u', identity), RULED_FOR_MS);
}

struct store_command *ruled_key(struct store_command *claim, struct hash key, int64_t for_ms)
{
	struct world *world = claim->owner;
	struct store_declared *declared = arena_alloc(&world->mem, sizeof(*declared));
	struct declared_lookup *lookups = arena_alloc(&world->mem, 2 * sizeof(*lookups));

	assert_non_null(declared);
	assert_non_null(lookups);
	lookups[0] = (struct declared_lookup){LOOKUP_BUSINESS_KEY, key};
	lookups[1] = (struct declared_lookup){LOOKUP_IDEMPOTENCY_KEY};
	*declared = (struct store_declared){lookups, 2, claim->operation.token};
	claim->claim.declared = declared;
	claim->claim.rules.has_unique = true;
	claim->claim.rules.unique = key;
	claim->claim.rules.unique_ms = for_ms;
	return claim;
}

struct store_command *ruled_lock(struct store_command *claim, char lock)
{
	claim->claim.rules.has_lock = true;
	claim->claim.rules.lock = ruled_hash('l', lock);
	claim->claim.rules.lock_name = STR("service=web");
	return claim;
}

struct store_command *ruled_queue(struct store_command *claim, char lock)
{
	ruled_lock(claim, lock);
	claim->claim.rules.lock_queues = true;
	claim->operation.is_dispatched = true;
	claim->claim.request.method = STR("POST");
	claim->claim.request.target = STR("/v1/tickets");
	return claim;
}

struct store_command *ruled_version(struct store_command *claim, int64_t version)
{
	claim->claim.rules.has_version = true;
	claim->claim.rules.version = version;
	return claim;
}

struct store_command *ruled_budget(struct store_command *claim, char budget, int64_t cents)
{
	claim->claim.rules.has_budget = true;
	claim->claim.rules.budget = ruled_hash('b', budget);
	claim->claim.rules.spends = (struct money){.currency = "EUR", .minor_units = cents};
	return claim;
}

struct store_command *ruled_opens(struct store_command *claim, int64_t cents)
{
	claim->claim.rules.opens_budget = true;
	claim->claim.rules.opens = (struct money){.currency = "EUR", .minor_units = cents};
	claim->claim.rules.budget_ms = RULED_FOR_MS;
	return claim;
}

struct store_command *ruled_outbox(struct store_command *claim)
{
	claim->operation.state = STATE_QUEUED;
	claim->operation.is_dispatched = true;
	claim->claim.request =
		(struct store_request){.method = STR("POST"),
				       .target = STR("/v1/tickets?dry=no"),
				       .headers = STR("Content-Type: text/plain\r\n"),
				       .body = STR("hello"),
				       .has_body = true,
				       .lookup = STR("/v1/tickets?title=hello"),
				       .key_place = STR("header X-Key")};
	return claim;
}

struct store_command *ruled_asking(struct store_command *claim, unsigned needed)
{
	claim->operation.action = STR("payments.create");
	claim->operation.upstream = STR("default");
	claim->claim.request = (struct store_request){.method = STR("POST"),
						      .target = STR("/v1/payments"),
						      .body = STR("{\"amount\":1}"),
						      .has_body = true};
	claim->approval = (struct store_approval){.needed = needed,
						  .for_ms = RULED_OPEN_MS,
						  .policy = ruled_hash('p', 'p'),
						  .alike = ruled_hash('s', 's'),
						  .shown = STR("{\"summary\":\"Pay\"}"),
						  .asked_by = STR("key_agent"),
						  .asked_agent = STR("bot"),
						  .agent_hash = ruled_hash('k', 'k')};
	return claim;
}

struct store_command *ruled_answering(struct world *world, enum store_kind kind,
				      const struct store_operation *operation, const char *by)
{
	struct store_command *answer = world_command(world, kind);

	answer->operation.id = operation->id;
	answer->consent = (struct store_consent){.fingerprint = operation->fingerprint,
						 .policy = ruled_hash('p', 'p'),
						 .by = str_from(by),
						 .agent = str_from(by),
						 .account = STR("acme"),
						 .role = ROLE_APPROVER,
						 .why = STR("looks right")};
	return answer;
}

int ruled_do(struct world *world, struct store_command *claim)
{
	struct store_declared *declared = claim->claim.declared;

	if (world_do(world, claim) != STORE_EXISTS || !declared ||
	    reservation_is_active(declared->lookups[0].hit.reservation) ||
	    reservation_is_active(declared->lookups[1].hit.reservation))
		return claim->result;
	declared->seen = declared->found;
	return world_do(world, claim);
}

const struct store_operation *ruled_holder(struct world *world, struct store_command *claim)
{
	const struct declared_hit *hit = &claim->claim.declared->lookups[0].hit;

	assert_int_equal(ruled_do(world, claim), STORE_EXISTS);
	assert_true(reservation_is_active(hit->reservation));
	return hit->record;
}

struct store_operation ruled_done(struct world *world, struct store_command *claim)
{
	assert_int_equal(ruled_do(world, claim), 0);
	return claim->operation;
}

struct store_command *ruled_settled(struct world *world, const struct store_operation *operation,
				    enum operation_event event)
{
	return ruled_settled_until(world, operation, event, 0);
}

struct store_command *ruled_settled_until(struct world *world,
					  const struct store_operation *operation,
					  enum operation_event event, int64_t after_ms)
{
	struct store_command *settle = world_settle(world, operation, event);

	settle->move.schedule.next_ms = world->now_ms + after_ms;
	assert_int_equal(world_do(world, settle), 0);
	return settle;
}

struct store_command *ruled_moved(struct world *world, const struct store_operation *operation,
				  enum operation_event event)
{
	struct store_command *move = world_command(world, STORE_MOVE);

	move->operation.id = operation->id;
	move->move.any_epoch = true;
	move->move.event = event;
	move->move.schedule.next_ms = world->now_ms;
	assert_int_equal(world_do(world, move), 0);
	return move;
}

void ruled_open_budget(struct world *world, const char *token, char budget, int64_t cents)
{
	struct store_operation payment =
		ruled_done(world, ruled_opens(ruled_claim(world, token), cents));
	struct store_command *settle = world_settle(world, &payment, EVENT_SUCCEEDED);

	settle->move.opens = ruled_hash('b', budget);
	assert_int_equal(world_do(world, settle), 0);
}

static struct store_command *errands(struct world *world, enum store_kind kind, size_t limit)
{
	struct store_command *command = world_command(world, kind);

	command->operation.upstream = STR("default");
	command->take.limit = limit;
	command->attempt = (struct store_attempt){.at_ms = world->now_ms,
						  .by = ACTOR_DISPATCHER,
						  .note = STR("its turn"),
						  .delivered = -1};
	assert_int_equal(world_do(world, command), 0);
	return command;
}

struct store_command *ruled_taken(struct world *world, size_t limit)
{
	return errands(world, STORE_TAKE, limit);
}

struct store_command *ruled_looked(struct world *world, size_t limit)
{
	return errands(world, STORE_DUE, limit);
}

struct store_command *ruled_found(struct world *world, const struct store_operation *operation)
{
	struct store_command *find = world_find_id(world, &operation->id, "acme");

	assert_int_equal(find->result, 0);
	return find;
}

void assert_same_id(const struct operation_id *id, const struct operation_id *expected)
{
	assert_memory_equal(id, expected, OPERATION_ID_SIZE);
}
