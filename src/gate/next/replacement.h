/* Whether a client may have replaced its unknown write, which a resend would then double. Pure. */
#ifndef GATE_NEXT_REPLACEMENT_H
#define GATE_NEXT_REPLACEMENT_H

#include "gate/next/next_action.h"

bool write_may_be_replaced(const struct next_facts *facts);

#endif
