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
	{"--task", "ID", \
	 "name the work, such as shop/issue-49: a `per: task`\n" \
	 "write is sent once for all runs with this ID"}, \
	{"--confirm", NULL, \
	 "a model reads the errors: refuse a likely repeat of\n" \
	 "a --profile's write once, and show the first"}
/* clang-format on */

#endif
