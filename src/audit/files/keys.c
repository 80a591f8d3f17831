/*
 * Reading and making the keys of a log.
 *
 * A key is written under another name, synced and renamed, and the folder is synced after: half a
 * key is never found under its name. A file that is there is never written over.
 */
#include "audit/files/keys.h"

#include "audit/files/disk.h"
#include "base/err.h"
#include "base/explain.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "base/permissions.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEY_SIZE = 32 };
static_assert((int)KEY_SIZE == (int)NOTE_SEED_SIZE && (int)KEY_SIZE == (int)ENTRY_KEY_SIZE,
	      "both keys have one size");

enum {
	KEY_NAME_MAX = 40,
	SEALED_SIZE = KEY_SIZE + VAULT_OVERHEAD,
	UNSEAL_MEMORY = 2 * NOTE_KEY_MAX
};

enum key_kind { KEY_SEED, KEY_DATA, KEY_PUBLIC };

static void name_key(enum key_kind kind, uint32_t epoch, char out[KEY_NAME_MAX])
{
	static const char *const parts[][2] = {
		[KEY_SEED] = {"audit", "key"},
		[KEY_DATA] = {"audit-data", "key"},
		[KEY_PUBLIC] = {"audit", "vkey"},
	};

	if (epoch)
		snprintf(out, KEY_NAME_MAX, "%s.%" PRIu32 ".%s", parts[kind][0], epoch,
			 parts[kind][1]);
	else
		snprintf(out, KEY_NAME_MAX, "%s.%s", parts[kind][0], parts[kind][1]);
}

static int refuse(char *why, size_t why_size, const char *folder, const char *name,
		  const char *what)
{
	return explain(FAIL_CONFIG, why, why_size, "%s/%s %s", folder, name, what);
}

static int refuse_errno(char *why, size_t why_size, const char *folder, const char *name,
			int error_number)
{
	return explain(
		FAIL_CONFIG, why, why_size,
		"%s/%s cannot be used: %s; give the user that runs counterfoil read and write "
		"access",
		folder, name, strerror(error_number));
}

/* NULL, or what is wrong with a file of that kind. */
static const char *look_at(int fd, const char *path, const struct stat *facts)
{
	if (!S_ISREG(facts->st_mode))
		return "is not a regular file: restore the key from a backup";
	if (facts->st_size != KEY_SIZE && facts->st_size != SEALED_SIZE)
		return "has the wrong size for a key: restore it from a backup";
	return permissions_check(fd, path, PERMISSIONS_PRIVATE);
}

/* The bytes of a key's file, sealed or not. */
static int read_file(const char *folder, const char *name, uint8_t out[SEALED_SIZE],
		     size_t *out_size, char *why, size_t why_size)
{
	const char *fault;
	char path[4096];
	struct stat facts;
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
		return refuse(why, why_size, folder, name, "has too long a name");
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 && errno == ENOENT) {
		refuse(why, why_size, folder, name, "is missing");
		return KEYS_ABSENT;
	}
	if (fd < 0 || fstat(fd, &facts) != 0)
		return refuse_errno(why, why_size, folder, name, errno);
	fault = look_at(fd, path, &facts);
	*out_size = (size_t)facts.st_size;
	if (!fault && read(fd, out, *out_size) != (ssize_t)*out_size)
		fault = "cannot be read completely";
	return fault ? refuse(why, why_size, folder, name, fault) : 0;
}

static struct vault_place place_of(const char *name)
{
	return (struct vault_place){"audit key", 0, str_from(name)};
}

bool audit_key_unseal(struct vault *vault, struct vault_place place, struct str sealed, void *out,
		      size_t size)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = UNSEAL_MEMORY};
	struct str plain;

	if (vault_unseal(vault, place, sealed, &mem, &plain) != 0)
		return false;
	memcpy(out, plain.at, plain.len < size ? plain.len : size);
	explicit_bzero((char *)plain.at, plain.len);
	return true;
}

