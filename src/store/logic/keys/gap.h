/*
 * Keeps a wrong clock at start-up from deleting or freeing keys.
 *
 * The store notes the time every few minutes. If `serve` starts over a day after that, nothing is
 * purged for an hour. Unless the monotonic clock confirms the gap, earlier writes also keep their
 * keys for that hour. The hour is stored, so it covers a restart and the other gateways that start.
 */
#ifndef STORE_LOGIC_KEYS_GAP_H
#define STORE_LOGIC_KEYS_GAP_H

#include "store/logic/ledger.h"

/* At the start of `serve`: sets purge->held_ms. 0 or a failure. */
int gap_detect(struct ledger *ledger, struct store_purge *purge);

/* Is it within the hour after a gap? `now_ms` is from lapse_now(). */
bool gap_holds(const struct ledger *ledger, int64_t now_ms);

/* Stores the time, if the stored one is some minutes off. 0 or a failure. */
int gap_note_time(struct ledger *ledger, int64_t now_ms);

/* Like lapse_now(), for the keys of an operation. NULL stands for a tombstone. */
int64_t gap_lapse_now(struct ledger *ledger, const struct store_operation *record);

#endif
