/* The options of `run` before --config and --data. `drill` has them too. */
#ifndef CLI_SERVE_RUN_OPTIONS_H
#define CLI_SERVE_RUN_OPTIONS_H

/* clang-format off */
#define RUN_RULE_OPTIONS \
	{"--host", "NAME", "intercept this host, on every port or as NAME:PORT", \
	 .is_list = true}, \
	{"--profile", "NAME", \
	 "intercept an API and apply its profile; give a\n" \
	 "self-hosted one as NAME=HOST", \
	 .is_list = true}, \
	{"--only", "PATTERN", \
	 "protect these writes and only record the others,\n" \
	 "as in 'POST /v1/payments by invoice_id'", \
	 .is_list = true}, \
	{"--task", "ID", \
	 "name the work, such as shop/issue-49: a `per: task`\n" \
	 "write is sent once for all runs with this ID"}, \
	{"--exact", NULL, \
	 "in a task, replay identical writes and send all\n" \
	 "others; for scripts and agents that resume"}, \
	{"--once", "PATTERN", \
	 "give identical repeats of requests that match\n" \
	 "this glob the first response, also in later runs", \
	 .is_list = true}, \
	{"--guard", "PATTERN", \
	 "refuse identical repeats of requests that match\n" \
	 "this glob, such as 'POST /repos/*/issues'", \
	 .is_list = true}, \
	{"--repeatable", "PATTERN", \
	 "let requests that match this glob run again only\n" \
	 "once a response was delivered", \
	 .is_list = true}, \
	{"--idempotent", "PATTERN", \
	 "always let requests that match this glob run\n" \
	 "again; only if running them twice is harmless", \
	 .is_list = true}, \
	{"--read", "PATTERN", "treat requests that match this glob as reads", \
	 .is_list = true}, \
	{"--observe", NULL, "only report the repeats that would have been stopped"}
/* clang-format on */

#define RUN_VERSION_1_OPTIONS                                                                      \
	"--only --exact --once --guard --repeatable --idempotent --read --observe"

#endif
