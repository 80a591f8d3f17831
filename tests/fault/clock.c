/*
 * A clock that a test can advance and pause, preloaded into the program (see harness/clock.py).
 *
 * The test and every process share one page, the file named in CLOCK_CONTROL. Only the executable
 * named in CLOCK_PROGRAM follows it: children that inherit LD_PRELOAD keep the real time.
 *
 * The wall and monotonic clocks move together. Event loops and condition variables wait in short
 * slices, so they notice a move. CLOCK_BOOTTIME also counts the machine's sleep. On PostgreSQL,
 * whose clock does not move, it stays real like poll(): they time the leases and queries.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_MS = 1000000, NS_PER_S = 1000000000, SLICE_MS = 10, PAUSED_SLOWDOWN = 100 };

/* In the order of harness/clock.py. Monotonic time is the earlier of the running and paused one. */
struct control {
	/* written by the test */
	_Atomic int64_t running_ns; /* added to the real time */
	_Atomic int64_t paused_ns;  /* added to the slowed real time; very large unless paused */
	_Atomic int64_t wall_ns;    /* from monotonic to wall time */
	_Atomic int64_t boot_ns;  /* from monotonic time to CLOCK_BOOTTIME; negative: it is real */
	_Atomic int64_t advances; /* counted after the offsets have changed */

	/* written here */
	_Atomic int64_t latest_ns; /* the latest reading, so that no pause sets the clock back */
	_Atomic int64_t starts;	   /* processes that follow this clock */
};

/* A thread's unfinished wait for a condition variable. */
struct wait {
	int64_t deadline_ns; /* as the caller gave it */
	int64_t real_end_ns; /* when it ends without the test's help */
};

typedef int timed_wait(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

static struct control *control; /* NULL: this process keeps the real time */

static bool is_this_program(const char *path)
{
	struct stat self, named;

	return stat("/proc/self/exe", &self) == 0 && stat(path, &named) == 0 &&
	       self.st_dev == named.st_dev && self.st_ino == named.st_ino;
}

__attribute__((constructor)) static void attach(void)
{
	const char *file = getenv("CLOCK_CONTROL"), *program = getenv("CLOCK_PROGRAM");
	void *page;
	int fd;

	if (!file || !program || !is_this_program(program))
		return;
	fd = open(file, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		abort();
	page = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (page == MAP_FAILED)
		abort();
	control = page;
	control->starts++;
}

static int64_t to_ns(const struct timespec *time)
{
	return (int64_t)time->tv_sec * NS_PER_S + time->tv_nsec;
}

static struct timespec from_ns(int64_t ns)
{
	return (struct timespec){.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};
}

static int64_t lesser(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t real_ns(void)
{
	struct timespec now;

	syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
	return to_ns(&now);
}

/* Reads paused_ns before running_ns, because the end of a pause writes them the other way round. */
static int64_t monotonic_ns(void)
{
	int64_t real = real_ns();
	int64_t paused = real / PAUSED_SLOWDOWN + control->paused_ns;
	int64_t now = lesser(real + control->running_ns, paused);
	int64_t latest = control->latest_ns;

	while (latest < now && !atomic_compare_exchange_weak(&control->latest_ns, &latest, now))
		continue;
	return latest < now ? now : latest;
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
	bool is_wall = clock_id == CLOCK_REALTIME || clock_id == CLOCK_REALTIME_COARSE;
	bool is_monotonic = clock_id == CLOCK_MONOTONIC || clock_id == CLOCK_MONOTONIC_COARSE ||
			    clock_id == CLOCK_MONOTONIC_RAW;
	bool is_boot = clock_id == CLOCK_BOOTTIME && control && control->boot_ns >= 0;

	if (!control || !(is_wall || is_monotonic || is_boot))
		return (int)syscall(SYS_clock_gettime, clock_id, tp);
	*tp = from_ns(monotonic_ns() + (is_wall	  ? control->wall_ns
					: is_boot ? control->boot_ns
						  : 0));
	return 0;
}

/*
 * libuv reads the clock after an early timeout, and waits again if no timer is due. The first wait
 * after an advance reports no events, so overdue timers run before anything that the test sends
 * next. The events are level-triggered, and come again.
 */
int epoll_pwait(int fd, struct epoll_event *events, int maxevents, int timeout, const sigset_t *ss)
{
	static thread_local int64_t advances_seen;
	bool is_timed = control && timeout >= 0;
	int count =
		(int)syscall(SYS_epoll_pwait, fd, events, maxevents,
			     is_timed ? lesser(timeout, SLICE_MS) : timeout, ss, (long)(_NSIG / 8));

	if (!is_timed || count < 0 || advances_seen == control->advances)
		return count;
	advances_seen = control->advances;
	return 0;
}

int epoll_wait(int fd, struct epoll_event *events, int maxevents, int timeout)
{
	return epoll_pwait(fd, events, maxevents, timeout, NULL);
}

/* A condition variable does not reveal its clock, but wall times are decades larger. */
static int64_t time_left_ns(int64_t deadline_ns)
{
	int64_t wall_ns = control->wall_ns;

	return deadline_ns - monotonic_ns() - (deadline_ns > wall_ns / 2 ? wall_ns : 0);
}

/*
 * Each slice but the last ends as a spurious wake-up. A pause does not lengthen the wait, so the
 * threads that poll PostgreSQL keep renewing their leases.
 */
static int wait_one_slice(pthread_cond_t *condition, pthread_mutex_t *mutex, int64_t deadline_ns)
{
	static thread_local struct wait wait;
	int64_t real = real_ns(), left_ns = time_left_ns(deadline_ns);
	int64_t slice_ns = (int64_t)SLICE_MS * NS_PER_MS;
	struct timespec end;
	int r;

	if (wait.deadline_ns != deadline_ns)
		wait = (struct wait){deadline_ns, real + left_ns};
	left_ns = lesser(left_ns, wait.real_end_ns - real);
	end = from_ns(real + (left_ns > 0 ? lesser(left_ns, slice_ns) : 0));
	r = pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &end);
	if (r != ETIMEDOUT)
		return r;
	if (left_ns > slice_ns)
		return 0;
	wait.deadline_ns = 0;
	return ETIMEDOUT;
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
			   const struct timespec *abstime)
{
	static timed_wait *_Atomic next;

	if (control)
		return wait_one_slice(cond, mutex, to_ns(abstime));
	if (!next)
		next = (timed_wait *)dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	return next(cond, mutex, abstime);
}
