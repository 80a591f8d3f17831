/*
 * The client of such a server waits for its greeting, while the gateway waits for a request.
 *
 * Its connection is refused, not relayed, because the file may send that host elsewhere.
 */
#include "proxy/process/greeting.h"

#include "proxy/process/listener.h"
#include "proxy/process/tls_records.h"
#include "proxy/process/tunnel.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

enum { CHECKS_MAX = 16, GREETING_MS = 15000 }; /* some mail servers delay theirs */

struct check {
	struct proxy_request request;
	const struct egress *egress;
	atomic_uint *running;
	int fd; /* gets a byte if the server speaks first */
};

/* An HTTP server may send 408 to an idle connection. */
static bool has_greeting(CURL *server, int owner)
{
	struct pollfd watched[] = {{.events = POLLIN}, {.fd = owner, .events = POLLIN}};
	char first;
	size_t len = 0;

	return curl_easy_getinfo(server, CURLINFO_ACTIVESOCKET, &watched[0].fd) == CURLE_OK &&
	       poll(watched, 2, GREETING_MS) > 0 &&
	       curl_easy_recv(server, &first, 1, &len) == CURLE_OK && len && first != 'H' &&
	       first != TLS_ALERT;
}

static void *run_check(void *argument)
{
	struct check *it = argument;
	struct tunnel tunnel;

	if (!tunnel_open(&tunnel, &it->request, it->egress, "") &&
	    has_greeting(tunnel.server, it->fd))
		send(it->fd, "", 1, MSG_NOSIGNAL);
	tunnel_close(&tunnel);
	close(it->fd);
	--*it->running;
	free(it);
	return NULL;
}

int greeting_check(const struct host *host, const struct egress *egress, atomic_uint *running)
{
	struct check *it;
	int pair[2];

	if (host->port == 80 || host->port == 443 || *running >= CHECKS_MAX ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
		return -1;
	++*running;
	it = malloc(sizeof(*it));
	if (it)
		*it = (struct check){{.host = *host, .is_connect = true}, egress, running, pair[1]};
	if (it && proxy_start_thread(run_check, it) == 0)
		return pair[0];
	--*running;
	free(it);
	close(pair[0]);
	close(pair[1]);
	return -1;
}

bool greeting_refuse(int check, int client, const struct host *host)
{
	char byte, line[HOST_TEXT_SIZE + sizeof(GREETING_REFUSAL) + 16];

	if (check < 0 || recv(check, &byte, 1, MSG_DONTWAIT) != 1)
		return false;
	snprintf(line, sizeof(line), "counterfoil: " GREETING_REFUSAL "\r\n", FORMAT_HOST(host, 0));
	send(client, line, strlen(line), MSG_DONTWAIT | MSG_NOSIGNAL);
	return true;
}
