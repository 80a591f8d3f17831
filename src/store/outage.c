/* Asks the engine why it fails (see outage.h). */
#include "store/outage.h"

#include "store/committer_internal.h"

enum store_outage store_find_outage(struct store *store)
{
	struct engine *engine = store->engine;

	return engine->kind->find_outage
		       ? engine->kind->find_outage(engine, store_is_healthy(store))
		       : STORE_OUTAGE_NONE;
}

const char *store_outage_text(enum store_outage outage)
{
	static const char *const texts[] = {
		[STORE_OUTAGE_DELETED] =
			"The gateway's data directory was deleted or moved, or its database was "
			"replaced. Writes are refused until it is put back or the gateway is "
			"restarted.",
		[STORE_OUTAGE_DISK_FULL] =
			"The disk of the gateway's data directory is full. Writes "
			"are refused until space is freed.",
	};

	return texts[outage];
}
