/*
 * Socket activation: listening sockets inherited from a service manager (sd_listen_fds(3)).
 *
 * The manager keeps them open during a restart, so new connections queue instead of failing.
 */
#ifndef NET_ACTIVATION_H
#define NET_ACTIVATION_H

#include <sys/socket.h>

/*
 * Take the inherited sockets, before any thread starts. The one named "admin", or else the
 * second unnamed one, is the admin listener. The one named "proxy" is the proxy listener. Each
 * replaces the address in *data, *admin or *proxy, so the configuration is validated against the
 * addresses really served. Returns NULL, or what is wrong.
 */
const char *activation_take(const char **data, const char **admin, const char **proxy);

/* The inherited socket bound to this address, or -1. The caller must not close it. */
[[nodiscard]] int activation_socket(const struct sockaddr *address);

/* Tells the manager at NOTIFY_SOCKET, if any, that the listeners are served (sd_notify(3)). */
void activation_notify_ready(void);

/* Tells it that starting again with the same settings is useless. See counterfoil.service. */
void activation_notify_refused(void);

#endif
