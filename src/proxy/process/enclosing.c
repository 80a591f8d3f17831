/*
 * Offers a run's variables, and restores them (see enclosing.h).
 *
 * Anyone can bind or connect to an abstract socket, and the variables hold the proxy's secret. So
 * each end checks the other's user and process.
 */
#include "proxy/process/enclosing.h"

#include "attach/client.h"
#include "base/file_io.h"
#include "config/store_variables.h"
#include "config/version.h"
#include "proxy/process/java.h"
#include "proxy/process/procfs.h"
#include "proxy/process/roots.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY "COUNTERFOIL_KEY"

enum { ANCESTORS_MAX = 64, ANSWER_S = 5, PAUSE_US = 10000 };
enum { OFFER_MAX = 256 * 1024 };

/* Containers may share a network namespace, and number their processes alike. */
static socklen_t address_of(pid_t pid, struct sockaddr_un *out)
{
	struct stat space = {0};
	int len;

	stat("/proc/self/ns/pid", &space);
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	len = snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1, "counterfoil-run-%ju-%d",
		       (uintmax_t)space.st_ino, (int)pid);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
}

/* 0 if the peer is another user. */
static pid_t own_peer(int fd)
{
	const struct ucred peer = attach_peer(fd);

	return peer.uid == geteuid() ? peer.pid : 0;
}

static void limit_waits(int fd)
{
	const struct timeval limit = {.tv_sec = ANSWER_S};

	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
}

static bool is_offered(const char *variable)
{
	static const char *const users[] = {
		"COUNTERFOIL_SAVED_", "PATH=",	     "NO_PROXY=",	   "no_proxy=",
		"NODE_OPTIONS=",      "PYTHONPATH=", "JAVA_TOOL_OPTIONS=", JAVA_LATER_VARIABLES};

	for (char **inherited = environ; *inherited; inherited++) {
		if (*inherited == variable)
			return false;
	}
	for (size_t i = 0; i < sizeof(users) / sizeof(users[0]); i++) {
		if (str_starts_with(str_from(variable), str_from(users[i])))
			return false;
	}
	return true;
}

static void offer_own(const char *name, struct buf *out)
{
	if (environment_is_set(name))
		buf_printf(out, "%s=%s%c", name, getenv(name), '\0');
}

static void describe(const struct environment *environment, struct buf *out)
{
	for (char **variable = environment->variables; *variable; variable++) {
		if (is_offered(*variable))
			buf_append(out, *variable, strlen(*variable) + 1);
		else if (str_starts_with(str_from(*variable), STR(JAVA_VARIABLE "=")))
			buf_printf(out, JAVA_VARIABLE "=%s%c", strstr(*variable, JAVA_FIRST), '\0');
	}
	if (environment->hooks.fd >= 0) {
		buf_printf(out, "NODE_OPTIONS=--require %s", environment->hooks.node);
		buf_append_byte(out, '\0');
		buf_printf(out, "PYTHONPATH=%s", environment->hooks.python);
		buf_append_byte(out, '\0');
	}
	offer_own(RUN_CONFIG_VARIABLE, out);
	offer_own(RUN_STORE_VARIABLE, out);
	offer_own(ATTACH_DRILL_VARIABLE, out);
	if (environment_is_set(KEY))
		buf_append(out, KEY "=", sizeof(KEY "="));
	buf_append_byte(out, '\0');
}

void enclosing_offer_open(struct enclosing_offer *offer, const struct environment *environment)
{
	struct sockaddr_un address;
	socklen_t size = address_of(getpid(), &address);

	buf_init(&offer->variables, OFFER_MAX);
	describe(environment, &offer->variables);
	offer->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (offer->fd < 0 || (!offer->variables.is_spoiled &&
			      bind(offer->fd, (struct sockaddr *)&address, size) == 0 &&
			      listen(offer->fd, SOMAXCONN) == 0))
		return;
	close(offer->fd);
	offer->fd = -1;
}

static void *answer_all(void *argument)
{
	const struct enclosing_offer *offer = argument;

	for (;;) {
		int fd = accept4(offer->fd, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0 && errno == EINVAL) /* the offer has ended */
			break;
		if (fd < 0) {
			usleep(PAUSE_US);
			continue;
		}
		limit_waits(fd);
		if (procfs_is_descendant(own_peer(fd)))
			send(fd, offer->variables.at, offer->variables.len, MSG_NOSIGNAL);
		close(fd);
	}
	return NULL;
}

void enclosing_offer_start(struct enclosing_offer *offer)
{
	if (offer->fd >= 0 && proxy_start_thread(answer_all, offer) != 0)
		enclosing_offer_end(offer);
}

void enclosing_offer_end(struct enclosing_offer *offer)
{
	if (offer->fd >= 0)
		shutdown(offer->fd, SHUT_RDWR);
}

