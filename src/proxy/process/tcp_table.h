/* The kernel's table of TCP sockets in this network namespace. Reading it needs no privileges. */
#ifndef PROXY_TCP_TABLE_H
#define PROXY_TCP_TABLE_H

#include <netinet/in.h>

struct tcp_socket {
	uint32_t inode;
	struct in6_addr peer; /* an IPv4 address is mapped */
	uint16_t port;	      /* the peer's; 0 if it listens */
	bool has_sent;	      /* any data */
};

/* Calls `visit` for each open socket of AF_INET or AF_INET6. On failure, it visits none. */
void tcp_table_read(int family, void (*visit)(void *context, const struct tcp_socket *socket),
		    void *context);

/* The inode of the socket at the other end of a local IPv4 connection; 0 if it is unknown. */
uint32_t tcp_table_find_peer(int fd);

#endif
