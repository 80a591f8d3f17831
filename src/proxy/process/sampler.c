/*
 * Finds the descendants' connections (see sampler.h).
 *
 * A socket has an owner only while it is open: one in TIME_WAIT could be the gateway's or any other
 * process's. So descriptors are sampled, most often just after a program without a route to the
 * listener has started. A connection between two samples is missed.
 *
 * Listing processes and listing sockets each have a budget of CPU time, so that a build that starts
 * thousands of processes neither costs more nor hides a client.
 */
#include "proxy/process/sampler.h"
#include "base/file_io.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

enum { PROCESSES_MAX = 256, SOCKETS_MAX = 4096, TEXT_SIZE = 256 * 1024 };
/* A search takes up to 1 ms, so a socket that stays unused is looked for in fewer rounds. */
enum { EAGER_SEARCHES = 16, ROUNDS_PER_SEARCH = 8 };
enum { PAUSE_MIN_US = 100, PAUSE_ACTIVE_US = 1000, PAUSE_MAX_US = 20000 };
/* A pause is this fraction of the time since a program started. */
enum { AGE_PER_PAUSE = 50, DIRECT_AGE_PER_PAUSE = 500 };
/* Each budget grows by 1% of the time that passes. */
enum { BUDGET_MAX_US = 200000, TIME_PER_BUDGET = 100, IDLE_TIME_PER_LISTING = 400 };

struct process {
	pid_t pid;
	uint64_t image;
	int64_t started_us;
	enum program_route route;
	struct program program; /* unless it is PROGRAM_UNWATCHED */
	char *text; /* holds `program`: the process may be gone when a socket is checked */
};

struct known_socket {
	uint32_t inode;
	int family;
	bool is_wanted;
	unsigned searches;
	const struct process *owner; /* during `round` */
	uint64_t round;
};

struct sampler {
	struct bypass *bypass;
	struct process processes[PROCESSES_MAX];
	size_t count;
	struct known_socket sockets[SOCKETS_MAX]; /* by inode; a collision costs another search */
	uint64_t round;
	bool wants_ipv4, wants_ipv6;
	uint64_t last_pid; /* the machine's newest process */
	int64_t now_us, cpu_us, changed_us, listed_us, listing_cost_us;
	int64_t process_budget_us, socket_budget_us;
	char arguments[TEXT_SIZE], environment[TEXT_SIZE], script[TEXT_SIZE];
};

static int64_t clamp(int64_t value, int64_t min, int64_t max)
{
	return value < min ? min : value > max ? max : value;
}

/* Processes */

static struct str copy_to(char **at, struct str text)
{
	memcpy(*at, text.at, text.len);
	*at += text.len;
	return str_of(*at - text.len, text.len);
}

static bool is_shadowed(pid_t pid, struct str path)
{
	static const char *const modules[] = {"sitecustomize.py", "sitecustomize/__init__.py"};
	struct str directory;
	char file[PATH_MAX];

	while (str_split(&path, ':', &directory) && !str_contains(directory, STR(PROGRAM_HOOKS))) {
		for (size_t i = 0; i < sizeof(modules) / sizeof(modules[0]); i++) {
			snprintf(file, sizeof(file), "/proc/%d/%s/%.*s/%s", (int)pid,
				 str_starts_with(directory, STR("/")) ? "root" : "cwd",
				 STR_ARG(directory), modules[i]);
			if (access(file, F_OK) == 0)
				return true;
		}
	}
	return false;
}

/* False: it has exited or started another program meanwhile, so what was read may be incomplete. */
static bool read_program(struct sampler *sampler, struct process *process)
{
	char link[64], file[PATH_MAX] = "", *at;
	struct process_status after;
	struct program program = {.script = STR("")};

	snprintf(link, sizeof(link), "/proc/%d/exe", (int)process->pid);
	if (readlink(link, file, sizeof(file) - 1) <= 0 || !strchr(file, '/'))
		return false;
	program.name = str_from(strrchr(file, '/') + 1);
	program.arguments = procfs_read(process->pid, "cmdline", sampler->arguments, TEXT_SIZE);
	program.environment = procfs_read(process->pid, "environ", sampler->environment, TEXT_SIZE);
	program.is_shadowed =
		is_shadowed(process->pid, procfs_variable(program.environment, "PYTHONPATH"));
	if (!procfs_status(process->pid, &after) || after.image != process->image)
		return false;
	if (program.environment.len < TEXT_SIZE - 1)
		process->route = program_route(&program);
	if (process->route == PROGRAM_UNWATCHED)
		return true;
	if (process->route == PROGRAM_DIRECT)
		program.script = procfs_read_file(process->pid, program_script(program.arguments),
						  sampler->script, TEXT_SIZE);
	at = process->text = malloc(program.name.len + program.arguments.len +
				    program.environment.len + program.script.len + 1);
	if (!at)
		return false;
	process->program.name = copy_to(&at, program.name);
	process->program.arguments = copy_to(&at, program.arguments);
	process->program.environment = copy_to(&at, program.environment);
	process->program.script = copy_to(&at, program.script);
	return true;
}

