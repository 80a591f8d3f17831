/*
 * The fingerprint: what makes two requests the same intention.
 *
 * SHA-256 over "counterfoil/fp/1", NUL, then each part as a 32-bit big-endian length and its
 * bytes: account, method (or action), normalised path, query, media type, the selected
 * headers (by name), canonical body. What two honest retries may differ in (member order,
 * white space, spelling of a number, multipart boundary, transfer and content coding) is
 * taken out; everything else counts.
 *
 * The parts in detail:
 *   query       empty when there is none, else a question mark and the query as it came
 *   media type  lower case; parameters without charset and boundary, ordered by name, each
 *               as ;name="value"; empty when there is none
 *   headers     for each pair, ordered by name (lines of one name in the order they came),
 *               name in lower case and trimmed value, each with its own length before it
 *   body        empty for an empty one; JSON: its canonical text; form: form.h;
 *               multipart: multipart.h; all others: SHA-256 of the bytes
 *
 * A body that no rule reads may be opaque: its coding, media type or syntax has no canonical form.
 * Its media type part starts with NUL, so it never matches a body that has one.
 */
#ifndef CORE_FINGERPRINT_H
#define CORE_FINGERPRINT_H

#include "base/arena.h"
#include "base/hash.h"
#include "base/str.h"
#include "core/command/command.h"
#include "core/path.h"

#include <stddef.h>

enum { FINGERPRINT_HEADERS_MAX = 64 }; /* selected header lines of one request */

/* What was sent. Every string is as it came, undecoded; absent headers are empty. */
struct fingerprint_request {
	struct str account;
	struct str method; /* or the action's name */
	struct str path;   /* without the query */
	struct str query;
	bool has_query;
	struct str content_type;
	struct str content_encoding;
	struct str body;
	const struct str *headers;   /* selected ones: name, value, name, value, … */
	size_t header_count;	     /* pairs */
	size_t max_body;	     /* bytes, once decoded */
	const struct action *action; /* whose command the body is; NULL: none is declared */
	struct hash *out_unscoped;   /* receives a second fingerprint; or NULL */
	struct str unscoped_account; /* the account of that one */
	bool *out_is_opaque;	     /* NULL: an opaque body is refused, even without an action */
	bool relabels;		     /* as multipart_links.h says, except for `out_unscoped` */
};

/* What understanding the body brought to light. */
struct fingerprint_command {
	const struct json_value
		*body; /* of JSON or a form: as sent, in the request's memory; or NULL */
	const struct json_value
		*command;	      /* its canonical tree, where fields are declared; or NULL */
	struct str path;	      /* normalised */
	struct command_faults faults; /* with FINGERPRINT_COMMAND */
};

/*
 * 0 and *out_fingerprint; one of the outcomes above and *out_error; FAIL_MEMORY, also when a
 * body needs more than the ceiling of `mem`, which is for what it needs on the way.
 */
int fingerprint_of(const struct fingerprint_request *request, struct arena *mem,
		   struct hash *out_fingerprint, struct fingerprint_command *out_command,
		   struct fingerprint_error *out_error);

/* Only the digest, computed in at most `memory_max` bytes of its own. Returns the same. */
int fingerprint_digest(const struct fingerprint_request *request, size_t memory_max,
		       struct hash *out_fingerprint);

#endif
