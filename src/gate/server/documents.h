/* What the loading of projects keeps in the store. Control thread; both wait for the store. */
#ifndef GATE_SERVER_DOCUMENTS_H
#define GATE_SERVER_DOCUMENTS_H

#include "gate/gate.h"

/* Appends its value, if it exists. 0, or a failure. */
[[nodiscard]] int documents_read(struct gate *gate, const char *name, struct buf *out);

/* 0, or a failure. A load may ignore it: that store takes no write, and the next load tries again.
 */
int documents_write(struct gate *gate, const char *name, struct str value);

#endif
