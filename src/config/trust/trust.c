/*
 * Records the content that a user has named, and admits a found file by those records (see
 * trust.h).
 *
 * A record is an empty file that is named after a digest. The home directory has the user's. A data
 * directory has those of its background gateway, so that an operator with another home can restart
 * it. A checkout can bring a data directory, so their names also depend on its inode and birth
 * time. A record that cannot be written is left out, and the file then has to be named again.
 */
#include "config/trust.h"

#include "config/trust/harmless.h"
#include "config/yaml/variables.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#define HOME_RECORDS "/.local/state/counterfoil/trusted/"
#define DATA_RECORDS "/trusted/"

struct record {
	char path[PATH_MAX + 128]; /* empty: its base directory does not exist */
	size_t base_len;
	uint64_t owner; /* of that directory */
};

static bool admit(struct trust_check *check, const struct hash *digest, struct place place,
		  const char *objection);

bool trust_admit(struct trust_check *check, const char *file, struct str text,
		 const struct node *root)
{
	struct settings_trust *given = &check->given;
	struct hasher hasher;
	char path[PATH_MAX];
	struct harm harm;

	if (given->origin == FILE_UNCHECKED)
		return true;
	harm = harm_find(root);
	hasher = hasher_of(text);
	if (harm.is_local)
		hasher_add_part(&hasher, str_from(realpath(file, path) ? dirname(path) : file));
	hasher_end(&hasher, &check->content);
	if (given->accepted && !hash_equal(given->accepted, &check->content))
		given->accepted = NULL;
	return harm.what[0] ? admit(check, &check->content, harm.place, harm.what)
			    : admit(check, &check->content, root->place, given->objection);
}

bool trust_admit_profile(struct trust_check *check, struct place place, struct str text)
{
	struct hasher hasher = hasher_of(text);
	struct hash digest;

	hasher_add(&hasher, &check->content, sizeof(check->content));
	hasher_end(&hasher, &digest);
	return check->given.origin == FILE_UNCHECKED || !place.line ||
	       admit(check, &digest, place, "its profile has changed");
}

static void locate(const char *base, bool is_data, struct hash digest, struct record *out)
{
	struct hasher hasher = hasher_of(str_of((const char *)digest.bytes, HASH_SIZE));
	char name[2 * HASH_SIZE + 1];
	uv_fs_t status;

	*out = (struct record){0};
	if (!base || uv_fs_stat(NULL, &status, base, NULL) != 0)
		return;
	if (is_data) {
		hasher_add_number(&hasher, status.statbuf.st_ino);
		hasher_add(&hasher, &status.statbuf.st_birthtim, sizeof(uv_timespec_t));
	}
	hasher_end(&hasher, &digest);
	snprintf(out->path, sizeof(out->path), "%s%s%s", base,
		 is_data ? DATA_RECORDS : HOME_RECORDS,
		 sodium_bin2hex(name, sizeof(name), digest.bytes, HASH_SIZE));
	out->base_len = strlen(base);
	out->owner = status.statbuf.st_uid;
}

static bool exists(const struct record *record)
{
	struct stat status;

	return lstat(record->path, &status) == 0 &&
	       (status.st_uid == geteuid() || status.st_uid == record->owner);
}

/* Root's directories would lock another user out of their own. */
static void create(struct record *record)
{
	int fd;

	if (!record->path[0] || exists(record) || (geteuid() == 0 && record->owner != 0))
		return;
	for (char *at = record->path + record->base_len; (at = strchr(at + 1, '/'));) {
		*at = '\0';
		(void)mkdir(record->path, 0700);
		*at = '/';
	}
	fd = open(record->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0)
		close(fd);
}

/* `objection` is NULL if the content is harmless. */
static bool admit(struct trust_check *check, const struct hash *digest, struct place place,
		  const char *objection)
{
	const struct settings_trust *given = &check->given;
	const char *home = variables_find(check->environment, STR("HOME")).at;
	bool is_found = given->origin == FILE_FOUND && !given->accepted;
	struct record users, gateways;
	char own[PATH_MAX];

	if (is_found && !objection)
		return true;
	if (!home && uv_os_homedir(own, &(size_t){sizeof(own)}) == 0)
		home = own;
	locate(home, false, *digest, &users);
	locate(given->data, true, *digest, &gateways);
	if (is_found && !exists(&users) && !exists(&gateways)) {
		report_add(check->report, place, "review it, then name it with --config",
			   "not trusted, because %s", objection);
		check->report->untrusted = check->report->errors[check->report->count - 1];
		check->report->untrusted_content = check->content;
		return false;
	}
	create(&gateways);
	if (given->accepted || (!is_found && !given->data))
		create(&users);
	return true;
}
