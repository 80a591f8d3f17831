/*
 * Merges SQLite's adjacent writes to one file during one commit or checkpoint.
 *
 * SQLite makes two system calls for each page that it appends to the write-ahead log, and one for
 * each page of a checkpoint. The buffer is written before the file is read, measured, truncated or
 * synced, so the same bytes reach the file in the same order. A write error therefore comes from a
 * later call, at the latest from the sync, and fails the same commit or checkpoint.
 *
 * This relies on exclusive locking, so that no other connection reads the file meanwhile, and on
 * `synchronous = FULL`, so that every commit ends with a sync.
 */
#ifndef STORE_SQLITE_WRITE_BUFFER_H
#define STORE_SQLITE_WRITE_BUFFER_H

#include <sqlite3.h>

enum { WRITE_BUFFER_SIZE = 124 * 1024 }; /* SQLite's Unix VFS accepts less than 128 KiB at once */

struct write_buffer {
	sqlite3_file *file; /* NULL: not attached */
	const sqlite3_io_methods *real;
	sqlite3_io_methods methods; /* replace `real` in the file while it is attached */
	sqlite3_int64 offset;	    /* of `bytes` in the file */
	int len;
	char bytes[WRITE_BUFFER_SIZE];
};

/*
 * Starts buffering the file that `which` selects: SQLITE_FCNTL_FILE_POINTER or
 * SQLITE_FCNTL_JOURNAL_POINTER. It must be open, and stay open until write_buffer_detach().
 */
void write_buffer_attach(struct write_buffer *buffer, sqlite3 *db, int which);

/*
 * Stops buffering, if attached. `rc` is the result of the commit or checkpoint. Returns it, or
 * SQLITE_IOERR_WRITE if it was a success and what followed its sync cannot be written.
 */
[[nodiscard]] int write_buffer_detach(struct write_buffer *buffer, int rc);

#endif
