/* Whether an item of a list could be the result of a request. Pure. */
#ifndef CORE_RESEMBLANCE_H
#define CORE_RESEMBLANCE_H

#include "core/rules/inquiry.h"

/* How the item compares with the request in the fields of scan.same. */
enum same_fields {
	SAME_NOT_SENT, /* the request has none of them */
	SAME_EQUAL,
	SAME_DIFFERENT,
};

/* `request` may be NULL. */
enum same_fields resemblance_of_fields(const struct rule_scan *rule,
				       const struct json_value *request,
				       const struct json_value *item);

enum resemblance {
	RESEMBLANCE_NONE,
	RESEMBLANCE_UNKNOWN, /* the item neither shows nor contradicts anything of the request */
	RESEMBLANCE_CLOSE,
};

/* input->marker is not NULL. */
enum resemblance resemblance_of(const struct rule_scan *rule, const struct inquiry_input *input,
				const struct json_value *item, struct arena *mem);

/* Whether the upstream may have shortened `sent` to `shown`, perhaps with an ellipsis. */
bool resemblance_is_cut(struct str shown, struct str sent);

enum { RESEMBLANCE_CUT_MIN = 64 }; /* bytes: a shorter common start is a coincidence */

#endif
