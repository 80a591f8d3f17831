/* The file methods that merge writes (see write_buffer.h). */
#include "store/sqlite/write_buffer.h"

#include "base/err.h"
#include "base/list.h"

#include <string.h>

static struct write_buffer *buffer_of(sqlite3_file *file)
{
	return list_entry(file->pMethods, struct write_buffer, methods);
}

/* Bytes that could not be written are dropped: a failed commit must not reach the file later. */
static int flush(sqlite3_file *file)
{
	struct write_buffer *buffer = buffer_of(file);
	int len = buffer->len;

	buffer->len = 0;
	return len ? buffer->real->xWrite(file, buffer->bytes, len, buffer->offset) : SQLITE_OK;
}

static int buffered_write(sqlite3_file *file, const void *bytes, int len, sqlite3_int64 offset)
{
	struct write_buffer *buffer = buffer_of(file);
	bool follows = offset == buffer->offset + buffer->len;
	int rc = follows && buffer->len + len <= WRITE_BUFFER_SIZE ? SQLITE_OK : flush(file);

	require(len <= WRITE_BUFFER_SIZE); /* a page has at most 64 KiB */
	if (rc != SQLITE_OK)
		return rc;
	if (!buffer->len)
		buffer->offset = offset;
	memcpy(buffer->bytes + buffer->len, bytes, (size_t)len);
	buffer->len += len;
	return SQLITE_OK;
}

static int flush_and_read(sqlite3_file *file, void *bytes, int len, sqlite3_int64 offset)
{
	int rc = flush(file);

	return rc == SQLITE_OK ? buffer_of(file)->real->xRead(file, bytes, len, offset) : rc;
}

static int flush_and_measure(sqlite3_file *file, sqlite3_int64 *out_size)
{
	int rc = flush(file);

	return rc == SQLITE_OK ? buffer_of(file)->real->xFileSize(file, out_size) : rc;
}

static int flush_and_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	int rc = flush(file);

	return rc == SQLITE_OK ? buffer_of(file)->real->xTruncate(file, size) : rc;
}

static int flush_and_sync(sqlite3_file *file, int flags)
{
	int rc = flush(file);

	return rc == SQLITE_OK ? buffer_of(file)->real->xSync(file, flags) : rc;
}

void write_buffer_attach(struct write_buffer *buffer, sqlite3 *db, int which)
{
	require(sqlite3_file_control(db, NULL, which, (void *)&buffer->file) == SQLITE_OK);
	buffer->real = buffer->file->pMethods;
	buffer->methods = *buffer->real;
	buffer->methods.xWrite = buffered_write;
	buffer->methods.xRead = flush_and_read;
	buffer->methods.xFileSize = flush_and_measure;
	buffer->methods.xTruncate = flush_and_truncate;
	buffer->methods.xSync = flush_and_sync;
	buffer->file->pMethods = &buffer->methods;
}

int write_buffer_detach(struct write_buffer *buffer, int rc)
{
	if (!buffer->file)
		return rc;
	/* Some builds of SQLite pad a commit to a whole sector, and sync within the padding. */
	if ((rc == SQLITE_OK || rc == SQLITE_DONE) && flush(buffer->file) != SQLITE_OK)
		rc = SQLITE_IOERR_WRITE;
	buffer->file->pMethods = buffer->real;
	buffer->file = NULL;
	buffer->len = 0;
	return rc;
}
