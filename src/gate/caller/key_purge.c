/*
 * Deletes keys in batches (see key_purge.h). Every gateway of a cluster may try the same key, and
 * the one that deletes it writes the audit entry.
 */
#include "gate/caller/key_purge.h"

#include "auth/callers.h"
#include "gate/gate.h"

#include <stdlib.h>

enum { BATCH_MAX = 128, RECORDS_MEMORY = BATCH_MAX * KEY_RECORD_MAX, DROP_MEMORY = 64 * 1024 };

struct key_purge {
	struct arena records;
	size_t count, pending, deleted;
	struct key_drop {
		struct store_command command;
		struct arena mem;
	} drops[];
};

static void on_dropped(struct store_command *command)
{
	struct gate *gate = command->owner;
	struct key_purge *purge = gate->key_purge;
	bool may_have_more;

	if (command->result == 0 || command->result == STORE_ABSENT) {
		callers_drop(gate->callers, command->keep.document.name);
		purge->deleted++;
	}
	if (--purge->pending)
		return;
	may_have_more = purge->deleted == BATCH_MAX;
	key_purge_stop(gate);
	if (may_have_more)
		key_purge_run(gate);
}

static void submit(struct gate *gate, const struct key_record *key, struct key_drop *drop)
{
	arena_init(&drop->mem, DROP_MEMORY);
	drop->command = (struct store_command){
		.kind = STORE_DROP,
		.mem = &drop->mem,
		.done = on_dropped,
		.owner = gate,
		.keep.document = {.kind = DOCUMENT_KEY, .name = key->id},
		.keep.administration = {.event = "key_removed",
					.subject = key->id,
					.account = key->account,
					.agent = key->agent,
					.task = key->task,
					.role = key->role,
					.by = STR("gate"),
					.why = key->revoked_ms ? STR("revoked") : STR("expired")},
	};
	gate_ask(&gate->control, &drop->command);
}

void key_purge_run(struct gate *gate)
{
	struct key_record keys[BATCH_MAX];
	struct key_purge *purge;
	struct arena records;
	size_t count;

	if (gate->key_purge)
		return;
	arena_init(&records, RECORDS_MEMORY);
	count = callers_list_purgeable(gate->callers, env_wall_ms(gate->env), BATCH_MAX, &records,
				       keys);
	purge = count ? malloc(sizeof(*purge) + count * sizeof(purge->drops[0])) : NULL;
	if (!purge) {
		arena_fini(&records);
		return;
	}
	*purge = (struct key_purge){.records = records, .count = count, .pending = count};
	gate->key_purge = purge;
	for (size_t i = 0; i < count; i++)
		submit(gate, &keys[i], &purge->drops[i]);
}

void key_purge_stop(struct gate *gate)
{
	struct key_purge *purge = gate->key_purge;

	if (!purge)
		return;
	for (size_t i = 0; i < purge->count; i++)
		arena_fini(&purge->drops[i].mem);
	arena_fini(&purge->records);
	free(purge);
	gate->key_purge = NULL;
}
