/* Asks the engine why it fails (see fault.h). */
#include "store/fault.h"

#include "store/committer_internal.h"

enum store_fault store_find_fault(struct store *store)
{
	struct engine *engine = store->engine;

	return engine->kind->find_fault ? engine->kind->find_fault(engine, store_is_healthy(store))
					: STORE_FAULT_NONE;
}

const char *store_fault_text(enum store_fault fault)
{
	static const char *const texts[] = {
		[STORE_FAULT_DELETED] =
			"The gateway's data directory was deleted or moved, or its database was "
			"replaced. Writes are refused until it is put back or the gateway is "
			"restarted.",
		[STORE_FAULT_DISK_FULL] =
			"The disk of the gateway's data directory is full. Writes "
			"are refused until space is freed.",
	};

	return texts[fault];
}
