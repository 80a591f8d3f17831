/* Both ends of a wrapper's announcement (see wrappers.h). Each accepts only its own user. */
#include "proxy/process/wrappers.h"

#include "core/rules/tool_call.h"
#include "proxy/process/listener.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PAUSE_US = 10000 };

struct announcement {
	char version[ATTACH_VERSION_SIZE], server[HOST_TEXT_SIZE], data[PATH_MAX];
};

static socklen_t address_of(const char *run, struct sockaddr_un *out)
{
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1, "counterfoil-wrappers-%.*s",
		 RUN_ID_SIZE, run);
	return sizeof(*out);
}

void wrappers_announce(const struct attach_client *wrapper)
{
	struct announcement own = {0};
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	struct sockaddr_un address;
	socklen_t size = address_of(wrapper->hello.enclosing_run, &address);

	if (fd < 0)
		return;
	memcpy(own.version, wrapper->hello.version, sizeof(own.version));
	snprintf(own.server, sizeof(own.server), "%s", wrapper->hello.name);
	if (wrapper->hello.enclosing_run[0] && realpath(wrapper->data, own.data) &&
	    connect(fd, (struct sockaddr *)&address, size) == 0 &&
	    attach_peer(fd).uid == geteuid() && send(fd, &own, sizeof(own), MSG_NOSIGNAL) > 0)
		attach_await(fd, ATTACH_MS);
	close(fd);
}

static void attach_to(struct run_wrappers *wrappers, const struct announcement *wrapper)
{
	struct wrapper_gateway *it = wrappers->gateways, *end = it + wrappers->count;
	struct attach_reply unused;

	while (it < end && strcmp(it->data, wrapper->data) != 0)
		it++;
	if (it == end) {
		if (wrappers->count == WRAPPER_GATEWAYS_MAX || !link_init(&it->link))
			return;
		it->link.attach.data = memcpy(it->data, wrapper->data, PATH_MAX);
		it->link.attach.may_start = false;
		memcpy(it->link.attach.hello.version, wrapper->version, ATTACH_VERSION_SIZE);
		memcpy(it->link.shared->id, wrappers->run->id, RUN_ID_SIZE);
		it->link.shared->has_attached = true; /* so it gets no hosts */
		wrappers->count++;
	}
	(void)link_ensure(&it->link, &unused); /* the next connection tries again */
}

static void admit(struct run_wrappers *wrappers, struct announcement *wrapper)
{
	struct report_item item = {REPORT_LOCAL_RECORDS, 1, .place.method = TOOL_CALL_METHOD};

	wrapper->server[HOST_TEXT_SIZE - 1] = wrapper->data[PATH_MAX - 1] = '\0';
	snprintf(item.place.host, HOST_TEXT_SIZE, "%s", wrapper->server);
	item.action = hash_to_int(str_from(wrapper->server)) | 1;
	if (!wrappers->data)
		run_report_add_own(&wrappers->run->report, &item);
	if (!wrappers->data || strcmp(wrappers->data, wrapper->data) != 0)
		attach_to(wrappers, wrapper);
}

static void *answer_all(void *argument)
{
	struct run_wrappers *wrappers = argument;
	struct announcement wrapper;

	for (;;) {
		int fd = accept4(wrappers->fd, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0) {
			usleep(PAUSE_US);
			continue;
		}
		if (attach_peer(fd).uid == geteuid() && attach_await(fd, ATTACH_MS) &&
		    recv(fd, &wrapper, sizeof(wrapper), 0) == sizeof(wrapper))
			admit(wrappers, &wrapper);
		close(fd);
	}
	return NULL;
}

void wrappers_listen(struct run_wrappers *wrappers, struct run_shared *run, const char *data)
{
	struct sockaddr_un address;
	socklen_t size = address_of(run->id, &address);

	wrappers->run = run;
	wrappers->data = data;
	wrappers->fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (wrappers->fd >= 0 &&
	    (bind(wrappers->fd, (struct sockaddr *)&address, size) != 0 ||
	     listen(wrappers->fd, SOMAXCONN) != 0 || proxy_start_thread(answer_all, wrappers) != 0))
		close(wrappers->fd);
}
