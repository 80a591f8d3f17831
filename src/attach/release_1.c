/*
 * Finds out from outside whether an old gateway is in use, and what it applies (see release_1.h).
 *
 * Its admin API tells of operations and runs. A wrapper whose host has sent nothing yet shows only
 * as a connection to the control socket, which the kernel lists. Whatever cannot be found out
 * counts as being in use, or as different.
 */
#include "attach/release_1.h"

#include "base/curl_exchange.h"
#include "config/yaml/variables.h"
#include "json/json.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define HIDDEN_SOCKET ATTACH_SOCKET_FILE ".old"

enum { MEMORY = 64 * 1024 * 1024, TEXT_MAX = 16 * 1024 * 1024, CHUNK = 32768, ASK_MS = 5000 };

/* NUL-terminated. `at` is NULL on failure. */
static struct str read_file(int directory, const char *name, struct arena *mem)
{
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct str text = {0};
	char chunk[CHUNK];
	struct buf all;
	ssize_t len = -1;

	buf_init(&all, TEXT_MAX);
	while (fd >= 0 && !all.is_spoiled && (len = read(fd, chunk, sizeof(chunk))) > 0)
		buf_append_str(&all, str_of(chunk, (size_t)len));
	if (len == 0)
		text = arena_str(mem, buf_str(&all));
	if (fd >= 0)
		close(fd);
	buf_fini_wiped(&all);
	return text;
}

/* A member of the object in `text`; NULL unless it has this type. */
static const struct json_value *member(struct str text, const char *name, enum json_type type,
				       struct arena *mem)
{
	struct json_value *json = NULL, *value = NULL;
	struct json_error unused;

	if (text.at && json_read(text, &json_limits_default, mem, &json, &unused) == 0)
		value = json_member(json, str_from(name));
	return value && value->type == type ? value : NULL;
}

bool release_1_is_background(int directory)
{
	const struct json_value *listen;
	struct arena mem;
	bool is_background;

	arena_init(&mem, MEMORY);
	listen = member(read_file(directory, "gate.json", &mem), "listen", JSON_STRING, &mem);
	is_background = listen && !listen->string.len;
	arena_fini(&mem);
	return is_background;
}

/* The body of a 200 response, nothing for a 404, and NULL in `at` on failure. */
static struct str admin_get(int directory, const char *target, struct arena *mem)
{
	const struct json_value *url =
		member(read_file(directory, "gate.json", mem), "admin", JSON_STRING, mem);
	struct str token = read_file(directory, "admin-token", mem), text = {0};
	struct buf body;
	/* The gateway that just answered on the socket has this port of 127.0.0.1. */
	struct curl_exchange request = {
		.setup = {.timeout_ms = ASK_MS, .is_insecure = true},
		.method = "GET",
		.response = &body,
	};
	CURL *easy;

	if (!url || !token.at)
		return text;
	request.setup.url = arena_printf(mem, "%.*s%s", STR_ARG(url->string), target).at;
	request.headers = arena_printf(mem, "Authorization: Bearer %.*s\n",
				       (int)strcspn(token.at, "\r\n"), token.at);
	buf_init(&body, TEXT_MAX);
	easy = request.setup.url && request.headers.at ? curl_easy_init() : NULL;
	if (curl_exchange_run(easy, &request) == CURLE_OK && request.status == 200)
		text = arena_str(mem, buf_str(&body));
	else if (request.status == 404)
		text = STR("");
	curl_easy_cleanup(easy);
	buf_fini(&body);
	return text;
}

/* These releases write JSON without white space, and escape the quotes in strings. */
static bool has_open_work(int directory)
{
	static const char *const counts[] = {"/api/operations/count?state=running",
					     "/api/operations/count?state=awaiting_approval"};
	struct arena mem;
	struct str text;
	bool has_work;

	arena_init(&mem, MEMORY);
	text = admin_get(directory, "/api/runs", &mem);
	has_work = !text.at || strstr(text.at, "\"state\":\"open\"");
	for (size_t i = 0; i < 2 && !has_work; i++) {
		text = admin_get(directory, counts[i], &mem);
		has_work = !text.at || !strstr(text.at, "\"count\":0");
	}
	arena_fini(&mem);
	return has_work;
}

