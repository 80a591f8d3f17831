/* Deletes the API keys of tasks once they have expired or were revoked. On the control thread. */
#ifndef GATE_KEY_PURGE_H
#define GATE_KEY_PURGE_H

struct gate;

/* Starts a purge, unless one is in progress. The next call retries whatever fails. */
void key_purge_run(struct gate *gate);

/* Call it after the store has closed. */
void key_purge_stop(struct gate *gate);

#endif
