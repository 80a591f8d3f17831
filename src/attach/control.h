/*
 * The control socket in a data directory. A command sends one hello and gets one reply. If the
 * gateway closes the connection instead, it is busy or stopping, and the command tries again.
 *
 * Programs and gateways of different releases meet here, so the messages, and the memory file of a
 * run, only ever grow. To extend one:
 *
 *   1. Append the field. One that the peer does not know reads as zero.
 *   2. Raise ATTACH_PROTOCOL, unless that has been done since the last release.
 *   3. If a gateway must not ignore the field, have the command call attach_require().
 *
 * A gateway serves every older protocol; hello.protocol tells it which one a command speaks.
 */
#ifndef ATTACH_CONTROL_H
#define ATTACH_CONTROL_H

#include "base/str.h"
#include "core/attach_sources.h"
#include "core/task.h"

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>

#define ATTACH_SOCKET_FILE "gate.sock"
/* Commands create this file. A gateway has no socket until it exists. */
#define ATTACH_FILE	   "attach"

/* Protocol 1 is release 0.3.0, which takes only messages of its own size with that version. */
enum {
	ATTACH_PROTOCOL_1 = 1,
	ATTACH_PROTOCOL_2,
	ATTACH_PROTOCOL_3,
	ATTACH_PROTOCOL_4,
	ATTACH_PROTOCOL_5,
	ATTACH_PROTOCOL_6,
	ATTACH_PROTOCOL_7,
	ATTACH_PROTOCOL_8,
	ATTACH_PROTOCOL = ATTACH_PROTOCOL_8
};
#define ATTACH_RELEASE_1 "0.3.0"

/* Fails to compile if a field was inserted, and not appended. The sizes are those of LP64. */
#define ATTACH_ASSERT_SIZE_1(size, released)                                                       \
	_Static_assert(sizeof(long) != 8 || (size) == (released),                                  \
		       "append new fields at the end; see attach/control.h")

enum { ATTACH_MS = 40000, ATTACH_VERSION_SIZE = 64 };
enum { MCP_NAME_MAX = 64, MCP_PATTERNS_SIZE = 8192, ATTACH_ENVIRONMENT_SIZE = 32768 };

enum attach_purpose {
	ATTACH_PING,
	ATTACH_CONSOLE_LINK,
	ATTACH_WRAP,
	ATTACH_TOOLS,
	ATTACH_RUN,
	ATTACH_RETIRE, /* protocol 2: stop if nothing uses you; ATTACH_FAILED otherwise */
};

/* A wrapper with named writes may get one more message, with lines for its stderr. */
enum { MCP_NOTICE_SIZE = 2 * MCP_PATTERNS_SIZE };

/* The pipes that come with a session. ATTACH_TOOLS leaves those of the server unused. */
enum { MCP_FROM_CLIENT, MCP_TO_CLIENT, MCP_FROM_SERVER, MCP_TO_SERVER, ATTACH_PIPES };

#define TASK_SECRET_VARIABLE "COUNTERFOIL_TASK_SECRET"
enum { RUN_ID_SIZE = 32 };

struct attach_task {
	char id[TASK_ID_MAX + 1]; /* or empty */
	char run[RUN_ID_SIZE];	  /* the one that was given --task */
	bool is_label;	 /* inherited from a run with --observe, so it holds and replays nothing */
	bool is_exact;	 /* protocol 3; padding in protocol 2 */
	struct hash key; /* protocol 3: from TASK_SECRET_VARIABLE, or zero. Never print it */
};

/* What version 2 knows of a local MCP server besides its name. Digests; 0: it has none. */
struct attach_server {
	uint64_t secrets, destination;
};

struct attach_hello {
	char version[ATTACH_VERSION_SIZE]; /* the release */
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

	/* Protocol 2 */
	int64_t protocol;   /* filled in transit; 0: a release before 0.3.0 */
	bool is_remembered; /* `config` is the directory's last file, not an option */
	uint32_t environment_len;
	char environment[ATTACH_ENVIRONMENT_SIZE]; /* NAME=value, each with a NUL: never print it */
	int64_t server;				   /* digest; see mcp/process/scope.h */
	struct attach_task task;

