/*
 * Lists the tools of several servers at once (see servers.h). Each gets a process of its own, so
 * one that hangs delays only the end.
 */
#include "cli/mcp_init/servers.h"

#include "base/env.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "core/rules/mask.h"
#include "mcp/process/tool_list.h"
#include "mcp/protocol/message.h"
#include "mcp/session/kind.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* In the log of mcp-remote. */
#define SIGN_IN_LINK "Please authorize this client by visiting:\n"
#define SIGN_IN_WAIT "Waiting for authorization" /* it follows any link */
#define BRIDGE_ERROR "Fatal error: "

#define NEEDS_TERMINAL "it needs a sign-in; run this command in a terminal"
#define NO_SIGN_IN     "the server refused mcp-remote, and offers no sign-in; check its token"
#define SIGN_IN_LATE   "the sign-in did not finish within 5 minutes; run this command again"

/* npx may first have to download mcp-remote. */
enum { BRIDGE_SECONDS = 120, SIGN_IN_SECONDS = 300, BRIDGE_LOG_MAX = 64 * 1024 };
enum { JOB_FAILED = REACH_COUNT }; /* otherwise a job exits with its enum reach */
enum { JOBS_MAX = 8, LIST_SECONDS = 30, STOP_SECONDS = 10 };
enum { LOG_TAIL = 4096, LOG_LINES = 16, LOG_WIDTH = 200, SECRET_MIN = 8, HEADER_SECRET_MIN = 3 };

struct job {
	struct found_server *server; /* NULL: the slot is free */
	const struct found_launch *launch;
	pid_t pid;
	int output, log; /* the definitions, or why there are none; the server's standard error */
	/* In its own process. */
	int messages;		  /* the command's standard error */
	int64_t sign_in_until_ms; /* 0: it has asked for none */
	enum reach reach;
};

/* One write, so that the links of two servers do not mix. */
static void show_link(const struct job *job, struct str link)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = (size_t)4 * BRIDGE_LOG_MAX};

	buf_printf(&text, "To sign in to %s, open this link within 5 minutes:\n",
		   job->server->name.at);
	terminal_append(&text, link);
	dprintf(job->messages, "%.*s\n", STR_ARG(buf_str(&text)));
}

static const char *watch_sign_in(void *owner, int64_t *until_ms)
{
	static char log[BRIDGE_LOG_MAX];
	struct job *job = owner;
	int64_t now_ms = env_monotonic_ms(&env_machine);
	ssize_t len;
	struct str text, link;

	if (job->sign_in_until_ms)
		return now_ms < job->sign_in_until_ms ? NULL : SIGN_IN_LATE;
	len = pread(job->log, log, sizeof(log), 0);
	text = str_of(log, len > 0 ? (size_t)len : 0);
	link = str_after(text, STR(SIGN_IN_LINK));
	if (!str_contains(link, STR("\n")))
		return str_contains(text, STR(SIGN_IN_WAIT)) ? NO_SIGN_IN : NULL;
	if (!isatty(STDIN_FILENO))
		return NEEDS_TERMINAL;
	show_link(job, str_cut(link, str_find(link, '\n')));
	job->sign_in_until_ms = now_ms + SIGN_IN_SECONDS * 1000LL;
	*until_ms = INT64_MAX;
	alarm(SIGN_IN_SECONDS + STOP_SECONDS);
	return NULL;
}

/* Its last call follows the handshake, so any launcher has started the server by then. */
static const char *watch_reach(void *owner, int64_t *until_ms)
{
	struct job *job = owner;
	enum reach reach = reach_inspect();

	job->reach = reach ? reach : job->reach;
	return NULL;
}

