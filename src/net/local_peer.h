/* Asks the kernel whether the other end of a TCP connection on this machine has read its input. */
#ifndef NET_LOCAL_PEER_H
#define NET_LOCAL_PEER_H

enum peer_input {
	PEER_INPUT_UNKNOWN, /* the peer is elsewhere or gone, or netlink sockets are not allowed */
	PEER_INPUT_UNREAD,
	PEER_INPUT_READ,
};

/* Never blocks. */
enum peer_input local_peer_input(int fd);

#endif