	/* Protocol 3 */
	char previous_file[PATH_MAX]; /* the directory's last file, unless it is `config` */
	char idempotent_patterns[MCP_PATTERNS_SIZE];
	int64_t is_stop; /* ATTACH_RETIRE: nonzero if approvals and the console are not use */

	/* Protocol 4 */
	char only_patterns[MCP_PATTERNS_SIZE]; /* see named_list_add() */
	int64_t command,
		destination; /* digests of a server's command and variables, without secrets */
	int64_t is_nameless; /* `name` is a digest of the whole command */
	uint64_t network;    /* filled in transit; see attach_network() */

	/* Protocol 5 */
	struct attach_server identity;
	char enclosing_run[RUN_ID_SIZE]; /* of a wrapper, also without a task; or empty */

	/* Protocol 6 */
	struct attach_sources sources;
	char own_run[RUN_ID_SIZE]; /* of a wrapper that intercepts its server; or empty */

	/* Protocol 7 */
	int64_t is_installed;	       /* by `mcp install`, so a host may start it in any project */
	char directory_path[PATH_MAX]; /* the project that `directory` stands for */
};

#define ATTACH_HELLO_SIZE_1 offsetof(struct attach_hello, protocol)
ATTACH_ASSERT_SIZE_1(ATTACH_HELLO_SIZE_1, 41384);

static inline bool attach_is_session(const struct attach_hello *hello)
{
	return hello->purpose == ATTACH_WRAP || hello->purpose == ATTACH_TOOLS;
}

/* `account` is that of the hello's API key. All zero without a task. */
struct task_run attach_task_run(const struct attach_hello *hello, struct str account);

enum attach_status {
	ATTACH_OK,
	ATTACH_FAILED,
	ATTACH_MISCONFIGURED
}; /* also the command's exit status */

struct attach_reply {
	enum attach_status status;
	char text[1024]; /* the error, the console link, or a notice for a run */

	/* Protocol 2, in the reply to a hello */
	int protocol; /* the gateway's */
	char version[ATTACH_VERSION_SIZE];
	bool needs_restart; /* a gateway that this command started would accept the hello */

	/* Protocol 4 */
	char warnings[4096];			     /* lines to show before the command starts */
	bool has_sessions, is_writing, is_recording; /* the gateway, for any of its commands */
	bool has_queued, has_unknown;		     /* operations in its store */
};

#define ATTACH_REPLY_SIZE_1 offsetof(struct attach_reply, protocol)
ATTACH_ASSERT_SIZE_1(ATTACH_REPLY_SIZE_1, 1028);

/* Fills the reply and returns `status`. */
enum attach_status attach_reply_set(struct attach_reply *reply, enum attach_status status,
				    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Compares two upstream URLs in canonical form. False if either is invalid. */
bool attach_is_same_url(struct str a, struct str b);

/* Goes through the descriptor, because the directory's path may not fit in a socket address. */
struct sockaddr_un attach_socket_address(int directory_fd, const char *name);

/* One message with `count` descriptors, at most ATTACH_PIPES. */
bool attach_message_send(int fd, const void *bytes, size_t size, const int *files, size_t count);
/*
 * Returns the length, or 0 if there is no message. A longer one is cut to `size`, and a shorter one
 * is filled with zeros. Missing descriptors are -1.
 */
size_t attach_message_receive(int fd, void *out, size_t size, int *out_files, size_t count);

/*
 * Sends the hello to a gateway that speaks `protocol`, and waits for the reply. `pipes` may be
 * NULL. Returns the connection, which the caller closes, or -1 if there is no reply.
 */
int attach_call(const struct sockaddr_un *address, const struct attach_hello *hello, int protocol,
		const int *pipes, struct attach_reply *out);
/* Missing pipes are -1. */
bool attach_hello_receive(int fd, struct attach_hello *out, int out_pipes[ATTACH_PIPES]);
/* Waits for it. False: there is none. */
bool attach_reply_receive(int fd, int timeout_ms, struct attach_reply *out);
void attach_pipes_close(const int pipes[ATTACH_PIPES]);

/* The process at the other end of a Unix socket. If it is unknown, pid is 0 and uid is -1. */
struct ucred attach_peer(int fd);

/* Identifies this process's network namespace. 0 if the system has none. */
uint64_t attach_network(void);

/* Waits until `fd` is readable or closed. */
bool attach_await(int fd, int timeout_ms);

#endif
