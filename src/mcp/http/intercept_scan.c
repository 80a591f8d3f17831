/*
 * Searches a body that cannot be parsed for a tools/call, in constant memory. An upload is cut off
 * before the piece that completes that name, so the upstream never receives it.
 */
#include "core/name_words.h"
#include "http/inflater.h"
#include "mcp/protocol/recognise.h"
#include "mcp/session/intercepted.h"

/* Together they limit the work that one compressed piece can cause. */
enum { BLOCK_SIZE = 16 * 1024, BLOCKS_MAX = 16 * 1024 };

struct body_scan {
	struct body_check check;
	struct inflater *inflater; /* or NULL */
	struct mcp_call_search search;
};

static bool accepts(struct body_check *check, struct str piece)
{
	struct body_scan *scan = list_entry(check, struct body_scan, check);
	enum inflater_result result = INFLATER_HAS_MORE;
	char block[BLOCK_SIZE];

	if (!scan->inflater)
		return !mcp_search_call(&scan->search, piece);
	for (int i = 0; i < BLOCKS_MAX && result == INFLATER_HAS_MORE; i++) {
		size_t len = sizeof(block);

		if (scan->search.is_other_format)
			return true;
		result = inflater_run(scan->inflater, &piece, block, &len);
		if (mcp_search_call(&scan->search, str_of(block, len)))
			return false;
	}
	return result == INFLATER_NEEDS_INPUT || result == INFLATER_ENDED;
}

static void release(struct body_check *check)
{
	inflater_free(list_entry(check, struct body_scan, check)->inflater);
}

/* Some clients name a charset or format as the coding. No server can decode those. */
static bool is_uncompressed(struct str coding)
{
	return !coding.len || name_is_among(coding, "identity none binary utf-8 utf8 amz-1.0");
}

bool mcp_scan_body(struct exchange *exchange, struct str coding, const char *refusal)
{
	struct body_scan *scan;

	if (exchange->body_check) /* the request is being routed again */
		return true;
	scan = arena_alloc(&exchange->mem, sizeof(*scan));
	if (!scan)
		return false;
	*scan = (struct body_scan){
		.check = {accepts, release, {.status = 400, .detail = refusal}},
		.inflater = inflater_reads(coding) ? inflater_new() : NULL,
	};
	exchange->body_check = &scan->check;
	return (scan->inflater || is_uncompressed(coding)) &&
	       accepts(&scan->check, exchange->body_text);
}
