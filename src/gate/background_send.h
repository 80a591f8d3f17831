/*
 * When the gateway may send a write by itself. plan_will_send() says whether it does.
 * Pure.
 *
 * `action` is the write's action as it is loaded now, or NULL. Times are Unix times.
 */
#ifndef GATE_BACKGROUND_SEND_H
#define GATE_BACKGROUND_SEND_H

#include "core/command/action.h"
#include "store/record.h"

/* Until when it is being finished; 0 if it is not, or if its action has lost the setting. */
int64_t finish_deadline_ms(const struct action *action, const struct store_operation *write);

/* For a write that is being finished: why that must end, as a literal; or NULL. */
const char *finish_obstacle(const struct action *action, const struct store_operation *write,
			    int64_t now_ms);

/* How long after it became unknown an empty search proves it absent. */
int64_t background_settle_ms(const struct action *action, const struct store_operation *write);

#endif
