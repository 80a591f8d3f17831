/*
 * The control socket in a data directory. A command sends one hello and gets one reply. If the
 * gateway closes the connection instead, it is busy or stopping, and the command tries again.
 */
#ifndef ATTACH_CONTROL_H
#define ATTACH_CONTROL_H

#include "base/str.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/un.h>

#define ATTACH_SOCKET_FILE "gate.sock"
/* Commands create this file. A gateway has no socket until it exists. */
#define ATTACH_FILE	   "attach"

enum { MCP_NAME_MAX = 64, MCP_PATTERNS_SIZE = 8192 };

enum attach_purpose { ATTACH_PING, ATTACH_CONSOLE_LINK, ATTACH_WRAP, ATTACH_TOOLS, ATTACH_RUN };

/* The pipes that come with a session. ATTACH_TOOLS leaves those of the server unused. */
enum { MCP_FROM_CLIENT, MCP_TO_CLIENT, MCP_FROM_SERVER, MCP_TO_SERVER, ATTACH_PIPES };

/* Both sides run the same version, so only `version` and the reply need a stable layout. */
struct attach_hello {
	char version[64];
	enum attach_purpose purpose;
	int64_t repeat_window_ms; /* -1: as configured */
	char config[PATH_MAX];	  /* canonical path; or empty */
	char upstream[PATH_MAX];  /* --upstream; or empty */
	char key[256];		  /* API key; or empty */
	char name[MCP_NAME_MAX + 1];
	int64_t scope, directory; /* digests; see mcp/process/scope.h */
	/* Each holds NUL-terminated strings, then an empty one. */
	char read_patterns[MCP_PATTERNS_SIZE];
	char repeatable_patterns[MCP_PATTERNS_SIZE], guard_patterns[MCP_PATTERNS_SIZE];
	char approve_patterns[MCP_PATTERNS_SIZE];
};

static inline bool attach_is_session(const struct attach_hello *hello)
{
	return hello->purpose == ATTACH_WRAP || hello->purpose == ATTACH_TOOLS;
}

enum attach_status {
	ATTACH_OK,
	ATTACH_FAILED,
	ATTACH_MISCONFIGURED
}; /* also the command's exit status */

struct attach_reply {
	enum attach_status status;
	char text[1024]; /* the error, or the console link */
};

/* Fills the reply and returns `status`. */
enum attach_status attach_reply_set(struct attach_reply *reply, enum attach_status status,
				    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Compares two upstream URLs in canonical form. False if either is invalid. */
bool attach_is_same_url(struct str a, struct str b);

/* Goes through the descriptor, because the directory's path may not fit in a socket address. */
struct sockaddr_un attach_socket_address(int directory_fd);

/* One message with `count` descriptors, at most ATTACH_PIPES. */
bool attach_message_send(int fd, const void *bytes, size_t size, const int *files, size_t count);
/* Missing descriptors are -1. A message of another size is zeroed. False: there is none. */
bool attach_message_receive(int fd, void *out, size_t size, int *out_files, size_t count);

/* `pipes` may be NULL. */
bool attach_hello_send(int fd, const struct attach_hello *hello, const int *pipes);
/* Missing pipes are -1. A hello of another size gets an empty version. */
bool attach_hello_receive(int fd, struct attach_hello *out, int out_pipes[ATTACH_PIPES]);
void attach_pipes_close(const int pipes[ATTACH_PIPES]);

/* Waits until `fd` is readable or closed. */
bool attach_await(int fd, int timeout_ms);

#endif
