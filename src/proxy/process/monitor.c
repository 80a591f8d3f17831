/*
 * The run's periodic work (see monitor.h).
 *
 * A deletion wakes the thread through F_NOTIFY, because closing an inotify descriptor would delay
 * the run's exit by milliseconds.
 */
#include "proxy/process/monitor.h"

#include "proxy/process/child.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { CHECK_US = 500000, RECHECK_US = 500, RECHECKS_MAX = 100, FIRST_PAUSE_US = 1000 };
enum { TIME_SLICE_NS = 100000 };

static void watch_directories(struct monitor *monitor)
{
	const char *paths[] = {monitor->environment->hooks.directory,
			       monitor->environment->files.directory};

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		int fd = open(paths[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		if (fd >= 0 && fcntl(fd, F_SETSIG, CHILD_FILE_SIGNAL) == 0)
			fcntl(fd, F_NOTIFY, DN_DELETE | DN_MULTISHOT);
		if (monitor->watched[i] >= 0)
			close(monitor->watched[i]);
		monitor->watched[i] = fd;
	}
}

/* A file that came back during `rm -r` would make it fail. Returns when to check again. */
static int64_t restore_files(struct monitor *monitor)
{
	struct environment *environment = monitor->environment;

	if (environment->hooks_error || environment_is_intact(environment)) {
		monitor->failed_checks = 0;
		return CHECK_US;
	}
	if (++monitor->failed_checks < RECHECKS_MAX &&
	    access(environment->hooks.directory, F_OK) == 0)
		return RECHECK_US;
	environment_restore(environment);
	if (environment_is_intact(environment)) {
		monitor->failed_checks = 0;
		watch_directories(monitor);
	}
	return CHECK_US;
}

/* Returns the pause that follows. */
static int64_t step(struct monitor *monitor, bool is_signalled)
{
	int64_t pause_us = monitor->sampler ? sampler_step(monitor->sampler) : CHECK_US;
	int64_t now_us = env_monotonic_us(&env_machine);

	git_roots_serve(&monitor->environment->git);
	/* A restoration that fails deletes its drafts, which signals this thread. */
	if ((is_signalled && !monitor->failed_checks) || now_us >= monitor->check_at_us) {
		hooks_read_pipe(&monitor->environment->hooks, monitor->bypass.listener);
		monitor->check_at_us = now_us + restore_files(monitor);
	}
	return pause_us < monitor->check_at_us - now_us ? pause_us : monitor->check_at_us - now_us;
}

/* From Linux 6.12 on, a thread with a short time slice wakes on time even on a busy machine. */
static void shorten_time_slice(void)
{
	struct {
		uint32_t size, policy;
		uint64_t flags;
		uint32_t nice, priority;
		uint64_t runtime_ns, deadline_ns, period_ns;
	} attributes = {0}; /* of sched_setattr(2), which older C libraries do not declare */

	if (syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) != 0 ||
	    attributes.policy != SCHED_OTHER)
		return;
	attributes.runtime_ns = TIME_SLICE_NS;
	syscall(SYS_sched_setattr, 0, &attributes, 0);
}

static void *run(void *argument)
{
	struct monitor *monitor = argument;
	int64_t pause_us = FIRST_PAUSE_US;
	sigset_t signals;

	shorten_time_slice();
	sigemptyset(&signals);
	sigaddset(&signals, CHILD_FILE_SIGNAL);
	while (pause_us) {
		const struct timespec pause = {.tv_nsec = pause_us * 1000};
		bool is_signalled = sigtimedwait(&signals, NULL, &pause) > 0;

		pthread_mutex_lock(&monitor->lock);
		pause_us = monitor->environment ? step(monitor, is_signalled) : 0;
		pthread_mutex_unlock(&monitor->lock);
	}
	return NULL;
}

int monitor_start(struct monitor *monitor, struct environment *environment,
		  struct proxy_listener *listener)
{
	*monitor = (struct monitor){
		.environment = environment, .bypass.listener = listener, .watched = {-1, -1}};
	pthread_mutex_init(&monitor->lock, NULL);
	if (listener->link->shared->target_count)
		monitor->sampler = sampler_new(&monitor->bypass);
	watch_directories(monitor);
	return proxy_start_thread(run, monitor);
}

void monitor_end_command(struct monitor *monitor)
{
	pthread_mutex_lock(&monitor->lock);
	sampler_free(monitor->sampler);
	monitor->sampler = NULL;
	hooks_read_pipe(&monitor->environment->hooks, monitor->bypass.listener);
	hooks_close_pipe(&monitor->environment->hooks);
	pthread_mutex_unlock(&monitor->lock);
	bypass_finish(&monitor->bypass);
}

void monitor_stop(struct monitor *monitor)
{
	if (!monitor->environment)
		return;
	pthread_mutex_lock(&monitor->lock);
	monitor->environment = NULL;
	pthread_mutex_unlock(&monitor->lock);
}