/* Moves a known process to `out`, or reads a new one. */
static bool take_process(struct sampler *sampler, const struct process_status *status,
			 struct process *out)
{
	for (size_t i = 0; i < sampler->count; i++) {
		struct process *known = &sampler->processes[i];

		if (known->pid == status->pid && known->image == status->image) {
			*out = *known;
			*known = (struct process){0};
			return true;
		}
	}
	*out = (struct process){
		.pid = status->pid, .image = status->image, .started_us = sampler->now_us};
	if (!status->image || !read_program(sampler, out))
		return false;
	sampler->changed_us = sampler->now_us;
	return true;
}

static void forget_processes(struct sampler *sampler)
{
	while (sampler->count)
		free(sampler->processes[--sampler->count].text);
}

static void list_processes(struct sampler *sampler)
{
	struct process_status found[PROCESSES_MAX];
	struct process current[PROCESSES_MAX];
	size_t found_count = procfs_descendants(found, PROCESSES_MAX), count = 0;

	for (size_t i = 0; i < found_count; i++)
		count += take_process(sampler, &found[i], &current[count]);
	if (count != sampler->count)
		sampler->changed_us = sampler->now_us;
	forget_processes(sampler);
	memcpy(sampler->processes, current, count * sizeof(current[0]));
	sampler->count = count;
	sampler->listed_us = sampler->now_us;
}

/* The last field of /proc/loadavg shows any fork() on the machine, but no exec(). */
static bool may_have_changed(struct sampler *sampler)
{
	int64_t since_us = sampler->now_us - sampler->listed_us;
	uint64_t before = sampler->last_pid;
	char text[128];
	const char *field;

	if (since_us < PAUSE_ACTIVE_US)
		return false;
	field = strrchr(procfs_read(getpid(), "../loadavg", text, sizeof(text)).at, ' ');
	sampler->last_pid = field ? strtoull(field, NULL, 10) : 0;
	return sampler->last_pid != before ||
	       since_us * 4 > sampler->listed_us - sampler->changed_us ||
	       since_us > sampler->listing_cost_us * IDLE_TIME_PER_LISTING;
}

/* Sockets */

static struct known_socket identify(pid_t pid, const char *fd, uint32_t inode)
{
	char path[64], protocol[32] = "";

	snprintf(path, sizeof(path), "/proc/%d/fd/%.16s", (int)pid, fd);
	getxattr(path, "system.sockprotoname", protocol, sizeof(protocol) - 1);
	return (struct known_socket){.inode = inode,
				     .family = strstr(protocol, "v6") ? AF_INET6 : AF_INET,
				     .is_wanted = strstr(protocol, "TCP") != NULL};
}

static void list_sockets(struct sampler *sampler, const struct process *process)
{
	[[gnu::cleanup(file_close_directory)]] DIR *descriptors =
		procfs_open_directory(process->pid, "fd");
	const struct dirent *entry;

	while (descriptors && (entry = readdir(descriptors))) {
		struct known_socket *known;
		char link[32] = "";
		uint32_t inode;

		if (readlinkat(dirfd(descriptors), entry->d_name, link, sizeof(link) - 1) <= 0 ||
		    !str_starts_with(str_from(link), STR("socket:[")))
			continue;
		inode = (uint32_t)strtoul(link + strlen("socket:["), NULL, 10);
		known = &sampler->sockets[inode % SOCKETS_MAX];
		if (known->inode != inode)
			*known = identify(process->pid, entry->d_name, inode);
		if (!known->is_wanted || known->round == sampler->round)
			continue;
		known->owner = process;
		known->round = sampler->round;
		if (known->searches++ >= EAGER_SEARCHES && sampler->round % ROUNDS_PER_SEARCH)
			continue;
		*(known->family == AF_INET ? &sampler->wants_ipv4 : &sampler->wants_ipv6) = true;
	}
}

