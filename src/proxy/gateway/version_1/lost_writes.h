/*
 * Keeps the rings `lost` and `presumed` of recent_writes.h in the store, because a background
 * gateway exits long before `repeat_window` ends. If saving fails, only the running gateway knows
 * them.
 */
#ifndef PROXY_LOST_WRITES_H
#define PROXY_LOST_WRITES_H

#include "attach/hub.h"
#include "gate/gate.h"
#include "gate/version_1/recent_writes.h"

/* Waits for the store. Call it before the worker uses the rings. */
void lost_writes_load(struct gate *gate, struct recent_writes *recent);

/* On the hub's worker. Does nothing unless a ring has changed. */
void lost_writes_save(struct attach_hub *hub, struct recent_writes *recent);

#endif
