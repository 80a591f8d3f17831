/* Keeps `run --gateway` up to date with its gateway's hosts and CA. */
#ifndef PROXY_PROCESS_REFRESH_H
#define PROXY_PROCESS_REFRESH_H

/* A thread's function, for a `struct monitor` that has started. It returns after the command. */
void *refresh_watch(void *argument);

#endif
