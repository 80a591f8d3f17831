/* What a run adds to its settings: upstreams for its hosts, and its proxies and roots. */
#ifndef PROXY_UPSTREAMS_H
#define PROXY_UPSTREAMS_H

#include "proxy/protocol.h"

enum { RUN_ORIGINS_MAX = RUN_TARGETS_MAX + 64, RUN_NAME_SIZE = RUN_PROFILE_SIZE + 16 };

struct run_origin {
	struct run_handover handover;
	char url[HOST_TEXT_SIZE + 8], name[RUN_NAME_SIZE];
};

/* The run's project owns it. Only the control thread uses it. */
struct run_upstreams {
	struct project_extension extension;
	bool is_background;
	bool confirms; /* run --confirm */
	struct egress egress;
	int roots_fd;
	size_t origin_count;
	struct run_origin origins[RUN_ORIGINS_MAX]; /* each scheme, host and port */
	struct settings_run_upstream profiles[RUN_ORIGINS_MAX];
};

/* Copies the egress and duplicates the file. NULL without memory or files. */
struct run_upstreams *run_upstreams_new(const struct egress *egress, int roots_fd,
					bool is_background);

/* Adds the origin, for the next load, unless it is there. False: there are too many. */
[[nodiscard]] bool run_upstreams_add(struct run_upstreams *upstreams,
				     const struct run_handover *origin);

/* Keeps only the first `count` origins. */
void run_upstreams_truncate(struct run_upstreams *upstreams, size_t count);

/* Appends the hosts of the declared upstreams, then synonyms. False: they do not fit. */
[[nodiscard]] bool runs_add_configured_hosts(const struct settings *settings,
					     struct run_shared *shared);

#endif
