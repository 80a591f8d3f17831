/* What the drill of a command reads and asks before anything is sent. */
#ifndef CLI_DRILL_DRILL_SETUP_H
#define CLI_DRILL_DRILL_SETUP_H

#include "cli/drill/drill_run.h"

struct drill_setup {
	const struct command_call *call;
	struct arena *mem;

	const char *file;	   /* see struct drill_run */
	struct settings *settings; /* of that file; or NULL */
	struct stored_credentials credentials;
	struct str hosts; /* that get the writes, separated by commas */
	bool has_remote_host;
	int64_t timeout_ms;
};

/* Set the first two fields. EXIT_DONE, or the exit status after a message. */
[[nodiscard]] int drill_setup_read(struct drill_setup *setup);
void drill_setup_fini(struct drill_setup *setup);

/* A baseline, or else a case. Each has a task ID of its own. */
struct drill_run drill_setup_run(const struct drill_setup *setup, bool is_baseline);

/* Shows the hosts and `runs`, unless all are on loopback. False: the user has not agreed. */
[[nodiscard]] bool drill_setup_confirm(const struct drill_setup *setup, struct str runs);

#endif
