/*
 * A table behind one lock (see secrets.h). It is read once for each sending that needs it, and
 * holds a handful of names: a list is enough.
 */
#include "gate/credential/secrets.h"

#include "base/err.h"
#include "core/secret.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>

struct secret {
	char name[SECRET_NAME_MAX];
	size_t name_len;
	char *value; /* sodium_malloc()ed */
	size_t len;
	char *previous; /* likewise; or NULL */
	size_t previous_len;
	unsigned holders; /* of a file's secret; 0: it is a stored one */
	uint64_t version; /* 0: a file has had no value yet */
	int64_t updated_ms;
};

struct secrets {
	pthread_mutex_t lock;
	struct secret *rows;
	size_t count, room;
	uint64_t last_version;
};

int secrets_new(struct secrets **out)
{
	struct secrets *secrets = calloc(1, sizeof(*secrets));

	if (!secrets)
		return fail(FAIL_MEMORY);
	pthread_mutex_init(&secrets->lock, NULL);
	*out = secrets;
	return 0;
}

void secrets_free(struct secrets *secrets)
{
	if (!secrets)
		return;
	for (size_t i = 0; i < secrets->count; i++) {
		sodium_free(secrets->rows[i].value);
		sodium_free(secrets->rows[i].previous);
	}
	free(secrets->rows);
	pthread_mutex_destroy(&secrets->lock);
	free(secrets);
}

/* All below is called with the lock held. */

static struct secret *find(const struct secrets *secrets, struct str name)
{
	for (size_t i = 0; i < secrets->count; i++) {
		struct secret *row = &secrets->rows[i];

		if (str_equal(str_of(row->name, row->name_len), name))
			return row;
	}
	return NULL;
}

static int find_or_add(struct secrets *secrets, struct str name, struct secret **out_row)
{
	*out_row = find(secrets, name);
	if (*out_row)
		return 0;
	if (secrets->count == secrets->room) {
		size_t room = secrets->room ? 2 * secrets->room : 8;
		struct secret *rows;

		if (secrets->count >= SECRETS_MAX)
			return SECRETS_FULL;
		rows = realloc(secrets->rows, room * sizeof(*rows));
		if (!rows)
			return fail(FAIL_MEMORY);
		secrets->rows = rows;
		secrets->room = room;
	}
	*out_row = &secrets->rows[secrets->count++];
	**out_row = (struct secret){.name_len = name.len};
	memcpy((*out_row)->name, name.at, name.len);
	return 0;
}

static int put(struct secrets *secrets, struct str name, char *value, size_t len,
	       int64_t updated_ms)
{
	struct secret *row;
	int r = find_or_add(secrets, name, &row);

	if (r != 0)
		return r;
	if (str_equal(str_of(row->value, row->len), str_of(value, len))) {
		sodium_free(row->value);
	} else {
		sodium_free(row->previous);
		row->previous = row->value;
		row->previous_len = row->len;
	}
	row->value = value;
	row->len = len;
	row->version = ++secrets->last_version;
	row->updated_ms = updated_ms;
	return 0;
}

/* For every thread. */

int secrets_put(struct secrets *secrets, struct str name, struct str value, int64_t updated_ms)
{
	char *copy;
	int r;

	require(name.len <= SECRET_NAME_MAX);
	copy = sodium_malloc(value.len ? value.len : 1);
	if (!copy)
		return fail(FAIL_MEMORY);
	if (value.len)
		memcpy(copy, value.at, value.len);
	pthread_mutex_lock(&secrets->lock);
	r = put(secrets, name, copy, value.len, updated_ms);
	pthread_mutex_unlock(&secrets->lock);
	if (r != 0)
		sodium_free(copy);
	return r;
}

int secrets_hold(struct secrets *secrets, struct str name)
{
	struct secret *row;
	int r;

	require(name.len <= SECRET_NAME_MAX);
	pthread_mutex_lock(&secrets->lock);
	r = find_or_add(secrets, name, &row);
	if (r == 0)
		row->holders++;
	pthread_mutex_unlock(&secrets->lock);
	return r;
}

void secrets_drop(struct secrets *secrets, struct str name)
{
	struct secret *row;

	pthread_mutex_lock(&secrets->lock);
	row = find(secrets, name);
	if (row && (!row->holders || --row->holders == 0)) {
		sodium_free(row->value);
		sodium_free(row->previous);
		*row = secrets->rows[--secrets->count];
	}
	pthread_mutex_unlock(&secrets->lock);
}

int secrets_read(struct secrets *secrets, struct str name, struct buf *out, uint64_t *out_version)
{
	const struct secret *row;
	int r = SECRETS_ABSENT;

	pthread_mutex_lock(&secrets->lock);
	row = find(secrets, name);
	if (row && row->version) {
		buf_append(out, row->value, row->len);
		*out_version = row->version;
		r = 0;
	}
	pthread_mutex_unlock(&secrets->lock);
	return r;
}

void secrets_read_previous(struct secrets *secrets, struct str name, struct buf *out)
{
	const struct secret *row;

	pthread_mutex_lock(&secrets->lock);
	row = find(secrets, name);
	if (row && row->previous)
		buf_append(out, row->previous, row->previous_len);
	pthread_mutex_unlock(&secrets->lock);
}

uint64_t secrets_version(struct secrets *secrets, struct str name)
{
	const struct secret *row;
	uint64_t version;

	pthread_mutex_lock(&secrets->lock);
	row = find(secrets, name);
	version = row ? row->version : 0;
	pthread_mutex_unlock(&secrets->lock);
	return version;
}

static int by_name(const void *a, const void *b)
{
	return str_compare(((const struct secret_note *)a)->name,
			   ((const struct secret_note *)b)->name);
}

/* With the lock held. */
static int write_notes(const struct secrets *secrets, struct arena *mem, struct secret_note *notes,
		       size_t *count)
{
	for (size_t i = 0; i < secrets->count; i++) {
		const struct secret *row = &secrets->rows[i];

		if (row->holders)
			continue;
		notes[*count].name = arena_str(mem, str_of(row->name, row->name_len));
		notes[*count].updated_ms = row->updated_ms;
		if (!notes[(*count)++].name.at)
			return FAIL_MEMORY;
	}
	return 0;
}

int secrets_list(struct secrets *secrets, struct arena *mem, struct secret_note **out_notes,
		 size_t *out_count)
{
	struct secret_note *notes;
	size_t count = 0;
	int r = FAIL_MEMORY;

	pthread_mutex_lock(&secrets->lock);
	notes = arena_alloc(mem, (secrets->count + 1) * sizeof(*notes));
	if (notes)
		r = write_notes(secrets, mem, notes, &count);
	pthread_mutex_unlock(&secrets->lock);
	if (r != 0)
		return r;
	qsort(notes, count, sizeof(*notes), by_name);
	*out_notes = notes;
	*out_count = count;
	return 0;
}
