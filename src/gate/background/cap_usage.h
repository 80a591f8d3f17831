/* Reads what is used of the caps in the background, so that a scrape never waits for the store. */
#ifndef GATE_CAP_USAGE_H
#define GATE_CAP_USAGE_H

#include "gate/gate.h"
#include "store/caps.h"

/* One for each cap in the loaded files, however many accounts there are. */
struct cap_gauge {
	struct cap_gauge *next;
	struct str action;
	struct cap cap; /* without `amount` */
	int64_t used;	/* by the account that has used the most */
};

/* All on the control thread. Start returns 0 or FAIL_MEMORY; stop comes after the store's end. */
[[nodiscard]] int cap_usage_start(struct gate *gate);
void cap_usage_stop(struct gate *gate);

/* As of the last complete reading. */
const struct cap_gauge *cap_usage_gauges(const struct gate *gate);

#endif
