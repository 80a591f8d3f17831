/* Removes markers from a response body that may be compressed, piece by piece. */
#ifndef GATE_FILTERED_BODY_H
#define GATE_FILTERED_BODY_H

#include "core/probe/hidden_marker.h"

struct filtered_body;

/*
 * All its memory is in `mem`; NULL if that is full. `coding` is empty, or one that
 * inflater_reads(). `length` is the body's, or SIZE_MAX. `markers` is borrowed.
 */
struct filtered_body *filtered_body_new(const struct hidden_markers *markers, struct str coding,
					size_t length, struct arena *mem);

/* Both append to `out`, in the same coding. False: the body cannot be decoded, or memory ran out.
 */
[[nodiscard]] bool filtered_body_feed(struct filtered_body *body, struct str piece,
				      struct buf *out);
[[nodiscard]] bool filtered_body_end(struct filtered_body *body, struct buf *out);

bool filtered_body_has_changed(const struct filtered_body *body);

#endif
