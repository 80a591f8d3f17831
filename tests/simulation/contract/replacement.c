/* An operator replaces a response with one that names the same effect, and has a mark. */
#include "contract.h"

static const char stale[] = "57. Only a supplied response is replaced, and at once";

void replacement_confirm(struct submission *effect)
{
	if (!effect->is_resolved_by_hand)
		violate(stale,
			text_of("the upstream's response to #%d is replaced", effect->number));
}

void replacement_check_response(const struct submission *request)
{
	const struct submission *effect = request->result;

	if (!effect || !request->is_success || request->is_query ||
	    !is_before(effect->replaced.confirmed, request) ||
	    !str_equal(effect->replaced_operation, request->operation))
		return;
	if (names(request, REPLACEMENT_MARK))
		count("replacement: a retry gets it");
	else
		violate(stale, text_of("#%d gets the old response of #%d", request->number,
				       effect->number));
}
