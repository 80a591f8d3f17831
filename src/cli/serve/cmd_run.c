/* counterfoil run: starts a command behind an intercepting proxy that protects its writes. */
#include "cli/serve/cmd_run.h"

#include "attach/client.h"
#include "attach/remembered.h"
#include "base/ca_roots.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "cli/serve/mcp_config.h"
#include "cli/serve/run_gateway.h"
#include "cli/serve/run_options.h"
#include "cli/serve/run_summary.h"
#include "cli/serve/run_targets.h"
#include "config/profiles.h"
#include "config/store_variables.h"
#include "config/version.h"
#include "proxy/process/certificate.h"
#include "proxy/process/child.h"
#include "proxy/process/enclosing.h"
#include "proxy/process/refresh.h"
#include "proxy/process/roots.h"
#include "proxy/process/wrappers.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
	OPTION_HOST,
	OPTION_PROFILE,
	OPTION_TASK,
	OPTION_CONFIRM,
	OPTION_ATTEMPT,
	OPTION_CONFIG,
	OPTION_DATA,
	OPTION_GATEWAY,
};
enum { EXIT_CANNOT_EXECUTE = 126, EXIT_NOT_FOUND = 127 };

static const struct command_option options[] = {
	RUN_RULE_OPTIONS,
	{"--attempt", "ID",
	 "runs with this ID are one attempt, because one model\n"
	 "sees all their results (default: a new attempt)"},
	{"--config", "FILE",
	 "the file that declares the writes\n"
	 "(default: the nearest counterfoil.yaml, if trusted)"},
	{"--data", "DIR",
	 "data directory (default: that of the file,\n"
	 "else ~/.local/state/counterfoil/gate)"},
	{"--gateway", "URL",
	 "use a central gateway and its file; only --task and\n"
	 "--attempt then apply. Put the API key or JWT in\n"
	 "COUNTERFOIL_KEY, or its path in COUNTERFOIL_KEY_FILE"},
};

static int cannot(const char *what, int error)
{
	return command_failed("cannot %s: %s", what, strerror(error));
}

/* The arguments may hold secrets, so only the program's name is recorded. */
static int describe(const struct command_call *call, struct supervision *run)
{
	struct run_shared *shared = run->link.shared;
	const char *slash = strrchr(call->program[0], '/');
	struct str name = str_from(slash ? slash + 1 : call->program[0]);
	const char *too_long = egress_read(&shared->egress);

	if (too_long)
		return command_rejected("the value of %s is too long", too_long);
	if (call->options[OPTION_CONFIRM] && !call->options[OPTION_PROFILE])
		return command_misused(call->command, "--confirm needs --profile; for a file's "
						      "action, set unique.confirm instead");
	shared->confirms = call->options[OPTION_CONFIRM] != NULL;
	shared->started_ms = env_wall_ms(&env_machine);
	run_record_write_id(&env_machine, shared->started_ms, shared->id);
	if (run->remote.url[0])
		memcpy(shared->id + strlen(shared->id), RUN_ID_REMOTE, sizeof(RUN_ID_REMOTE));
	snprintf(shared->client, sizeof(shared->client), "%.*s",
		 STR_ARG(str_cut(name, RUN_CLIENT_MAX)));
	return run_targets_read(call, OPTION_HOST, OPTION_PROFILE, shared);
}

int supervision_read(struct supervision *run, const struct command_call *call)
{
	int status;

	if (getenv("COUNTERFOIL_TASK_SECRET"))
		return command_rejected("COUNTERFOIL_TASK_SECRET was removed; see " UPGRADE_GUIDE);
	environment_leave_ended_runs();
	npm_export_cafile();
	roots_export_perl();
	if (!link_init(&run->link))
		return cannot("prepare the run", errno);
	status = describe(call, run);
	if (status == EXIT_DONE && call->options[OPTION_TASK])
		status = run_task_name(call->command, call->options[OPTION_TASK],
				       run->link.shared->id, &run->link.attach);
	if (status == EXIT_DONE && call->options[OPTION_ATTEMPT])
		status = run_task_name_attempt(call->command, call->options[OPTION_ATTEMPT],
					       &run->link.attach);
	return status;
}

