/* The certificates that the user already trusts, by the variables that name them. */
#ifndef PROXY_ROOTS_H
#define PROXY_ROOTS_H

#include "base/buf.h"
#include "base/str.h"

#include <stdint.h>

enum { ROOTS_MAX = 16 * 1024 * 1024, ROOTS_VARIABLES = 15 };

/* Each names a file of trusted certificates for some client. */
extern const char *const roots_variables[ROOTS_VARIABLES];

/*
 * The run sets PERL_LWP_SSL_CA_FILE, which hides HTTPS_CA_FILE. So this first copies the one into
 * the other, in this process. Call it before any thread starts.
 */
void roots_export_perl(void);

/* Appends a regular file's bytes. False: it is empty, or cannot be read. */
[[nodiscard]] bool roots_read_file(int directory, const char *path, struct buf *out);

/* Appends the certificates of a file or a directory. `path` may be NULL. */
void roots_add_path(const char *path, struct buf *out);

/* Appends the roots of a client whose own variable is not set. */
void roots_add_usual(struct buf *out);

/* Appends the same without the system's roots. */
void roots_add_users(struct buf *out);

/* Would roots_add_usual() append nothing? */
bool roots_are_missing(void);

/*
 * Writes the system's roots and those of every variable to `fd`, and sets *out_digest. If no
 * variable is set, it writes nothing and the digest is 0. False: see errno.
 */
[[nodiscard]] bool roots_write_all(int fd, int64_t *out_digest);

/*
 * The run sets npm_config_cafile, which hides a `cafile` in .npmrc. So this first copies npm's
 * setting into both spellings of the variable, in this process. Call it before any thread starts.
 */
void npm_export_cafile(void);

/* The value of the last `cafile = VALUE` line, as a part of `text`; or empty. */
struct str npm_find_cafile(struct str text);

#endif
