/*
 * Attaches the run to its gateway, and hands over connections (see link.h).
 *
 * The gateway replies before it reads from a socket. So without a reply the client's bytes are
 * untouched, and the next gateway can have the socket.
 */
#include "proxy/process/link.h"

#include "proxy/process/roots.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HANDOVER_MS = 30000, RESEND_US = 2000 };
enum { WATCH_ATTACHED_MS = 5000, WATCH_DETACHED_MS = 50, WATCH_FAILED_MS = 2000 };

/* -1 on failure. */
static int make_shared_file(size_t size)
{
	int fd = memfd_create("counterfoil-run", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	if (fd < 0 ||
	    (ftruncate(fd, (off_t)size) == 0 && fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK) == 0))
		return fd;
	close(fd);
	return -1;
}

bool link_init(struct link *link)
{
	int shared = make_shared_file(sizeof(*link->shared));
	int roots = memfd_create("counterfoil-roots", MFD_CLOEXEC);

	if (shared < 0 || roots < 0)
		return false;
	link->shared =
		mmap(NULL, sizeof(*link->shared), PROT_READ | PROT_WRITE, MAP_SHARED, shared, 0);
	if (link->shared == MAP_FAILED || !roots_write_all(roots, &link->shared->egress.roots))
		return false;
	if (link->shared->egress.roots)
		snprintf(link->roots_path, sizeof(link->roots_path), "/proc/self/fd/%d", roots);
	for (size_t i = 0; i < ATTACH_PIPES; i++)
		link->files[i] = i == RUN_FD_SHARED ? shared : roots;
	link->attach.hello.purpose = ATTACH_RUN;
	link->attach.pipes = link->files;
	link->attach.may_start = true;
	link->attach.fd = -1;
	return pthread_mutex_init(&link->lock, NULL) == 0;
}

static void detach(struct link *link)
{
	close(link->attach.fd);
	link->attach.fd = -1;
}

static bool ensure(struct link *link, struct attach_reply *out_reply)
{
	if (link->has_ended) {
		attach_reply_set(
			out_reply, ATTACH_FAILED,
			"the run has ended; start the command under a new counterfoil run");
		return false;
	}
	if (link->attach.fd >= 0 && attach_await(link->attach.fd, 0))
		detach(link);
	if (link->attach.fd >= 0)
		return true;
	if (attach_connect(&link->attach) != ATTACH_OK) {
		*out_reply = link->attach.reply;
		return false;
	}
	link->attach_count++;
	link->attach.notify = NULL;
	/* A background gateway in the place of `serve` would lack its rules. */
	link->attach.may_start &= link->shared->is_background;
	return true;
}

bool link_ensure(struct link *link, struct attach_reply *out_reply)
{
	bool is_attached;

	pthread_mutex_lock(&link->lock);
	is_attached = ensure(link, out_reply);
	pthread_mutex_unlock(&link->lock);
	return is_attached;
}

/* Only a gateway that was killed leaves its socket behind. */
static bool has_socket(const struct link *link)
{
	char path[PATH_MAX + sizeof(ATTACH_SOCKET_FILE)];

	snprintf(path, sizeof(path), "%s/" ATTACH_SOCKET_FILE, link->attach.data);
	return access(path, F_OK) == 0;
}

/* Returns how long to wait before the next check. */
static int restore(struct link *link)
{
	bool may_start = link->attach.may_start, is_attached;
	struct attach_reply unused;

	if (link->attach.fd >= 0 && !attach_await(link->attach.fd, 0))
		return WATCH_ATTACHED_MS;
	if (link->attach.fd >= 0)
		detach(link);
	if (!has_socket(link))
		return WATCH_DETACHED_MS;
	link->attach.may_start = false;
	is_attached = ensure(link, &unused);
	link->attach.may_start = may_start && link->shared->is_background;
	if (is_attached || !has_socket(link) || ensure(link, &unused))
		return WATCH_DETACHED_MS;
	return WATCH_FAILED_MS;
}

void *link_watch(void *argument)
{
	struct link *link = argument;

	while (!link->has_ended) {
		struct pollfd watched = {.events = POLLRDHUP};
		int wait_ms;

		pthread_mutex_lock(&link->lock);
		wait_ms = restore(link);
		watched.fd = link->attach.fd;
		pthread_mutex_unlock(&link->lock);
		poll(&watched, 1, wait_ms);
	}
	return NULL;
}

/* Closing alone would not end the connection while link_watch() polls it. */
void link_end(struct link *link)
{
	link->has_ended = true;
	pthread_mutex_lock(&link->lock);
	if (link->attach.fd >= 0) {
		shutdown(link->attach.fd, SHUT_RDWR);
		detach(link);
	}
	pthread_mutex_unlock(&link->lock);
}

/* False: send it again. */
static bool exchange(struct link *link, const struct run_handover *handover, int client,
		     struct attach_reply *reply)
{
	int fd = link->attach.fd;

	if (!attach_message_send(fd, handover, sizeof(*handover), &client, 1) ||
	    !attach_reply_receive(fd, HANDOVER_MS, reply)) {
		detach(link);
		return false;
	}
	return !run_must_resend(reply);
}

bool link_hand_over(struct link *link, const struct run_handover *handover, int client,
		    struct attach_reply *out_reply)
{
	int64_t until_ms = env_monotonic_ms(&env_machine) + HANDOVER_MS;

	pthread_mutex_lock(&link->lock);
	while (ensure(link, out_reply) && !exchange(link, handover, client, out_reply)) {
		if (env_monotonic_ms(&env_machine) >= until_ms) {
			attach_reply_set(out_reply, ATTACH_FAILED,
					 "the gateway in %s does not respond", link->attach.data);
			break;
		}
		usleep(RESEND_US);
	}
	pthread_mutex_unlock(&link->lock);
	return out_reply->status == ATTACH_OK;
}

struct run_answer link_ask(struct link *link, const struct run_handover *handover,
			   enum run_purpose purpose)
{
	enum { REPORT_WAIT_MS = 3000 }; /* a store that hangs must not keep the run from exiting */
	const struct run_answer unknown = {.has_rules = true, .needs_own_route = true};
	struct run_handover query = *handover;
	struct attach_reply reply;
	struct run_answer answer;
	int wait_ms = purpose == RUN_ASK_REPORT ? REPORT_WAIT_MS : 2 * RUN_CHECK_MS;
	int ends[2], unused;
	bool is_done;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return unknown;
	query.purpose = purpose;
	is_done = link_hand_over(link, &query, ends[1], &reply);
	close(ends[1]);
	is_done = is_done && attach_await(ends[0], wait_ms) &&
		  attach_message_receive(ends[0], &answer, sizeof(answer), &unused, 0);
	close(ends[0]);
	return is_done ? answer : unknown;
}