int supervision_attach(struct supervision *run)
{
	struct attach_reply reply;

	run->listener.link = &run->link;
	run->listener.report = command_message;
	if (!proxy_listener_open(&run->listener))
		return cannot("listen on 127.0.0.1", errno);
	if (run->listener.remote || link_ensure(&run->link, &reply))
		return EXIT_DONE;
	command_message("%s", reply.text);
	return (int)reply.status;
}

void supervision_leave(struct supervision *run)
{
	close(run->listener.fd);
	close(run->link.attach.fd);
	close(run->link.files[RUN_FD_SHARED]);
	munmap(run->link.shared, sizeof(*run->link.shared)); /* it will hold a private key */
}

int supervision_build_environment(struct supervision *run, pid_t pid)
{
	const struct remote *remote = run->listener.remote;
	char *data = run->listener.data;
	struct buf ca;
	int error = 0;

	prctl(PR_SET_DUMPABLE, 0); /* its memory holds the certificate's key */
	if (roots_are_missing())
		command_message(CA_ROOTS_MISSING
				", or set SSL_CERT_FILE. Until then, HTTPS servers "
				"cannot be verified");
	buf_init(&ca, ROOTS_MAX);
	if (remote ? buf_append_str(&ca, buf_str(&remote->ca)) != 0
		   : run->link.shared->target_count && !certificate_issue(run->link.shared, &ca))
		error = ENOMEM;
	else if ((!remote && !realpath(run->link.attach.data, data)) ||
		 !environment_build(&run->environment, &run->listener, buf_str(&ca), pid))
		error = errno;
	buf_fini(&ca);
	if (error)
		return cannot("write the run's CA files", error);
	if (run->environment.hooks_error)
		command_message(
			"cannot write the start-up hooks to /var/tmp, /tmp or /dev/shm: %s. "
			"Node.js and Python clients that ignore HTTPS_PROXY are not protected",
			strerror(run->environment.hooks_error));
	if (!run_task_offer(&run->task_offer, run->link.shared->id, &run->link.attach.hello.task))
		return cannot("offer the task to MCP wrappers and nested runs", errno);
	return EXIT_DONE;
}

int supervision_start(struct supervision *run)
{
	enum { TASK_READ_MS_MAX = 5000 };
	int error = monitor_start(&run->monitor, &run->environment, &run->listener);

	if (!run->listener.remote && !local_is_only_default(run->link.attach.data))
		run->shown_data = run->listener.data;
	for (int i = 0; run->link.shared->is_reading_task && i < TASK_READ_MS_MAX; i++)
		usleep(1000);
	if (!error)
		error = live_report_start(&run->live, &run->link, run->shown_data);
	if (!error)
		error = proxy_listener_start(&run->listener);
	if (!error && run->listener.remote)
		error = proxy_start_thread(refresh_watch, &run->monitor);
	return error ? cannot("start the proxy", error) : EXIT_DONE;
}

void supervision_report(struct supervision *run)
{
	live_report_stop(&run->live);
	proxy_listener_settle(&run->listener);
	monitor_end_command(&run->monitor);
	if (run->listener.remote)
		run_summary_print_remote(&run->listener, &run->wrappers);
	else if (getenv(ATTACH_DRILL_VARIABLE))
		run_summary_save_gaps(&run->listener);
	else
		run_summary_print(&run->listener, &run->wrappers, run->shown_data);
}

void supervision_end(struct supervision *run)
{
	monitor_stop(&run->monitor);
	environment_fini(&run->environment);
}

static int start(char *const *command, struct supervision *run, struct child *child,
		 struct enclosing_offer *offer)
{
	int status = supervision_build_environment(run, getppid()), error;

	if (status != EXIT_DONE)
		return status;
	enclosing_offer_open(offer, &run->environment);
	if (run->listener.remote || getenv(RUN_CONFIG_VARIABLE))
		wrappers_listen(&run->wrappers, run->link.shared,
				run->listener.remote ? NULL : run->listener.data);
	error = child_start(child, environment_adapt_command(&run->environment, command),
			    run->environment.variables);
	if (error) {
		command_message("cannot run %s: %s", command[0], strerror(error));
		return error == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_EXECUTE;
	}
	enclosing_offer_start(offer);
	return supervision_start(run);
}

