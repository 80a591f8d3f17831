/*
 * Deletes the entries of expired epochs. Their hashes stay, so the tree and its proofs do not
 * change.
 *
 * A bundle goes when all of its entries have expired. Several epochs can share one; until the last
 * of them is pruned, NNN.expired records which entries have. Every step can be repeated after a
 * crash.
 */
#include "audit/publish/prune.h"

#include "audit/files/disk.h"
#include "audit/publish/publisher.h"
#include "audit/publish/publisher_internal.h"
#include "base/err.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { PATH_SIZE = TILE_PATH_MAX + 16, EXPIRED = 'x', LIVE = '.' };

static const char kept_suffix[] = ".kept", expired_suffix[] = ".expired";

static char *path_of(uint64_t index, const char *suffix, char out[PATH_SIZE])
{
	char bundle[TILE_PATH_MAX];

	tile_path(&(struct tile){.is_entries = true, .index = index, .width = TILE_WIDTH}, bundle);
	snprintf(out, PATH_SIZE, "%s%s", bundle, suffix);
	return out;
}

/* A missing or oversized file reads as empty. */
static int read_file(const struct log_reader *log, uint64_t index, const char *suffix,
		     struct buf *out)
{
	char path[PATH_SIZE];
	int r = log_read(log, path_of(index, suffix, path), out);

	if (r > 0)
		buf_clear(out);
	return r < 0 ? r : 0;
}

int prune_read_kept(const struct log_reader *log, uint64_t index, struct buf *out)
{
	return read_file(log, index, kept_suffix, out);
}

static int write_durably(struct publisher *publisher, uint64_t index, const char *suffix,
			 struct str bytes)
{
	char path[PATH_SIZE];

	return publisher_put_file(publisher->folder.fd, path_of(index, suffix, path), bytes);
}

/* Marks the bundle's entries in [from, to). Returns 1 if all of them have expired now, 0, or < 0.
 */
static int mark_expired(struct publisher *publisher, uint64_t index, uint64_t from, uint64_t to)
{
	const struct buf *earlier = &publisher->file;
	char marks[TILE_WIDTH];
	int r = read_file(&publisher->folder.reader, index, expired_suffix, &publisher->file);

	if (r != 0)
		return r;
	for (size_t i = 0; i < TILE_WIDTH; i++) {
		uint64_t seq = index * TILE_WIDTH + i;
		bool was_marked = earlier->len == TILE_WIDTH && earlier->at[i] == EXPIRED;

		marks[i] = was_marked || (from <= seq && seq < to) ? EXPIRED : LIVE;
	}
	if (!memchr(marks, LIVE, sizeof(marks)))
		return 1;
	return write_durably(publisher, index, expired_suffix, str_of(marks, sizeof(marks)));
}

/* Returns the number of entries kept; -1 if the bundle is damaged, and so is left as evidence. */
static int keep_plain(struct str bundle, struct buf *out)
{
	struct entry entry;
	struct str bytes;
	const char *why;
	int count = 0;

	while (bundle_next(&bundle, &bytes)) {
		if (entry_read(bytes, &entry, &why) != 0 ||
		    bundle_append(entry.is_encrypted ? STR("") : bytes, out) != 0)
			return -1;
		count += !entry.is_encrypted;
	}
	return bundle.len ? -1 : count;
}

static int remove_bundle(struct publisher *publisher, uint64_t index)
{
	char path[PATH_SIZE];
	[[gnu::cleanup(buf_fini)]] struct buf kept = {.max = TILE_BUNDLE_MAX};
	int count, r = read_file(&publisher->folder.reader, index, "", &publisher->file);

	if (r != 0 || !publisher->file.len)
		return r;
	count = keep_plain(buf_str(&publisher->file), &kept);
	if (count > 0)
		r = write_durably(publisher, index, kept_suffix, buf_str(&kept));
	if (r == 0 && count >= 0) {
		(void)unlinkat(publisher->folder.fd, path_of(index, "", path), 0);
		(void)unlinkat(publisher->folder.fd, path_of(index, expired_suffix, path), 0);
	}
	return r;
}

static bool is_removed(const struct publisher *publisher, uint64_t index)
{
	char path[PATH_SIZE];

	return (index + 1) * TILE_WIDTH <= publisher->published &&
	       faccessat(publisher->folder.fd, path_of(index, "", path), F_OK, 0) != 0 &&
	       errno == ENOENT;
}

/* Continues after a failure: on a full disk, most bundles can still be deleted. */
int publisher_prune(struct publisher *publisher, uint64_t from, uint64_t to)
{
	int result = 0;

	if (to > publisher->published)
		to = publisher->published;
	for (uint64_t index = from / TILE_WIDTH; from < to && index * TILE_WIDTH < to; index++) {
		int r = is_removed(publisher, index) ? 0 : mark_expired(publisher, index, from, to);

		if (r > 0)
			r = remove_bundle(publisher, index);
		if (r < 0)
			result = r;
	}
	return result;
}