static int read_key(const char *folder, struct vault *vault, enum key_kind kind, uint32_t epoch,
		    uint8_t out[KEY_SIZE], char *why, size_t why_size)
{
	uint8_t bytes[SEALED_SIZE];
	const char *fault = NULL;
	char name[KEY_NAME_MAX];
	size_t size = 0;
	int r;

	name_key(kind, epoch, name);
	r = read_file(folder, name, bytes, &size, why, why_size);
	if (r == 0 && size == KEY_SIZE)
		memcpy(out, bytes, KEY_SIZE);
	else if (r == 0 && !vault)
		fault = "is encrypted, but vault.json is missing from its directory: restore that "
			"from a backup";
	else if (r == 0 && !audit_key_unseal(vault, place_of(name),
					     str_of((const char *)bytes, size), out, KEY_SIZE))
		fault = "cannot be decrypted with this vault: restore both from a backup";
	sodium_memzero(bytes, sizeof(bytes));
	return fault ? refuse(why, why_size, folder, name, fault) : r;
}

static int check_folder(const char *folder, char *why, size_t why_size)
{
	const char *problem = permissions_check(-1, folder, PERMISSIONS_PRIVATE);

	if (!problem || access(folder, F_OK) != 0)
		return 0; /* reading a key in it says what is wrong */
	return explain(FAIL_CONFIG, why, why_size, "%s %s", folder, problem);
}

int audit_data_key_read(const char *folder, struct vault *vault, uint32_t epoch,
			struct entry_key *out_key, char *why, size_t why_size)
{
	uint8_t secret[KEY_SIZE];
	int r = check_folder(folder, why, why_size);

	if (r == 0)
		r = read_key(folder, vault, KEY_DATA, epoch, secret, why, why_size);
	if (r == 0)
		entry_key_init(out_key, secret);
	sodium_memzero(secret, sizeof(secret));
	return r;
}

int audit_seed_read(const char *folder, struct vault *vault, uint32_t epoch,
		    uint8_t out_seed[NOTE_SEED_SIZE], char *why, size_t why_size)
{
	return read_key(folder, vault, KEY_SEED, epoch, out_seed, why, why_size);
}

/* Put a key into its file, sealed where there is a vault. */
static int write_key(int fd, struct vault *vault, const char *name, const uint8_t secret[KEY_SIZE])
{
	[[gnu::cleanup(buf_fini)]] struct buf sealed = {.max = SEALED_SIZE};
	struct str plain = str_of((const char *)secret, KEY_SIZE);

	if (!vault)
		return disk_replace(fd, name, plain, 0600);
	vault_seal(vault, place_of(name), plain, &sealed);
	errno = ENOMEM;
	return sealed.is_spoiled ? FAIL_IO : disk_replace(fd, name, buf_str(&sealed), 0600);
}

static int make_key(int fd, const char *folder, struct vault *vault, enum key_kind kind,
		    uint32_t epoch, const struct env *env, char *why, size_t why_size)
{
	uint8_t secret[KEY_SIZE];
	char name[KEY_NAME_MAX];
	int r;

	name_key(kind, epoch, name);
	if (faccessat(fd, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		return 0;
	env_random(env, secret, sizeof(secret));
	r = write_key(fd, vault, name, secret);
	sodium_memzero(secret, sizeof(secret));
	return r == 0 ? 0 : refuse_errno(why, why_size, folder, name, errno);
}

/* Replaced whole: a crash leaves the one or the other. */
static int seal_key(int fd, const char *folder, struct vault *vault, enum key_kind kind,
		    uint32_t epoch, char *why, size_t why_size)
{
	uint8_t bytes[SEALED_SIZE];
	char name[KEY_NAME_MAX];
	size_t size = 0;
	int r;

	name_key(kind, epoch, name);
	r = read_file(folder, name, bytes, &size, why, why_size);
	if (r == 0 && size == KEY_SIZE && write_key(fd, vault, name, bytes) != 0)
		r = refuse_errno(why, why_size, folder, name, errno);
	sodium_memzero(bytes, sizeof(bytes));
	return r == KEYS_ABSENT ? 0 : r; /* an erased one */
}

/* A descriptor, or -1 and errno. */
static int open_folder(const char *folder, bool may_make)
{
	if (may_make && file_owner_mkdir(AT_FDCWD, folder) != 0 && errno != EEXIST)
		return -1;
	return open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int audit_keys_seal(const char *folder, struct vault *vault, uint32_t epoch, char *why,
		    size_t why_size)
{
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, false);
	int r;

	if (fd < 0)
		return refuse_errno(why, why_size, folder, "", errno);
	r = seal_key(fd, folder, vault, KEY_SEED, epoch, why, why_size);
	return r == 0 ? seal_key(fd, folder, vault, KEY_DATA, epoch, why, why_size) : r;
}

int audit_keys_make(const char *folder, struct vault *vault, uint32_t epoch, const struct env *env,
		    char *why, size_t why_size)
{
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, true);
	int r;

	if (fd < 0)
		return refuse_errno(why, why_size, folder, "", errno);
	r = make_key(fd, folder, vault, KEY_SEED, epoch, env, why, why_size);
	if (r == 0)
		r = make_key(fd, folder, vault, KEY_DATA, epoch, env, why, why_size);
	if (r == 0 && (fsync(fd) != 0 || disk_sync_parent(fd) != 0))
		r = refuse_errno(why, why_size, folder, "", errno);
	return r;
}

int audit_keys_write(const char *folder, struct vault *vault, uint32_t epoch, const uint8_t *seed,
		     const struct entry_key *data_key, char *why, size_t why_size)
{
	char name[KEY_NAME_MAX];
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, true);
	int r;

	if (fd < 0)
		return refuse_errno(why, why_size, folder, "", errno);
	name_key(KEY_DATA, epoch, name);
	r = write_key(fd, vault, name, data_key->secret);
	if (r == 0 && seed) {
		name_key(KEY_SEED, epoch, name);
		r = write_key(fd, vault, name, seed);
	}
	if (r != 0 || fsync(fd) != 0 || disk_sync_parent(fd) != 0)
		r = refuse_errno(why, why_size, folder, name, errno);
	return r;
}

