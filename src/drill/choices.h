/* What a file can choose for a write whose outcome is unknown. Pure. */
#ifndef DRILL_CHOICES_H
#define DRILL_CHOICES_H

#include "base/buf.h"
#include "core/command/action.h"

struct choices {
	bool can_finish, can_hold;	/* nothing in the action excludes that setting */
	bool needs_probe, needs_period; /* for `finish` */
	bool waits;			/* for an operator, if it was not made */
};

struct choices choices_of(const struct action *action);

/* Appends a line or two for each. */
void choices_write(const struct choices *choices, struct buf *out);

#endif
