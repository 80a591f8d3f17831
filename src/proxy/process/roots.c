/*
 * Collects trusted certificates (see roots.h).
 *
 * Only certificate blocks are copied, because such a file may also hold a private key. A path that
 * cannot be read adds nothing, as it did for the client.
 */
#include "proxy/process/roots.h"

#include "base/ca_roots.h"
#include "base/file_io.h"
#include "gate/caller/names.h"
#include "proxy/process/java_roots.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIRECTORY_FILES_MAX = 4096 };

const char *const roots_variables[ROOTS_VARIABLES] = {
	"SSL_CERT_FILE",     "CURL_CA_BUNDLE",	     "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS",
	"GIT_SSL_CAINFO",    "AWS_CA_BUNDLE",	     "PIP_CERT",	   "DENO_CERT",
	"CARGO_HTTP_CAINFO", "HTTPLIB2_CA_CERTS",    "NIX_SSL_CERT_FILE",  "npm_config_cafile",
	"NPM_CONFIG_CAFILE", "PERL_LWP_SSL_CA_FILE", "MOJO_CA_FILE",
};

void roots_export_perl(void)
{
	const char *file = getenv("HTTPS_CA_FILE");

	if (file && file[0])
		setenv("PERL_LWP_SSL_CA_FILE", file, 0);
}

/* Base64 has no dashes, so memchr() skips each certificate at once. */
static const char *find(struct str text, struct str wanted)
{
	size_t dash = str_find(wanted, '-');

	for (size_t at = dash; at < text.len; at++) {
		at += str_find(str_from_index(text, at), '-');
		if (str_starts_with(str_from_index(text, at - dash), wanted))
			return text.at + at - dash;
	}
	return NULL;
}

/* Cuts off the next CERTIFICATE or TRUSTED CERTIFICATE block. */
static bool next_block(struct str *text, struct str *out_block)
{
	const struct str begin = STR("-----BEGIN "), label = STR("CERTIFICATE-----");
	const char *start;

	while ((start = find(*text, begin))) {
		struct str rest = str_from_index(*text, (size_t)(start - text->at));
		const char *first = find(str_before(rest, '\n'), label), *last;

		*text = str_from_index(rest,
				       first ? (size_t)(first - start) + label.len : begin.len);
		last = first ? find(*text, label) : NULL;
		if (!last)
			continue;
		*out_block = str_of(start, (size_t)(last - start) + label.len);
		*text = str_from_index(*text, (size_t)(last - text->at));
		if (!find(str_from_index(*out_block, 1), begin))
			return true;
	}
	return false;
}

/* Where the blocks of `out` are. Few have the same length, so few must be compared. */
struct block_list {
	size_t count;
	struct {
		uint32_t at, len;
	} blocks[DIRECTORY_FILES_MAX];
};

static void list_block(struct block_list *list, size_t at, size_t len)
{
	if (list->count == DIRECTORY_FILES_MAX)
		return;
	list->blocks[list->count].at = (uint32_t)at;
	list->blocks[list->count++].len = (uint32_t)len;
}

/* Takes the blocks that no earlier file added to `out`. */
static void add_blocks(struct str text, struct block_list *list, struct buf *out)
{
	const size_t earlier = list->count;
	struct str block;

	while (next_block(&text, &block)) {
		size_t i = 0;

		while (i < earlier &&
		       !str_equal(block, str_of(out->at + list->blocks[i].at, list->blocks[i].len)))
			i++;
		if (i < earlier)
			continue;
		if (buf_append_str(out, block) == 0)
			list_block(list, out->len - block.len, block.len);
		buf_append_byte(out, '\n');
	}
}

bool roots_read_file(int directory, const char *path, struct buf *out)
{
	[[gnu::cleanup(file_close)]] int fd =
		openat(directory, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct stat status;
	char *bytes = NULL;
	ssize_t len = 0;

	if (fd < 0 && errno == EWOULDBLOCK) /* an outer run's lease; see git_roots.c */
		fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && status.st_size < ROOTS_MAX)
		bytes = buf_reserve(out, (size_t)status.st_size + 1);
	if (bytes)
		len = read(fd, bytes, (size_t)status.st_size);
	if (len > 0)
		buf_commit(out, (size_t)len);
	return len > 0;
}

static void add_file(int directory, const char *path, struct block_list *list, struct buf *out)
{
	[[gnu::cleanup(buf_fini)]] struct buf file = {.max = ROOTS_MAX};

	if (roots_read_file(directory, path, &file))
		add_blocks(buf_str(&file), list, out);
}

static void list_blocks(const struct buf *added, struct block_list *list)
{
	struct str rest = buf_str(added), block;

	for (list->count = 0; next_block(&rest, &block);)
		list_block(list, (size_t)(block.at - added->at), block.len);
}

/* OpenSSL finds each certificate of a directory by such a second name. */
static bool links_to_neighbour(DIR *directory, const struct dirent *entry)
{
	char target[NAME_MAX + 1];
	ssize_t len = readlinkat(dirfd(directory), entry->d_name, target, sizeof(target));

	return len > 0 && !memchr(target, '/', (size_t)len);
}