/*
 * Keeps a local run open while its gateway finishes the command's writes (`finish`).
 *
 * The run's report says which those are, and outlives a gateway that stops. The gateway ends each
 * by its deadline. The run has a later one of its own, in case no gateway answers.
 */

enum {
	CHECK_MS = 200,
	CLAIM_MS = 2000,      /* later writes are those of processes that the command left behind */
	GRACE_MS = 120 * 1000 /* for a resend that is in flight at the deadline */
};

static void announce(const struct report_finishing *open)
{
	command_message("waiting for %zu write%s that the gateway is finishing, until %s at the "
			"latest; a signal ends the wait",
			open->count, open->count == 1 ? "" : "s", FORMAT_TIME(open->until_ms));
}

/* A drill waits for such writes itself, with a shorter `settle`, and judges what was made. */
static bool is_drilled(void)
{
	return getenv(ATTACH_DRILL_VARIABLE) != NULL;
}

/* A recount moves writes from the report's count to the other, so that is read on both sides. */
static struct report_finishing count_finishing(const struct run_shared *shared, int64_t before_ms)
{
	size_t unlisted = shared->unlisted.finishing;
	struct report_finishing open = run_report_finishing(&shared->report, before_ms);

	open.count += MAX(unlisted, shared->unlisted.finishing);
	open.until_ms = MAX(open.until_ms, shared->unlisted.until_ms);
	return open;
}

static void await_gateway(struct link *link, struct child *child, int64_t ended_ms)
{
	int64_t now_ms = env_wall_ms(&env_machine);
	struct report_finishing open;

	/* A write that is listed as queued or approved may have become unknown since. */
	run_summary_review(link);
	open = count_finishing(link->shared, ended_ms + CLAIM_MS);
	for (int round = 0; open.count && !child->end_signals && child->channel >= 0 &&
			    now_ms < time_add(MAX(open.until_ms, ended_ms), GRACE_MS);
	     round++) {
		if (round == 1)
			announce(&open);
		(void)child_await_second_signal(child, round ? CHECK_MS : 0);
		(void)link_ask(link, &(struct run_handover){0}, RUN_ASK_REPORT);
		open = count_finishing(link->shared, ended_ms + CLAIM_MS);
		now_ms = env_wall_ms(&env_machine);
	}
}

/* Under --gateway, a run does not wait. */
static size_t count_local(const struct run_wrappers *wrappers)
{
	return wrappers->data ? wrappers->count : 0;
}

/* Once the command has exited. A signal ends the wait, also one that the command has had. */
static void run_finish_await(struct link *link, struct run_wrappers *wrappers, struct child *child)
{
	int64_t ended_ms = env_wall_ms(&env_machine);

	if (is_drilled())
		return;
	await_gateway(link, child, ended_ms);
	for (size_t i = 0; i < count_local(wrappers); i++)
		await_gateway(&wrappers->gateways[i].link, child, ended_ms);
}

static size_t count_unmade(const struct run_shared *shared)
{
	size_t count = count_finishing(shared, INT64_MAX).count;

	return count + shared->unlisted.unmade +
	       run_report_count(&shared->report, REPORT_UNFINISHED);
}

/* After the report. Returns the run's wait status, given the command's. */
[[nodiscard]] static int run_finish_status(const struct link *link,
					   const struct run_wrappers *wrappers, int status)
{
	size_t count = count_unmade(link->shared);

	for (size_t i = 0; i < count_local(wrappers); i++)
		count += count_unmade(wrappers->gateways[i].link.shared);
	if (status != 0 || !count || is_drilled())
		return status;
	command_message("the command exited 0, but the run fails: %zu write%s with `finish` %s not "
			"known to have been made",
			count, count == 1 ? "" : "s", count == 1 ? "is" : "are");
	return EXIT_NOT_SO << 8; /* a wait status; musl has no W_EXITCODE() */
}