static bool is_socket_of(const struct nlmsghdr *header, ino_t inode)
{
	const char *at = (const char *)header + NLMSG_SPACE(sizeof(struct unix_diag_msg));
	const char *end = (const char *)header + header->nlmsg_len;
	struct {
		struct rtattr head;
		struct unix_diag_vfs file;
	} first;

	if (end - at < (ptrdiff_t)sizeof(first))
		return false;
	memcpy(&first, at, sizeof(first));
	/* The device is not compared: on Btrfs and overlays, stat() reports another one. */
	return first.head.rta_type == UNIX_DIAG_VFS && first.file.udiag_vfs_ino == (uint32_t)inode;
}

/* A kernel without sock_diag(7) lists none, which leaves the admin API's answer. */
static bool has_connections(ino_t inode)
{
	const struct {
		struct nlmsghdr header;
		struct unix_diag_req body;
	} request = {
		{sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP},
		{.sdiag_family = AF_UNIX,
		 .udiag_states = 1 << TCP_ESTABLISHED,
		 .udiag_show = UDIAG_SHOW_VFS},
	};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool is_found = false, has_more = fd >= 0 && send(fd, &request, sizeof(request), 0) > 0;
	_Alignas(struct nlmsghdr) char chunk[CHUNK];

	while (has_more && !is_found) {
		ssize_t len = recv(fd, chunk, sizeof(chunk), 0), at = 0;

		has_more = len > 0;
		while (has_more && len - at >= (ssize_t)sizeof(struct nlmsghdr)) {
			const struct nlmsghdr *header = (const void *)(chunk + at);

			has_more = header->nlmsg_type == SOCK_DIAG_BY_FAMILY &&
				   header->nlmsg_len >= sizeof(*header) &&
				   (ssize_t)header->nlmsg_len <= len - at;
			is_found |= has_more && is_socket_of(header, inode);
			at += NLMSG_ALIGN(header->nlmsg_len);
		}
	}
	if (fd >= 0)
		close(fd);
	return is_found;
}

/*
 * The gateway accepts in order, so once it has closed this connection, it has dealt with every
 * earlier one. One that is already stopping does not reply; a second signal would cut it short.
 * Returns its process id, or 0.
 */
static pid_t await_earlier_commands(int directory, const char *name)
{
	const struct sockaddr_un address = attach_socket_address(directory, name);
	const struct attach_hello hello = {.purpose = ATTACH_PING};
	struct attach_reply reply;
	int fd = attach_call(&address, &hello, ATTACH_PROTOCOL, NULL, &reply);
	pid_t pid = 0;

	if (fd < 0)
		return 0;
	if (reply.protocol == ATTACH_PROTOCOL_1 && attach_await(fd, ASK_MS))
		pid = attach_peer(fd).pid;
	close(fd);
	return pid;
}

/* While the socket has another name, no command can attach. They all wait, and try again. */
bool release_1_stop_if_idle(int directory)
{
	struct stat status;
	pid_t pid;

	if (has_open_work(directory) ||
	    fstatat(directory, ATTACH_SOCKET_FILE, &status, AT_SYMLINK_NOFOLLOW) != 0 ||
	    renameat(directory, ATTACH_SOCKET_FILE, directory, HIDDEN_SOCKET) != 0)
		return false;
	pid = await_earlier_commands(directory, HIDDEN_SOCKET);
	if (pid > 0 && !has_connections(status.st_ino) && !has_open_work(directory) &&
	    kill(pid, SIGTERM) == 0) {
		unlinkat(directory, HIDDEN_SOCKET, 0);
		return true;
	}
	renameat(directory, HIDDEN_SOCKET, directory, ATTACH_SOCKET_FILE);
	return false;
}

void release_1_restore_socket(int directory)
{
	/* The link fails if a later gateway has made its own socket. */
	if (linkat(directory, HIDDEN_SOCKET, directory, ATTACH_SOCKET_FILE, 0) == 0 ||
	    errno == EEXIST)
		unlinkat(directory, HIDDEN_SOCKET, 0);
}

