/*
 * What operators see of a request or a stored response: bounded JSON with credential-like values
 * masked. A preview is for reading only; nothing is ever sent from it. Pure.
 *
 * Both have the members `headers` ([{name, value}]), `body` (text or null), `body_length`,
 * `body_omitted` (why `body` is null, or null) and `truncated`.
 */
#ifndef GATE_PREVIEW_H
#define GATE_PREVIEW_H

#include "config/settings.h"
#include "store/record.h"

enum {
	PREVIEW_REQUEST_BODY = 8 * 1024, /* bytes of text, roughly */
	PREVIEW_RESPONSE_BODY = 64 * 1024,
	PREVIEW_HEADERS = 32,
	PREVIEW_MAX = 1024 * 1024, /* of the JSON, in which a control character takes 6 bytes */
};

/*
 * Appends the preview of `request`, with `source` ("request" or "retry"), `method` and `target`.
 * `action` may be NULL. Failures show in out->is_spoiled.
 */
void preview_request(const struct settings *settings, const struct action *action,
		     const struct store_request *request, const char *source, struct buf *out);

/* That of a stored request, in `mem`. Empty if there is none, or if previews are off. */
struct str preview_stored(const struct settings *settings, const struct action *action,
			  const struct store_operation *write, const struct store_request *request,
			  struct arena *mem);

/* As preview_request(), for a response, with `status`. */
void preview_response(const struct settings *settings, const struct action *action,
		      const struct store_answer *response, struct buf *out);

#endif