/* Returns only if the command does not start. For its descendants, only the tunnels go on. */
static int supervise(char *const *command, struct supervision *run, struct child *child)
{
	static struct enclosing_offer offer;
	int status = start(command, run, child, &offer);

	if (status != EXIT_DONE) {
		container_leave(&run->container, child, &run->link);
		supervision_end(run);
		return status;
	}
	status = child_wait(child);
	run->link.shared->report.has_succeeded = status == 0;
	run_finish_await(&run->link, &run->wrappers, child);
	container_await_writes(&run->container, child, &run->link);
	if (child->channel >= 0) {
		supervision_report(run);
		container_warn_of_sends(&run->container, &run->link);
		status = run_finish_status(&run->link, &run->wrappers, status);
	} else {
		monitor_end_command(&run->monitor);
	}
	container_leave(&run->container, child, &run->link);
	if (child_has_descendants()) {
		enclosing_offer_end(&offer);
		run_task_end_offer(&run->task_offer);
		link_end(&run->link);
		child_linger(child, status);
	}
	supervision_end(run);
	child_exit_like(status);
}

static int pass_file_on(const char *file)
{
	unsetenv(RUN_CONFIG_VARIABLE);
	return !file[0] || setenv(RUN_CONFIG_VARIABLE, file, true) == 0
		       ? EXIT_DONE
		       : cannot("prepare the run", errno);
}

/* Two equal payments may both be wanted, so these profiles cannot tell a retry by its content. */
static void warn_of_keyed_profiles(const struct command_call *call)
{
	const char *value;

	for (size_t at = 0; (value = command_next_value(call, OPTION_PROFILE, &at));) {
		struct profile profile;

		if (profile_find(str_of(value, strcspn(value, "=")), &profile) &&
		    profile_resends(&profile))
			command_message(
				"%.*s writes need an idempotency key or `unique` to be protected",
				STR_ARG(profile.name));
	}
}

/*
 * Chooses the file of a local run that names none.
 *
 * Without --config, a run takes the file of `serve` on its data directory, or else found_file().
 *
 * A file brings its own data directory. So that file never takes a run away from the records that
 * protected it before: those of `serve`, of an enclosing run or of a remembered version 1 file.
 */

struct chosen_file {
	const char *path;  /* NULL: it has none, or `serve` applies its own */
	bool has_no_rules; /* so only --profile protects anything */
};

static int take_found_file(const char *file, struct attach_client *attach, struct chosen_file *out)
{
	const char *enclosing = getenv(RUN_CONFIG_VARIABLE);

	if (getenv(ATTACH_DRILL_VARIABLE))
		attach->data = getenv(ATTACH_DRILL_VARIABLE);
	if (!attach->data && enclosing && local_is_same_path(enclosing, file))
		attach->data = local_named_directory();
	if (found_file_confirm(file, attach->data, false) != EXIT_DONE)
		return EXIT_USAGE;
	command_message("using %s", file);
	attach->hello.is_found = true;
	out->path = file;
	return EXIT_DONE;
}

/* A nested run would take the profile's host from the file of the run around it. */
static int check_options(const struct command_call *call)
{
	bool has_profile = command_value(call, "--profile");

	if (!has_profile && command_value(call, "--task"))
		return command_needs_config("--task");
	if (has_profile && getenv(RUN_CONFIG_VARIABLE))
		return command_rejected(
			"--profile would replace the rules of the enclosing run; add the "
			"profile to that run, or give this one --config");
	return !has_profile && command_value(call, "--host") ? command_needs_config("--host")
							     : EXIT_DONE;
}

/* May set attach->data. EXIT_DONE, or EXIT_USAGE after a message: the options need a file. */
[[nodiscard]] static int run_file_choose(const struct command_call *call,
					 struct attach_client *attach, struct chosen_file *out)
{
	const char *data = attach->data ? attach->data : local_user_directory();
	bool is_under_init = getenv(ATTACH_DRILL_VARIABLE) && !getenv(RUN_CONFIG_VARIABLE);
	char old_file[PATH_MAX];
	const char *file = found_file();

	*out = (struct chosen_file){.path = command_value(call, "--config")};
	if (out->path || is_under_init)
		return EXIT_DONE;
	if (attach_choose_serve(attach, data)) {
		if (file)
			command_message("using the file of the gateway that serves %s", data);
		return EXIT_DONE;
	}
	if (data && !getenv(ATTACH_DRILL_VARIABLE) && attach_remembers_old_file(data, old_file))
		return EXIT_DONE; /* mcp_config_prepare() refuses the run */
	if (file)
		return take_found_file(file, attach, out);
	out->has_no_rules = true;
	return check_options(call);
}

