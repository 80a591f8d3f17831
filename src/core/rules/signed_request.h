/* Whether a signature or digest may cover a request, so that editing it would invalidate it. */
#ifndef CORE_SIGNED_REQUEST_H
#define CORE_SIGNED_REQUEST_H

#include "base/arena.h"

/* `headers` are "Name: value\r\n" lines. An unknown Authorization scheme counts as a signature. */
bool signed_by_headers(struct str headers, struct arena *mem);

/* Whether a query parameter or top-level field of this name usually holds a signature. */
bool signed_by_field(struct str name);

#endif