/* Zeros over what is there, synced, before its name goes. */
static int erase_key(const char *folder, enum key_kind kind, uint32_t epoch)
{
	static const char zeros[SEALED_SIZE];
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, false), file = -1;
	char name[KEY_NAME_MAX];

	if (fd < 0)
		return FAIL_IO;
	name_key(kind, epoch, name);
	file = openat(fd, name, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (file < 0)
		return errno == ENOENT ? 0 : FAIL_IO;
	if (write(file, zeros, sizeof(zeros)) != (ssize_t)sizeof(zeros) || fsync(file) != 0)
		return FAIL_IO;
	return unlinkat(fd, name, 0) == 0 && fsync(fd) == 0 ? 0 : FAIL_IO;
}

int audit_seed_erase(const char *folder, uint32_t epoch)
{
	return erase_key(folder, KEY_SEED, epoch);
}

int audit_data_key_erase(const char *folder, uint32_t epoch)
{
	return erase_key(folder, KEY_DATA, epoch);
}

/* A small text file. Its length, or -1. */
static struct str read_text(int fd, const char *name, char *out, size_t size)
{
	return file_read_start(fd, name, O_NOFOLLOW | O_NONBLOCK, out, size);
}

static bool holds(int fd, const char *name, struct str text)
{
	char there[NOTE_KEY_MAX + 1];

	return str_equal(read_text(fd, name, there, sizeof(there)), text);
}

bool audit_vkey_read(const char *folder, uint32_t epoch, struct note_verifier *out_verifier)
{
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, false);
	char name[KEY_NAME_MAX], text[NOTE_KEY_MAX + 1];
	size_t len;

	if (fd < 0)
		return false;
	name_key(KEY_PUBLIC, epoch, name);
	len = read_text(fd, name, text, sizeof(text)).len;
	while (len > 0 && text[len - 1] == '\n')
		len--;
	return len > 0 && note_verifier_read(str_of(text, len), out_verifier);
}

int audit_vkey_write(const char *folder, uint32_t epoch, const struct note_verifier *verifier,
		     char *why, size_t why_size)
{
	char text[NOTE_KEY_MAX + 1], name[KEY_NAME_MAX];
	[[gnu::cleanup(file_close)]] int fd = open_folder(folder, false);
	size_t len;

	if (fd < 0)
		return refuse_errno(why, why_size, folder, "", errno);
	name_key(KEY_PUBLIC, epoch, name);
	note_verifier_write(verifier, text);
	len = strlen(text);
	text[len] = '\n';
	text[len + 1] = '\0';
	if (holds(fd, name, str_from(text)) || disk_replace(fd, name, str_from(text), 0600) == 0)
		return 0;
	return refuse_errno(why, why_size, folder, name, errno);
}

void audit_keys_fini(struct audit_keys *keys)
{
	if (keys)
		sodium_memzero(keys, sizeof(*keys));
}
