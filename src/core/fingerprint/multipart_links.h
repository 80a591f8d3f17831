/*
 * Some clients give a multipart body's files new labels for each request, and refer to them from
 * other parts: `video=attach://k3x` beside a file named `k3x`. Such a label only links the parts.
 */
#ifndef CORE_MULTIPART_LINKS_H
#define CORE_MULTIPART_LINKS_H

#include "core/fingerprint/multipart.h"

enum { MULTIPART_UNCHANGED = 1, MULTIPART_LABELS_MAX = 256 };

/*
 * Appends a Content-Type and a body, for comparison only, in which each linked label is its
 * position, as in `linked-part-1`, and each file name is valid. This is part of stored digests.
 * 0; MULTIPART_UNCHANGED, also for a malformed body or another media type; FAIL_MEMORY.
 */
[[nodiscard]] int multipart_relabel(struct str content_type, struct str body, struct buf *out_type,
				    struct buf *out_body);

#endif