void roots_add_path(const char *path, struct buf *out)
{
	const struct dirent *entry;
	struct block_list list;
	[[gnu::cleanup(file_close_directory)]] DIR *directory = path ? opendir(path) : NULL;

	if (!path)
		return;
	list_blocks(out, &list);
	if (!directory)
		add_file(AT_FDCWD, path, &list, out);
	for (size_t i = 0; directory && i < DIRECTORY_FILES_MAX && (entry = readdir(directory));
	     i++) {
		if (!links_to_neighbour(directory, entry))
			add_file(dirfd(directory), entry->d_name, &list, out);
	}
}

/*
 * curl ignores SSL_CERT_DIR once CURL_CA_BUNDLE is set, so its certificates go in the files.
 * A directory has hundreds of files, so it is read only once.
 */
static void add_directories(struct buf *out)
{
	const char *list = getenv("SSL_CERT_DIR");
	struct str rest = str_from(list ? list : ""), part;
	static struct buf found;
	struct block_list added;
	char path[PATH_MAX];

	if (!found.len) {
		buf_fini(&found);
		buf_init(&found, ROOTS_MAX);
		while (rest.len && str_split(&rest, ':', &part)) {
			snprintf(path, sizeof(path), "%.*s", STR_ARG(part));
			roots_add_path(path, &found);
		}
	}
	list_blocks(out, &added);
	add_blocks(buf_str(&found), &added, out);
	out->is_spoiled |= found.is_spoiled;
}

void roots_add_usual(struct buf *out)
{
	struct ca_roots system = ca_roots_find();

	roots_add_path(system.file ? system.file : system.directory, out);
	roots_add_users(out);
}

void roots_add_users(struct buf *out)
{
	roots_add_path(getenv("SSL_CERT_FILE"), out);
	roots_add_path(getenv("CURL_CA_BUNDLE"), out);
	add_directories(out);
}

bool roots_are_missing(void)
{
	struct ca_roots system = ca_roots_find();
	[[gnu::cleanup(buf_fini)]] struct buf usual = {.max = ROOTS_MAX};

	if (system.file || system.directory)
		return false;
	roots_add_usual(&usual);
	return usual.len == 0;
}

bool roots_write_all(int fd, int64_t *out_digest)
{
	bool is_needed = getenv("SSL_CERT_DIR") != NULL;
	[[gnu::cleanup(buf_fini)]] struct buf all = {.max = ROOTS_MAX};

	for (size_t i = 0; i < ROOTS_VARIABLES; i++)
		is_needed |= getenv(roots_variables[i]) != NULL;
	*out_digest = 0;
	java_roots_add_users(&all);
	if (!is_needed && !all.len)
		return true;
	roots_add_usual(&all);
	for (size_t i = 0; i < ROOTS_VARIABLES; i++)
		roots_add_path(getenv(roots_variables[i]), &all);
	*out_digest = hash_to_int(buf_str(&all));
	errno = EFBIG;
	return !all.is_spoiled && file_write_all(fd, buf_str(&all));
}

enum { NPMRC_MAX = 64 * 1024 };

static const char *variable(const char *lower, const char *upper)
{
	const char *value = getenv(lower);

	value = value && value[0] ? value : getenv(upper);
	return value && value[0] ? value : NULL;
}

struct str npm_find_cafile(struct str text)
{
	struct str line, value = STR("");

	while (str_split(&text, '\n', &line)) {
		line = str_before(line, '\r');
		if (str_equal(str_trim(str_before(line, '=')), STR("cafile")))
			value = str_trim(str_from_index(line, str_find(line, '=') + 1));
	}
	if (value.len >= 2 && (value.at[0] == '"' || value.at[0] == '\'') &&
	    value.at[value.len - 1] == value.at[0])
		return str_of(value.at + 1, value.len - 2);
	return value;
}

static bool read_npmrc(const char *path, const char *home, char out[PATH_MAX])
{
	char text[NPMRC_MAX];
	struct str value =
		npm_find_cafile(file_read_start(AT_FDCWD, path, O_NONBLOCK, text, sizeof(text)));
	bool is_in_home = str_starts_with(value, STR("~/"));

	return value.len &&
	       snprintf(out, PATH_MAX, "%s%.*s", is_in_home ? home : "",
			STR_ARG(str_from_index(value, is_in_home))) < PATH_MAX &&
	       access(out, R_OK) == 0;
}

/* Finds `cafile` where npm does: in the environment, the project's .npmrc, then the user's. */
void npm_export_cafile(void)
{
	const char *named = variable("npm_config_cafile", "NPM_CONFIG_CAFILE");
	const char *user = variable("npm_config_userconfig", "NPM_CONFIG_USERCONFIG");
	const char *home = getenv("HOME");
	char cafile[PATH_MAX], usual[PATH_MAX];

	home = home ? home : "";
	snprintf(usual, sizeof(usual), "%s/.npmrc", home);
	if (named)
		snprintf(cafile, sizeof(cafile), "%s", named);
	else if (!read_npmrc(".npmrc", home, cafile) &&
		 !read_npmrc(user ? user : usual, home, cafile))
		return;
	setenv("npm_config_cafile", cafile, 1);
	setenv("NPM_CONFIG_CAFILE", cafile, 1);
}