/* A connection without data may be a port check. */
static void visit_socket(void *context, const struct tcp_socket *socket)
{
	struct sampler *sampler = context;
	struct known_socket *known = &sampler->sockets[socket->inode % SOCKETS_MAX];
	struct process_status status;

	if (known->inode != socket->inode || known->round != sampler->round)
		return;
	if (socket->port && !socket->has_sent)
		return;
	if (procfs_status(known->owner->pid, &status) && status.image &&
	    status.image != known->owner->image) {
		sampler->listed_us = 0; /* its new program may have a hook */
		return;
	}
	known->is_wanted = false;
	bypass_check(sampler->bypass, &known->owner->program, socket);
}

static void sample_sockets(struct sampler *sampler)
{
	sampler->round++;
	sampler->wants_ipv4 = sampler->wants_ipv6 = false;
	for (size_t i = 0; i < sampler->count; i++) {
		if (sampler->processes[i].route != PROGRAM_UNWATCHED)
			list_sockets(sampler, &sampler->processes[i]);
	}
	if (sampler->wants_ipv4)
		tcp_table_read(AF_INET, visit_socket, sampler);
	if (sampler->wants_ipv6)
		tcp_table_read(AF_INET6, visit_socket, sampler);
}

/* Timing */

/* The thread's CPU time since the last call. */
static int64_t take_cost_us(struct sampler *sampler)
{
	int64_t before_us = sampler->cpu_us;
	struct timespec used = {0};

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
	sampler->cpu_us = (int64_t)used.tv_sec * 1000000 + used.tv_nsec / 1000;
	return sampler->cpu_us - before_us;
}

/* The second half of the budget is kept for the programs that are likely to connect directly. */
static int64_t choose_pause_us(const struct sampler *sampler, bool *out_is_urgent)
{
	int64_t pause_us = PAUSE_MAX_US;

	if (sampler->socket_budget_us > BUDGET_MAX_US / 2)
		pause_us = clamp((sampler->now_us - sampler->changed_us) / AGE_PER_PAUSE,
				 PAUSE_ACTIVE_US, PAUSE_MAX_US);
	*out_is_urgent = false;
	for (size_t i = 0; i < sampler->count && sampler->socket_budget_us > 0; i++) {
		const struct process *process = &sampler->processes[i];
		int64_t wanted_us = (sampler->now_us - process->started_us) / DIRECT_AGE_PER_PAUSE;

		if (process->route == PROGRAM_DIRECT && wanted_us < PAUSE_MAX_US) {
			pause_us = clamp(wanted_us, PAUSE_MIN_US, pause_us);
			*out_is_urgent = true;
		}
	}
	return pause_us;
}

int64_t sampler_step(struct sampler *sampler)
{
	int64_t now_us = env_monotonic_us(&env_machine);
	int64_t earned_us = (now_us - sampler->now_us) / TIME_PER_BUDGET, pause_us;
	bool is_urgent;

	sampler->now_us = now_us;
	sampler->process_budget_us =
		clamp(sampler->process_budget_us + earned_us, -BUDGET_MAX_US, BUDGET_MAX_US);
	sampler->socket_budget_us =
		clamp(sampler->socket_budget_us + earned_us - take_cost_us(sampler), -BUDGET_MAX_US,
		      BUDGET_MAX_US);
	if (sampler->process_budget_us > 0 && may_have_changed(sampler)) {
		list_processes(sampler);
		sampler->listing_cost_us = take_cost_us(sampler);
		sampler->process_budget_us -= sampler->listing_cost_us;
	}
	pause_us = choose_pause_us(sampler, &is_urgent);
	if (is_urgent || sampler->socket_budget_us > BUDGET_MAX_US / 2 ||
	    sampler->listed_us == now_us)
		sample_sockets(sampler);
	return pause_us;
}

struct sampler *sampler_new(struct bypass *bypass)
{
	struct sampler *sampler = calloc(1, sizeof(*sampler));

	if (!sampler)
		return NULL;
	sampler->bypass = bypass;
	sampler->now_us = sampler->changed_us = env_monotonic_us(&env_machine);
	sampler->process_budget_us = sampler->socket_budget_us = BUDGET_MAX_US;
	return sampler;
}

void sampler_free(struct sampler *sampler)
{
	if (sampler)
		forget_processes(sampler);
	free(sampler);
}
