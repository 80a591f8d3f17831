/* The gateway's side of `counterfoil run` (see proxy/protocol.h). It runs on the control loop. */
#ifndef PROXY_RUNS_H
#define PROXY_RUNS_H

#include "attach/listener.h"
#include "proxy/gateway/session.h"

enum { RUN_ORIGINS_MAX = RUN_TARGETS_MAX + 64 };

struct run {
	struct list link;
	struct proxy_runs *runs;
	struct run_session *session; /* NULL before it is admitted, and after its end */
	bool has_ended;
	int fd;
	uv_poll_t poll;
	bool is_polled; /* libuv still uses `poll` */

	uint16_t port;
	struct egress egress;
	int64_t egress_digest;
	int roots_fd;
	struct run_target *targets; /* from its command line */
	size_t target_count;
	struct run_handover *origins; /* the schemes, hosts and ports that need an upstream */
	size_t origin_count;
	char conflict[SETTINGS_TEXT_MAX / 32]; /* an upstream that an older run reaches otherwise */
};

struct proxy_runs {
	struct gate *gate;
	struct attach_hub *hub;
	struct list list; /* oldest first; some ended ones stay, for their pending operations */
	struct loop_sweeper sweeper;
	struct arena mem; /* of the gateway's overrides.run_upstreams */
};

/* After attach_listener_start(). `runs` is in use until the process exits. */
void proxy_runs_start(struct proxy_runs *runs, struct attach_listener *listener);

/* upstreams.c */

/* Reloads the settings with the upstreams that the runs need. False: see the log. */
bool runs_reload(struct proxy_runs *runs);

/* For gate->extend_settings. 0, FAIL_MEMORY. */
int runs_extend_settings(void *owner, struct settings *settings);

/* Appends the hosts of the declared upstreams. False: they do not fit. */
bool runs_add_configured_hosts(const struct settings *settings, struct run_shared *shared);

#endif
