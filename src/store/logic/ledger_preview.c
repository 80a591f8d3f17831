/*
 * Request previews: what an unknown or abandoned write sent, for operators
 * (gate/preview/preview.h). An operation keeps its first preview, encrypted, until it is purged.
 * Version 1 kept the requests that it held in the same way, as lines of one row under its negated
 * key.
 */
#include "store/logic/ledger.h"

#include "base/err.h"

static struct vault_place preview_place(int64_t op)
{
	return (struct vault_place){"preview", op, STR("")};
}

int ledger_put_preview(struct ledger *ledger, const struct store_operation *record,
		       struct str preview)
{
	int64_t op = id_op(&record->id);
	struct stored_text stored;
	int r;

	if (!preview.len || (record->state != STATE_UNKNOWN && !record->is_unfinished))
		return 0;
	r = ledger_seal_text(ledger, preview_place(op), preview, &stored);
	return r < 0 ? r : ledger->rows->preview_put(ledger, op, stored);
}

static int read_row(struct ledger *ledger, int64_t key, struct arena *mem, struct str *out)
{
	struct stored_text stored = {0};
	int r = ledger->rows->preview_get(ledger, key, &stored);

	*out = STR("");
	if (r != 0)
		return r < 0 ? r : 0;
	r = ledger_unseal_text(ledger, preview_place(key), stored, mem, out);
	return r == FAIL_MEMORY ? r : 0; /* a damaged preview is logged, and hides nothing else */
}

int ledger_preview(struct ledger *ledger, const struct store_command *command)
{
	struct store_operation record = {0};
	int r = ledger->rows->operation_get(ledger, id_op(&command->operation.id), NULL, &record);

	if (r != 0)
		return r;
	if (id_random(&record.id) != id_random(&command->operation.id))
		return STORE_ABSENT;
	if (record_is_erased(&record))
		return 0;
	return ledger_put_preview(ledger, &record, command->preview);
}

int ledger_read_preview(struct ledger *ledger, struct store_command *find, int64_t op)
{
	int r = read_row(ledger, op, find->mem, &find->find.preview);

	return r == 0 ? read_row(ledger, -op, find->mem, &find->find.held_previews) : r;
}

int ledger_check_preview(struct ledger *ledger, struct store_command *claim, int result)
{
	struct stored_text unused;
	int r;

	claim->claim.lacks_preview = false;
	if (result != STORE_EXISTS || !claim->record || claim->record->state != STATE_UNKNOWN)
		return result;
	r = ledger->rows->preview_get(ledger, id_op(&claim->record->id), &unused);
	claim->claim.lacks_preview = r == STORE_ABSENT;
	return r < 0 ? r : result;
}
