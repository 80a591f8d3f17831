/* Lists TCP sockets with sock_diag(7), which costs far less than /proc/net/tcp. */
#include "proxy/process/tcp_table.h"
#include "base/file_io.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { REPLY_SIZE = 32768, STATE_TIME_WAIT = 6, STATES = 0xfff };

/* The start of each reply. Attributes follow it. */
struct entry {
	struct nlmsghdr header;
	struct inet_diag_msg socket;
};

static struct in6_addr tcp_address(int family, const void *bytes)
{
	struct in6_addr address = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
	size_t len = family == AF_INET ? sizeof(struct in_addr) : sizeof(address);

	memcpy(address.s6_addr + sizeof(address) - len, bytes, len);
	return address;
}

static bool has_sent(const char *attributes, size_t len)
{
	struct tcp_info info = {0};
	struct nlattr head;

	for (size_t at = 0; at + sizeof(head) <= len; at += NLMSG_ALIGN((size_t)head.nla_len)) {
		size_t size;

		memcpy(&head, attributes + at, sizeof(head));
		if (head.nla_len < sizeof(head) || head.nla_len > len - at)
			break;
		size = head.nla_len - sizeof(head);
		if (head.nla_type == INET_DIAG_INFO)
			memcpy(&info, attributes + at + sizeof(head),
			       size < sizeof(info) ? size : sizeof(info));
	}
	return info.tcpi_data_segs_out > 0;
}

/* False at the end of the table. */
static bool read_part(int fd, void (*visit)(void *, const struct tcp_socket *), void *context)
{
	char reply[REPLY_SIZE];
	ssize_t received = recv(fd, reply, sizeof(reply), MSG_DONTWAIT);
	size_t len = received > 0 ? (size_t)received : 0;
	struct entry entry;

	for (size_t at = 0; at + sizeof(entry) <= len; at += NLMSG_ALIGN(entry.header.nlmsg_len)) {
		struct tcp_socket found;

		memcpy(&entry, reply + at, sizeof(entry));
		if (entry.header.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
		    entry.header.nlmsg_len < sizeof(entry) || entry.header.nlmsg_len > len - at)
			return false;
		found = (struct tcp_socket){
			.inode = entry.socket.idiag_inode,
			.peer = tcp_address(entry.socket.idiag_family, entry.socket.id.idiag_dst),
			.port = ntohs(entry.socket.id.idiag_dport),
			.has_sent = has_sent(reply + at + sizeof(entry),
					     entry.header.nlmsg_len - sizeof(entry)),
		};
		visit(context, &found);
	}
	return len >= sizeof(entry);
}

/* With `id`, the kernel looks up that one socket. */
static void query(int family, const struct inet_diag_sockid *id,
		  void (*visit)(void *, const struct tcp_socket *), void *context)
{
	const struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 query;
	} request = {
		{sizeof(request), SOCK_DIAG_BY_FAMILY,
		 id ? NLM_F_REQUEST : NLM_F_REQUEST | NLM_F_DUMP, 0, 0},
		{.sdiag_family = (uint8_t)family,
		 .sdiag_protocol = IPPROTO_TCP,
		 .idiag_ext = 1 << (INET_DIAG_INFO - 1),
		 .idiag_states = STATES & ~(1U << STATE_TIME_WAIT),
		 .id = id ? *id : (struct inet_diag_sockid){0}},
	};
	[[gnu::cleanup(file_close)]] int fd =
		socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool has_more = fd >= 0 && send(fd, &request, sizeof(request), 0) > 0;

	while (has_more)
		has_more = read_part(fd, visit, context);
}

void tcp_table_read(int family, void (*visit)(void *context, const struct tcp_socket *socket),
		    void *context)
{
	query(family, NULL, visit, context);
}

/* Without such a connection, the kernel may return a socket that listens. */
static void take_inode(void *inode, const struct tcp_socket *socket)
{
	*(uint32_t *)inode = socket->port ? socket->inode : 0;
}

/* For kernels without sock_diag, such as gVisor. An IPv6 socket has mapped addresses. */
static uint32_t find_in_file(const char *path, const char *prefix,
			     const struct inet_diag_sockid *id)
{
	FILE *table = fopen(path, "re");
	char wanted[128], line[256], inode[16] = "0";

	if (!table)
		return 0;
	snprintf(wanted, sizeof(wanted), " %s%08X:%04X %s%08X:%04X 01 ", prefix, id->idiag_src[0],
		 ntohs(id->idiag_sport), prefix, id->idiag_dst[0], ntohs(id->idiag_dport));
	while (fgets(line, sizeof(line), table)) {
		if (strstr(line, wanted) &&
		    sscanf(line, "%*s %*s %*s %*s %*s %*s %*s %*s %*s %15s", inode) == 1)
			break;
	}
	fclose(table);
	return (uint32_t)strtoul(inode, NULL, 10);
}

uint32_t tcp_table_find_peer(int fd)
{
	struct sockaddr_in own = {0}, peer = {0};
	struct inet_diag_sockid id;
	uint32_t inode = 0;

	if (getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof(own)}) != 0 ||
	    getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}) != 0)
		return 0;
	id = (struct inet_diag_sockid){.idiag_sport = peer.sin_port,
				       .idiag_dport = own.sin_port,
				       .idiag_src = {peer.sin_addr.s_addr},
				       .idiag_dst = {own.sin_addr.s_addr},
				       .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
	query(AF_INET, &id, take_inode, &inode);
	if (!inode)
		inode = find_in_file("/proc/net/tcp", "", &id);
	return inode ? inode : find_in_file("/proc/net/tcp6", "0000000000000000FFFF0000", &id);
}
