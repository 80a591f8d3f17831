/* Notices when a change of `by` frees business keys. Control thread; both wait for the store. */
#ifndef GATE_SERVER_KEY_CHANGES_H
#define GATE_SERVER_KEY_CHANGES_H

#include "gate/gate.h"

/* Stores the declarations that are new. A failure loses only a later notice. */
void key_changes_record(struct gate *gate, const struct settings *settings);

/* Appends a line for each earlier declaration whose keys these settings no longer find, once. */
void key_changes_announce(struct gate *gate, const struct settings *settings, struct buf *out);

#endif
