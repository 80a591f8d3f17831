/* What the loading of projects keeps in the store. Control thread; both wait for the store. */
#ifndef GATE_SERVER_DOCUMENTS_H
#define GATE_SERVER_DOCUMENTS_H

#include "gate/gate.h"

/* Appends its value, if it exists. 0, or a failure. */
[[nodiscard]] int documents_read(struct gate *gate, const char *name, struct buf *out);

/* A failure stops no gateway: such a store takes no operation, and the next load tries again. */
void documents_write(struct gate *gate, const char *name, struct str value);

#endif
