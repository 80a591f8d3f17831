/* Looks up the peer's socket with sock_diag(7), which needs no privilege (see local_peer.h). */
#include "net/local_peer.h"

#include <netinet/in.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

struct query {
	struct nlmsghdr header;
	struct inet_diag_req_v2 socket;
};

struct reply {
	struct nlmsghdr header;
	struct inet_diag_msg socket;
};

/* Returns the port. */
static in_port_t copy_address(const union address *address, __be32 out[4])
{
	if (address->any.sa_family == AF_INET) {
		out[0] = address->v4.sin_addr.s_addr;
		return address->v4.sin_port;
	}
	memcpy(out, &address->v6.sin6_addr, sizeof(address->v6.sin6_addr));
	return address->v6.sin6_port;
}

static bool describe_peer(int fd, struct inet_diag_req_v2 *out)
{
	union address own = {.v6 = {0}}, peer = {.v6 = {0}};
	socklen_t own_size = sizeof(own), peer_size = sizeof(peer);

	if (getsockname(fd, (struct sockaddr *)&own, &own_size) != 0 ||
	    getpeername(fd, (struct sockaddr *)&peer, &peer_size) != 0)
		return false;
	*out = (struct inet_diag_req_v2){
		.sdiag_family = (__u8)peer.any.sa_family,
		.sdiag_protocol = IPPROTO_TCP,
		.id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
	};
	out->id.idiag_sport = copy_address(&peer, out->id.idiag_src);
	out->id.idiag_dport = copy_address(&own, out->id.idiag_dst);
	return true;
}

/* The kernel replies inside send(). Without a match it may describe a listener on that port. */
static bool look_up(const struct query *query, struct reply *out)
{
	int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool is_found;

	if (netlink < 0)
		return false;
	is_found = send(netlink, query, sizeof(*query), MSG_DONTWAIT) == (ssize_t)sizeof(*query) &&
		   recv(netlink, out, sizeof(*out), MSG_DONTWAIT) == (ssize_t)sizeof(*out) &&
		   out->header.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
		   out->socket.id.idiag_dport == query->socket.id.idiag_dport;
	close(netlink);
	return is_found;
}

enum peer_input local_peer_input(int fd)
{
	struct query query = {.header = {.nlmsg_len = sizeof(query),
					 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
					 .nlmsg_flags = NLM_F_REQUEST}};
	struct reply reply;
	int unsent = 0;

	if (ioctl(fd, SIOCOUTQNSD, &unsent) != 0 || !describe_peer(fd, &query.socket) ||
	    !look_up(&query, &reply))
		return PEER_INPUT_UNKNOWN;
	return unsent || reply.socket.idiag_rqueue ? PEER_INPUT_UNREAD : PEER_INPUT_READ;
}