/* False unless `pid` is a run, and its whole offer has arrived. */
static bool ask(pid_t pid, char out[OFFER_MAX])
{
	[[gnu::cleanup(file_close)]] int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_un address;
	socklen_t size = address_of(pid, &address);
	ssize_t len = 0;

	if (fd < 0)
		return false;
	limit_waits(fd);
	if (connect(fd, (struct sockaddr *)&address, size) == 0 && own_peer(fd) == pid)
		len = recv(fd, out, OFFER_MAX, MSG_WAITALL);
	return len >= 2 && !out[len - 1] && !out[len - 2];
}

static bool ask_ancestors(char out[OFFER_MAX])
{
	pid_t pid = getppid();

	for (int i = 0; pid > 0 && i < ANCESTORS_MAX; i++, pid = procfs_parent(pid)) {
		if (ask(pid, out))
			return true;
	}
	return false;
}

bool enclosing_is_remote(void)
{
	char *offer = calloc(1, OFFER_MAX);
	bool is_remote = (environment_is_set(REMOTE_VARIABLE) && !hooks_have_ended()) ||
			 (offer && ask_ancestors(offer) &&
			  procfs_variable(str_of(offer, OFFER_MAX), REMOTE_VARIABLE).len);

	free(offer);
	return is_remote;
}

bool enclosing_variable(const char *name, char out[PATH_MAX])
{
	struct str value = str_from(getenv(name));
	char *offer = value.len ? NULL : calloc(1, OFFER_MAX);

	if (offer && ask_ancestors(offer))
		value = procfs_variable(str_of(offer, OFFER_MAX), name);
	snprintf(out, PATH_MAX, "%.*s", STR_ARG(value));
	free(offer);
	return out[0];
}

static bool is_users(const char *name)
{
	return environment_is_set(name) && !environment_is_runs_value(getenv(name));
}

/* With roots of its own, a server would reject the run's certificate. A hook can do without. */
static bool has_own_route(void)
{
	static const char *const proxies[] = {"HTTPS_PROXY", "https_proxy", "HTTP_PROXY",
					      "http_proxy",  "ALL_PROXY",   "all_proxy"};
	bool has_own = false;

	for (size_t i = 0; i < sizeof(proxies) / sizeof(proxies[0]); i++)
		has_own |= is_users(proxies[i]);
	for (size_t i = 0; i < ROOTS_VARIABLES; i++)
		has_own |= is_users(roots_variables[i]);
	return has_own;
}

/* Under its permission model, Node.js does not start unless it may read the hook. */
static bool limits_node(char *const *command)
{
	const char *options = getenv("NODE_OPTIONS");

	for (; *command; command++) {
		if (strstr(*command, "-permission"))
			return true;
	}
	return options && strstr(options, "-permission");
}

static void prepend(const char *name, const char *first, char separator)
{
	char *joined;

	if (!environment_is_set(name)) {
		setenv(name, first, 1);
	} else if (!strstr(getenv(name), first) &&
		   asprintf(&joined, "%s%c%s", first, separator, getenv(name)) >= 0) {
		setenv(name, joined, 1);
		free(joined);
	}
}

static void restore(const char *name, const char *value, char *const *command, bool sets_route)
{
	if (strcmp(name, "PYTHONPATH") == 0)
		prepend(name, value, ':');
	else if ((strcmp(name, JAVA_VARIABLE) == 0 && sets_route) ||
		 (strcmp(name, "NODE_OPTIONS") == 0 && !limits_node(command)))
		prepend(name, value, ' ');
	else if (strcmp(name, "NODE_OPTIONS") != 0 && !environment_is_set(name) &&
		 (sets_route || str_starts_with(str_from(name), STR("COUNTERFOIL_"))))
		setenv(name, value, 1);
}

/* A process that still knows its run takes nothing from another one. */
static bool is_own_run(const char offer[OFFER_MAX])
{
	return !environment_is_set("COUNTERFOIL_RUN") ||
	       str_equal(procfs_variable(str_of(offer, OFFER_MAX), "COUNTERFOIL_RUN"),
			 str_from(getenv("COUNTERFOIL_RUN")));
}

enum enclosing_result enclosing_restore(char *const *command)
{
	char *offer = calloc(1, OFFER_MAX);
	bool has_joined =
		environment_is_set("COUNTERFOIL_RUN") && environment_is_set("COUNTERFOIL_DATA");
	bool is_found = offer && ask_ancestors(offer) && is_own_run(offer);
	bool sets_route = !has_own_route();
	enum enclosing_result result = is_found ? ENCLOSING_RESTORED : ENCLOSING_UNCHANGED;

	for (char *name = offer, *value; is_found && (value = strchr(name, '='));
	     name = value + strlen(value) + 1) {
		*value++ = '\0';
		if (strcmp(name, KEY) != 0)
			restore(name, value, command, sets_route && !(has_joined && getenv(name)));
		else if (!environment_is_set(KEY))
			result = ENCLOSING_LACKS_KEY;
	}
	free(offer);
	return has_joined ? ENCLOSING_UNCHANGED : result;
}