/* The alarm ends a write to a server that has stopped reading. */
[[noreturn]] static void run_job(struct job *job, struct arena *mem)
{
	unsigned seconds = job->launch->runs_bridge ? BRIDGE_SECONDS : LIST_SECONDS;
	mcp_list_watch *watch = job->launch->runs_bridge ? watch_sign_in : NULL;
	struct str record = job->launch->record;
	struct buf definitions;
	const char *why;
	struct str text;

	alarm(seconds + STOP_SECONDS);
	job->messages = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	dup2(job->log, STDERR_FILENO);
	buf_init(&definitions, MCP_MESSAGE_MAX);
	if (job->launch == job->server->offer.launch) {
		record = reach_mark_launch(record, mem);
		watch = watch_reach;
	}
	why = mcp_tool_list_launch(record, (int)seconds * 1000, watch, job, &definitions);
	text = why ? str_from(why) : buf_str(&definitions);
	_exit(write(job->output, text.at, text.len) != (ssize_t)text.len || why ? JOB_FAILED
										: (int)job->reach);
}

/* At most the last `max` bytes. Closes the file. */
static struct str take_file(int fd, size_t max, struct arena *mem)
{
	struct stat status;
	size_t size = fstat(fd, &status) == 0 ? (size_t)status.st_size : 0;
	size_t len = size < max ? size : max;
	char *text = arena_alloc(mem, len + 1);
	bool is_read = text && pread(fd, text, len, (off_t)(size - len)) == (ssize_t)len;

	close(fd);
	return is_read ? str_of(text, len) : STR("");
}

/* A server may repeat a variable or its token option in an error. Paths are no secrets. */
static bool may_have_secret(struct str line, struct str record)
{
	struct str word, previous = STR("");
	bool is_command = false;

	for (; record.len && str_split(&record, '\0', &word); previous = word) {
		struct str value = str_after(word, STR("="));

		is_command |= !word.len;
		if (is_command && mask_hides_item(NULL, previous, false))
			value = word;
		value = str_starts_with(value, STR("Bearer ")) ? str_after(value, STR(" ")) : value;
		if (value.len >=
			    (str_starts_with(word, STR("MCP_")) ? HEADER_SECRET_MIN : SECRET_MIN) &&
		    value.at[0] != '/' && str_contains(line, value))
			return true;
	}
	return false;
}

/* Says why mcp-remote failed, and keeps only what matters of its log. */
static struct str explain_bridge(struct str why, struct str *log)
{
	struct str error = str_after(*log, STR(BRIDGE_ERROR));

	if (str_equal(why, STR(NEEDS_TERMINAL)) || str_equal(why, STR(SIGN_IN_LATE)) ||
	    str_equal(why, STR(NO_SIGN_IN))) {
		*log = STR("");
	} else if (str_starts_with(error, STR("mcp-remote needs Node.js"))) {
		why = str_cut(error, str_find(error, '\n'));
		*log = STR("");
	} else if (error.len) {
		*log = str_cut(error, str_find(error, '\n'));
		why = str_contains(*log, STR("fetch failed"))
			      ? STR("mcp-remote could not connect to the server; check its URL")
			      : STR("the server refused mcp-remote, so its entry stays as it is; "
				    "see \"Remote servers\" in docs/guide/mcp.md");
	} else if (str_contains(*log, STR("cannot run npx"))) {
		*log = STR("");
		why = STR("mcp-remote needs Node.js, but npx was not found; install it");
	}
	return why;
}

static void report_failure(const struct job *job, struct str why, struct str log,
			   struct found *found)
{
	struct str line;
	[[gnu::cleanup(buf_fini)]] struct buf shown = {.max = (size_t)2 * LOG_TAIL};
	size_t left = 0;

	if (job->launch->runs_bridge)
		why = explain_bridge(why, &log);
	job->server->has_unreached |= job->launch->runs_bridge;
	log = str_from_index(log, log.len > LOG_TAIL ? log.len - LOG_TAIL : 0);
	why = why.len ? why : STR("the server did not list its tools in time");
	found_note(found, "", job->server->name,
		   arena_printf(&found->editor.mem, ": %.*s", STR_ARG(why)));
	for (size_t i = 0; i < log.len; i++)
		left += log.at[i] == '\n';
	if (log.len == LOG_TAIL) /* its first line may be the rest of a secret */
		log = str_after(log, STR("\n"));
	for (; log.len && str_split(&log, '\n', &line); left -= left > 0) {
		buf_clear(&shown);
		mask_text(NULL, line, LOG_WIDTH, &shown);
		if (left <= LOG_LINES && shown.len && !may_have_secret(line, job->launch->record))
			command_message("%s: | %.*s", job->server->name.at,
					STR_ARG(buf_str(&shown)));
	}
	job->server->is_incomplete = true;
}

