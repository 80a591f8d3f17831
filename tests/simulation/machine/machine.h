/*
 * The simulated machine under the gateway: clock, sockets, event loops, heap and store thread.
 *
 * The gateway is the product's own library. The linker redirects its calls to the outside world
 * (see meson.build), so everything runs in one thread, in an order that only the seed decides.
 */
#ifndef SIMULATION_MACHINE_H
#define SIMULATION_MACHINE_H

#include "base/err.h"
#include "base/str.h"

#define COUNT_OF(array) ((int)(sizeof(array) / sizeof((array)[0])))
/* Declares the replacement of a symbol, and its original. */
#define WRAPPED(name)	extern __typeof__(name) __wrap_##name, __real_##name

/* Times are in microseconds, unless a name says otherwise. */
enum { MS = 1000, SECOND = 1000 * MS };

/* events.c */

typedef void event_fn(void *argument);

void events_reset(uint64_t seed);
/* Advances the clock to the next event and runs it. False: there is none. */
bool events_step(void);
/* Events with the same time run in the order of these calls. */
void event_after(int64_t delay, event_fn *run, void *argument);
/* Like event_after(), but an event that is already scheduled only ever moves forward. */
void event_within(int64_t delay, event_fn *run, void *argument);
/* NULL matches every argument. */
void event_cancel(event_fn *run, const void *argument);
int64_t now(void);
void clock_step_wall(int64_t step_ms);
/* Advances the wall clock and the uptime, but not the monotonic clock. */
void clock_sleep(int64_t for_ms);
int random_below(uint64_t *state, int bound);
/* How long a thread or process takes to wake up. */
int64_t jitter(void);

/* trace.c */

enum verbosity { PRINT_NOTHING, PRINT_HISTORY, PRINT_BYTES };

/* Also frees all scratch memory. */
void trace_reset(enum verbosity verbosity);
void trace(const char *actor, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Messages and the gateway's log. They are not part of the digest. */
void trace_bytes(struct str bytes);
uint64_t trace_digest(void);
/* Zeroed memory that survives a crash of the gateway, as memory from malloc() does not. */
void *scratch(size_t size);
/* In scratch memory, with a NUL. */
struct str text_of(const char *format, ...) __attribute__((format(printf, 1, 2)));
[[noreturn]] void die(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* sockets.c */

enum { SOCKET_FILES_MAX = 32 };

/* One end of a loopback connection, or of a pair of pipes. */
struct socket {
	struct socket *peer;
	int fd;
	int holders; /* descriptors that refer to it; 0: it is closed */
	bool is_pipe, is_gateways;
	event_fn *on_ready; /* gets the socket, soon after input or its end arrives; or NULL */
	void *owner;

	struct str input; /* unread */
	bool has_eof;
	int error;		     /* as in SO_ERROR */
	int unacknowledged;	     /* bytes that it wrote */
	int files[SOCKET_FILES_MAX]; /* descriptors that came with the input */
	int file_count;
};

void sockets_reset(void);
/* Returns one end of a new connection. */
struct socket *socket_pair(event_fn *on_ready, void *owner);
/* NULL if it is a real descriptor. */
struct socket *socket_of(int fd);
/* Returns a descriptor that a crash of the gateway closes. */
int socket_give_to_gateway(struct socket *socket);
/* Both return a length, or a negative errno value. */
int socket_write(struct socket *socket, struct str bytes);
int socket_read(struct socket *socket, void *out, size_t size);
struct str socket_take(struct socket *socket, size_t len);
bool socket_is_readable(const struct socket *socket);
void socket_shutdown(struct socket *socket);
/* Safe on NULL and on a closed socket. */
void socket_close(struct socket *socket);
void sockets_crash(void);

/* libuv.c */

void loops_crash(void);
/* How much longer the running loop is stalled; 0 if it is not. */
int64_t loop_stall_left(void);

/* resources.c: frees the gateway's memory and closes its files. */

enum { OWN_FD_MIN = 512 }; /* real descriptors from here on survive a crash */
void resources_crash(void);
size_t heap_mark(void);
/* Exempts the blocks that were allocated since the mark from crashes, and copies their bytes. */
struct snapshot *heap_keep_since(size_t mark);
void heap_restore(const struct snapshot *snapshot);

/* settings.c */

/* The text of the configuration file from now on. */
void settings_use(const char *configuration);
void settings_crash(void);

/* database.c */

void database_use_postgres(const char *url);
void database_save(void);
void database_restore(void);
/* Makes a few rows pass through every level of the index. 0: the usual size. */
void database_limit_index(size_t entries);
/* In history.c: a look-up in the store differs from this plain scan. */
void report_wrong_lookup(const char *scan);

/* store.c */

/* Schedules the store thread, if it has work. */
void store_poll(void);
/* The claims submitted in the last second that had any. */
int store_claim_rate(void);
void store_begin_history(bool is_server);
void store_crash(void);

/* traps.c: a trap is a fault that waits for the gateway to reach a certain point. */

enum trap {
	TRAP_SLOW_COMMIT,
	TRAP_FAILED_COMMIT,
	TRAP_UNCERTAIN_COMMIT,
	TRAP_LOCKED_COMMAND,
	TRAP_STALL_BEFORE_READ,
	TRAP_STALL_AFTER_WRITE,
	TRAP_COUNT
};

void traps_reset(void);
void trap_set(enum trap trap, int duration_ms, int passes_to_skip);
/* The gateway has reached the trap's point. Returns the duration of the fault, or 0. */
int64_t trap_spring(enum trap trap);

/* When the last fault of a trap ended, or will end. */
int64_t traps_active_until(void);
int64_t trap_active_until(enum trap trap);
/* INT64_MAX: it is not active. */
bool trap_sprang_between(enum trap trap, int64_t from, int64_t until);

/* gateway.c */

struct attach_hello;
struct key_record;

struct gateway_setup {
	const char *configuration;
	bool (*accept)(struct socket *socket); /* gets upstream connections */
	bool purges;			       /* which costs a transaction each second */
};

/* Creates the data directory below the working directory. */
void gateway_install(const char *configuration);
/* Once for each history, before the first start. */
void gateway_set_up(const struct gateway_setup *setup);
void gateway_start(void);
/* Like SIGKILL. Only the database and the data directory remain. */
void gateway_crash(void);
/* Running, and not in the middle of a reload. The functions below require that. */
bool gateway_is_ready(void);
/* False: the gateway refuses the file. */
bool gateway_reload(const char *configuration);
/* Why the last file would have freed keys; or empty. */
struct str gateway_refusal(void);
/* Runs the `config accept` command that this refusal names, and reloads. */
bool gateway_reload_accepted(void);
void gateway_accept(struct socket *socket);
void gateway_accept_admin(struct socket *socket);
/* As the proxy listener does after a CONNECT request with these header lines. */
void gateway_accept_proxy(struct socket *socket, const char *host, struct str lines);
const char *gateway_admin_token(void);
/* An agent's API key. */
void gateway_create_key(const char *account, char *out_key);
/* An API key that lasts for the history. */
const char *gateway_add_key(const struct key_record *record);
void gateway_revoke_key(const char *text);
/* Returns the command's end of the control connection. */
struct socket *gateway_attach(struct attach_hello *hello, const int *files, size_t count);

#endif