static int prepare_local(struct supervision *run, const struct command_call *call)
{
	static char configured[MCP_CONFIG_DATA_SIZE];
	struct chosen_file file = {0};
	int status = run_gateway_refuse_local(
		"a local run",
		"start the command directly, or give this run --gateway and an API key");

	run->link.attach.data = call->options[OPTION_DATA];
	if (status == EXIT_DONE)
		status = supervision_read(run, call);
	if (status == EXIT_DONE)
		status = run_file_choose(call, &run->link.attach, &file);
	if (status == EXIT_DONE)
		status = run_task_inherit(&run->link.attach);
	if (status == EXIT_DONE)
		status =
			mcp_config_prepare(call->command, file.path, &run->link.attach, configured);
	if (status == EXIT_DONE && file.has_no_rules && call->options[OPTION_PROFILE])
		command_message("no file, so %s can repeat",
				run->link.attach.hello.task.id[0] && call->options[OPTION_CONFIRM]
					? "writes outside the profile"
					: "a restart, and writes outside the profile,");
	if (status == EXIT_DONE)
		warn_of_keyed_profiles(call);
	return status == EXIT_DONE ? pass_file_on(run->link.attach.hello.config) : status;
}

/* Only the gateway shows whether the store is in this directory, or in PostgreSQL. */
static int attach_and_announce(struct supervision *run)
{
	const char *data = run->link.attach.data;
	bool is_new = !run->listener.remote && local_has_no_store(data);
	int status = supervision_attach(run);
	char path[PATH_MAX];

	/* A gateway that has refused the file must not outlive the job either. */
	if (status != EXIT_DONE && store_variables() && container_detect(&run->container, data))
		container_leave(&run->container, NULL, NULL);
	if (is_new && !local_has_no_store(data) && realpath(data, path))
		command_message("created an empty store in %s, which knows no earlier write", path);
	if (status == EXIT_DONE && run->link.shared->needs_task)
		command_message(
			"warning: without a task, `per: task` writes get 422; add --task ID");
	else if (status == EXIT_DONE && run->link.shared->wants_task)
		command_message("warning: without a task, a restart repeats writes; add --task ID");
	return status;
}

static int run(const struct command_call *call)
{
	static struct supervision run;
	struct child child = {0};
	int status;

	if (!call->program || !call->program[0])
		return command_misused(call->command, "give the command to run after --");
	status = call->options[OPTION_GATEWAY] ? run_gateway_prepare(&run, call)
					       : prepare_local(&run, call);
	if (status == EXIT_DONE)
		status = attach_and_announce(&run);
	if (status != EXIT_DONE)
		return status;
	if (!run.listener.remote)
		container_detect(&run.container, run.link.attach.data);
	if (!child_fork_supervisor(&child))
		return cannot("start a process", errno);
	if (!child.supervisor)
		return supervise(call->program, &run, &child);
	supervision_leave(&run);
	child_follow(&child);
}

const struct command command_run_agent = {
	.name = "run",
	.summary = "runs a command and protects its HTTP writes through a proxy",
	.usage = "[--config FILE] [OPTIONS] -- COMMAND [ARGUMENTS]",
	.text = "  counterfoil run -- ./agent\n"
		"  counterfoil run --profile gitea=git.example.com -- ./agent\n\n"
		"Each write that the file declares is sent once, and a retry gets the stored\n"
		"response. By default, other writes are only recorded. `counterfoil init` writes\n"
		"the file. Without a file or --profile, the run only lists the command's hosts.\n\n"
		"The command must obey HTTPS_PROXY, or run on Node.js, Python or Java. It must\n"
		"not pin certificates. Only the hosts of the file and options are decrypted.\n\n"
		"A report goes to stderr. The exit status is the command's, or 126 or 127 if it\n"
		"cannot start. It is 1 instead of 0 if the gateway fails to finish a write.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.takes_program = true,
	.run = run,
	.removed_options = VERSION_1_OPTIONS,
	.replacement = "init",
};