static bool can_declare(struct str name)
{
	return name.len && name.len <= MCP_TOOL_NAME_MAX && !str_has_control(name) &&
	       !str_contains(name, STR("*")) && !str_contains(name, STR("?"));
}

static void add_tool(struct found_server *server, struct str definition, struct found *found)
{
	struct editor *editor = &found->editor;
	struct str name = span_text(editor, SPAN_AT(definition, "name"));
	struct found_tool **link = &server->tools;
	unsigned flags = mcp_tool_flags(definition);

	if (!can_declare(name)) {
		found_note(found,
			   arena_printf(&editor->mem, "%s: no action can name the tool ",
					server->name.at)
				   .at,
			   arena_printf(&editor->mem, "\"%.*s\"",
					STR_ARG(str_cut(name, MCP_TOOL_NAME_MAX))),
			   STR(""));
		return;
	}
	while (*link && !str_equal((*link)->name, name))
		link = &(*link)->next;
	if (!*link && (*link = arena_alloc(&editor->mem, sizeof(**link))))
		**link = (struct found_tool){
			.name = name,
			.definition = definition,
			.title = arena_printf(&editor->mem, "%s/%s", server->name.at, name.at)};
	if (!*link || !(*link)->title.at) {
		editor->has_failed = true;
		return;
	}
	(*link)->may_write |= (flags & TOOL_WRITES) != 0;
	(*link)->may_repeat |= flags & TOOL_WRITES && flags & TOOL_NOT_IDEMPOTENT;
}

/* A converted entry that cannot sign in would die at each start. */
static void mark_remotes(const struct found_launch *launch, bool is_reached)
{
	for (const struct found_remote *remote = launch->remotes; remote; remote = remote->next)
		host_mark_set(remote->mark, is_reached ? NULL : "unreached");
}

static void finish(struct job *job, struct found *found)
{
	struct str output, log, definition;
	int status = -1;

	if (!job->server)
		return;
	if (job->pid > 0)
		waitpid(job->pid, &status, 0);
	if (WIFEXITED(status) && WEXITSTATUS(status) < JOB_FAILED) {
		if (job->launch == job->server->offer.launch)
			job->server->offer.reach = (enum reach)WEXITSTATUS(status);
		status = 0;
	}
	output = take_file(job->output, MCP_MESSAGE_MAX, &found->editor.mem);
	log = take_file(job->log, BRIDGE_LOG_MAX, &found->editor.mem);
	mark_remotes(job->launch, status == 0);
	if (status != 0)
		report_failure(job, job->pid > 0 ? output : STR("too many processes or open files"),
			       log, found);
	while (status == 0 && output.len && str_split(&output, '\n', &definition))
		add_tool(job->server, definition, found);
	job->server = NULL;
}

void found_list_tools(struct found *found)
{
	struct job jobs[JOBS_MAX] = {0};
	size_t count = 0;

	fflush(NULL);
	for (struct found_server *server = found->servers; server; server = server->next) {
		for (const struct found_launch *launch = server->launches; launch;
		     launch = launch->next) {
			struct job *job = &jobs[count % JOBS_MAX];

			server->has_unreached |= launch->is_unpicked;
			/* Another entry's tools may give its name an action. */
			if (launch->is_unpicked && found_count_launches(server, false))
				mark_remotes(launch, false);
			if (launch->is_unpicked)
				continue;
			count++;
			finish(job, found);
			*job = (struct job){server, launch, -1, memfd_create("tools", MFD_CLOEXEC),
					    memfd_create("log", MFD_CLOEXEC)};
			if (job->output >= 0 && job->log >= 0 && (job->pid = fork()) == 0)
				run_job(job, &found->editor.mem);
		}
	}
	for (size_t i = 0; i < JOBS_MAX; i++)
		finish(&jobs[(count + i) % JOBS_MAX], found);
}
