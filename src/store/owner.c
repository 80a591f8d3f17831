/*
 * The owner's record and heartbeat (see owner.h). A successor overwrites the record in place, so a
 * former owner sees that through its open file. A heartbeat writes only the time, never the ID.
 */
#include "store/owner.h"

#include "base/err.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "base/list.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define OWNER_FILE "owner"

enum {
	BEAT_MS = 1000,
	SILENCE_MS = 15000,
	WATCH_MS_MIN = 2000, /* however old the heartbeat looks, because clocks may differ */
	SETTLE_MS = 500,     /* for a rival successor's record, or the former owner's last write */
	POLL_MS = 100,
};

struct record {
	int64_t beat_ms;	    /* wall clock */
	uint64_t id, device, inode; /* random; the directory as the owner saw it */
	char boot[40], machine[40]; /* empty if unknown; a container has no `machine` */
};

struct store_owner {
	struct lease lease; /* zero until the thread runs */
	struct record record;
	int directory, fd, stop[2];
	pthread_t thread;
};

/* Opens the file each time, so that a network file system revalidates it. */
static bool read_file(int directory, const char *name, void *out, size_t size)
{
	return file_read_start(directory, name, O_NONBLOCK, out, size).at;
}

static struct record describe_self(int directory)
{
	struct record self;
	struct stat status = {0};

	fstat(directory, &status);
	self = (struct record){.device = status.st_dev, .inode = status.st_ino};
	/* gVisor may have no boot ID, but each sandbox creates its own /proc. */
	if (!read_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id", self.boot, sizeof(self.boot)) &&
	    stat("/proc/uptime", &status) == 0 && status.st_ctim.tv_nsec)
		snprintf(self.boot, sizeof(self.boot), "%lx.%lx", (long)status.st_ctime,
			 status.st_ctim.tv_nsec);
	if (env_is_host())
		read_file(AT_FDCWD, "/etc/machine-id", self.machine, sizeof(self.machine));
	return self;
}

/* False if the lock tells all: no owner, the same kernel and mount, or a host's copy or reboot. */
static bool find_foreign(int directory, struct record *out)
{
	const struct record self = describe_self(directory);

	*out = (struct record){0};
	if (!read_file(directory, OWNER_FILE, out, sizeof(*out)))
		return false;
	if (self.boot[0] && memcmp(self.boot, out->boot, sizeof(self.boot)) == 0)
		return self.device != out->device && (!self.machine[0] || self.inode == out->inode);
	return !self.machine[0] || memcmp(self.machine, out->machine, sizeof(self.machine)) != 0;
}

bool store_owner_is_elsewhere(int directory)
{
	struct record found;

	return find_foreign(directory, &found) &&
	       found.beat_ms > env_wall_ms(&env_machine) - SILENCE_MS;
}

static bool has_heartbeat(int directory, const struct record *first)
{
	struct record now;

	log_to_stderr(LOG_WARNING, "store-owner-awaited", "what",
		      "waiting up to 15 seconds for its heartbeat");
	for (int waited_ms = 0; find_foreign(directory, &now); waited_ms += POLL_MS) {
		if (now.beat_ms != first->beat_ms)
			return true;
		if (waited_ms >= (store_owner_is_elsewhere(directory) ? SILENCE_MS : WATCH_MS_MIN))
			break;
		poll(NULL, 0, POLL_MS);
	}
	return false;
}

static bool is_replaced(const struct store_owner *owner)
{
	struct record found = {0};

	return pread(owner->fd, &found, sizeof(found), 0) < 0 ? errno == ESTALE
							      : found.id != owner->record.id;
}

void store_owner_confirm(const struct store_owner *owner)
{
	if (!owner || !is_replaced(owner))
		return;
	log_to_stderr(LOG_ERROR, "store-taken-over", "what",
		      "another process owns the data directory; exiting");
	_exit(1); /* even closing the database would write to it */
}

static void confirm_lease(const struct lease *lease)
{
	store_owner_confirm(list_entry(lease, struct store_owner, lease));
}

struct permit store_owner_permit(const struct store_owner *owner)
{
	return (struct permit){.lease = &owner->lease};
}

static void *beat(void *argument)
{
	const struct store_owner *owner = argument;

	while (poll(&(struct pollfd){.fd = owner->stop[0], .events = POLLIN}, 1, BEAT_MS) <= 0) {
		int64_t now_ms = env_wall_ms(&env_machine);

		store_owner_confirm(owner);
		(void)!pwrite(owner->fd, &now_ms, sizeof(now_ms), 0);
	}
	return NULL;
}

/* 0 or an errno value, which is EEXIST if the store has an owner. */
static int claim(struct store_owner *owner, int directory)
{
	int flags = O_RDWR | O_NOFOLLOW | O_CLOEXEC;
	bool is_foreign = false;
	struct record found;

	*owner = (struct store_owner){.directory = directory, .stop = {-1, -1}};
	owner->fd = file_owner_open(directory, OWNER_FILE, flags | O_CREAT | O_EXCL, 0600);
	if (owner->fd < 0) {
		is_foreign = find_foreign(directory, &found);
		if (is_foreign && has_heartbeat(directory, &found))
			return EEXIST;
		owner->fd = file_owner_open(directory, OWNER_FILE, flags | O_CREAT, 0600);
	}
	if (owner->fd < 0 || flock(owner->fd, LOCK_EX | LOCK_NB) != 0)
		return errno == EWOULDBLOCK ? EEXIST : errno;
	owner->record = describe_self(directory);
	owner->record.beat_ms = env_wall_ms(&env_machine);
	if (getentropy(&owner->record.id, sizeof(owner->record.id)) != 0 ||
	    pwrite(owner->fd, &owner->record, sizeof(owner->record), 0) < 0 ||
	    pipe2(owner->stop, O_CLOEXEC) != 0)
		return errno;
	if (is_foreign)
		poll(NULL, 0, SETTLE_MS);
	return is_replaced(owner) ? EEXIST : pthread_create(&owner->thread, NULL, beat, owner);
}

int store_owner_take(const char *path, struct store_owner **out, char *why, size_t why_size)
{
	struct store_owner *owner = malloc(sizeof(*owner));
	int error = owner ? claim(owner, open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) : ENOMEM;

	if (!error) {
		owner->lease = (struct lease){.until_ms = INT64_MAX, .confirm = confirm_lease};
		*out = owner;
		return 0;
	}
	store_owner_release(owner);
	snprintf(why, why_size, "%s cannot be used: %s", path,
		 error == EEXIST ? "it is in use by a counterfoil in another sandbox; stop that "
				   "one, or give each its own --data directory"
				 : strerror(error));
	return error == EEXIST ? FAIL_CONFIG : FAIL_IO;
}

void store_owner_release(struct store_owner *owner)
{
	if (!owner)
		return;
	close(owner->stop[1]);
	if (owner->lease.until_ms && pthread_join(owner->thread, NULL) == 0 && !is_replaced(owner))
		unlinkat(owner->directory, OWNER_FILE, 0);
	close(owner->stop[0]);
	close(owner->fd);
	close(owner->directory);
	free(owner);
}