/* `variables` are NAME=value, each followed by a NUL. NULL if it is not set. */
static const char *value_in(struct str variables, struct str name)
{
	for (size_t at = 0; at < variables.len; at += strlen(variables.at + at) + 1) {
		const char *entry = variables.at + at;

		if (strncmp(entry, name.at, name.len) == 0 && entry[name.len] == '=')
			return entry + name.len + 1;
	}
	return NULL;
}

/* Only root can read the gateway's environment. Without it, an unset ${name} is a placeholder. */
static bool may_differ(struct str name, struct str theirs)
{
	const char *ours = getenv(name.at), *value = value_in(theirs, name);

	if (!theirs.at)
		return ours || !variable_has_lower_case(name);
	return strcmp(ours ? ours : "", value ? value : "") != 0;
}

static bool is_in_comment_line(const char *text, const char *at)
{
	const char *line = memrchr(text, '\n', (size_t)(at - text));

	line = line ? line + 1 : text;
	return line[strspn(line, " \t")] == '#';
}

static bool has_same_variables(struct str text, int directory, char *why, size_t size,
			       struct arena *mem)
{
	struct str pid = read_file(directory, "lock", mem), theirs = {0};
	char path[64], name[256];

	snprintf(path, sizeof(path), "/proc/%ld/environ", pid.at ? strtol(pid.at, NULL, 10) : 0);
	if (strstr(text.at, "${"))
		theirs = read_file(AT_FDCWD, path, mem);
	for (const char *at = text.at; (at = strstr(at, "${")); at += 2) {
		int len = 0;

		while (isalnum((unsigned char)at[2 + len]) || at[2 + len] == '_')
			len++;
		snprintf(name, sizeof(name), "%.*s", len, at + 2);
		if (len && !is_in_comment_line(text.at, at) && may_differ(str_from(name), theirs)) {
			snprintf(why, size, "would read the configuration with its own value of %s",
				 name);
			return false;
		}
	}
	return true;
}

static bool may_share_proxy(const struct attach_client *attach, int directory)
{
	const struct json_value *runs = NULL;
	bool may_share = false;
	struct arena mem;

	arena_init(&mem, MEMORY);
	if (attach->may_share_proxy)
		runs = member(admin_get(directory, "/api/runs", &mem), "runs", JSON_ARRAY, &mem);
	for (size_t i = 0; runs && i < runs->array.count && !may_share; i++) {
		const struct json_value *run = runs->array.items[i];
		const struct json_value *state = json_member(run, STR("state"));
		const struct json_value *hosts = json_member(run, STR("server"));

		may_share = state && state->type == JSON_STRING &&
			    str_equal(state->string, STR("open")) && hosts &&
			    hosts->type == JSON_STRING &&
			    attach->may_share_proxy(attach, hosts->string);
	}
	arena_fini(&mem);
	return may_share;
}

bool release_1_can_honour(const struct attach_client *attach, int directory, char *why, size_t size)
{
	const struct attach_hello *hello = &attach->hello;
	struct arena mem;
	struct str text;
	bool is_able = false;

	if (!attach_is_session(hello) && hello->purpose != ATTACH_RUN)
		return true;
	if (may_share_proxy(attach, directory)) {
		snprintf(why, size,
			 "could send this --profile's requests through another run's proxy");
		return false;
	}
	if (attach->remembers_lax_file) {
		snprintf(why, size,
			 "would let %.512s turn protection off (pass it with --config to accept "
			 "that)",
			 hello->config);
		return false;
	}
	if (!hello->config[0])
		return true;
	arena_init(&mem, MEMORY);
	text = read_file(AT_FDCWD, hello->config, &mem);
	if (text.at)
		is_able = has_same_variables(text, directory, why, size, &mem);
	else
		snprintf(why, size, "may read %.512s differently", hello->config);
	arena_fini(&mem);
	return is_able;
}

bool release_1_refusal(const struct attach_reply *reply, char *why, size_t size)
{
	static const char start[] = "the running gateway ";
	const char *cause = reply->text + sizeof(start) - 1;

	if (reply->status == ATTACH_OK || !str_starts_with(str_from(reply->text), str_from(start)))
		return false;
	snprintf(why, size, "%.*s", (int)strcspn(cause, ";"), cause);
	return true;
}
