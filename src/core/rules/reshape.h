/* Give a search result the shape of the upstream's normal response. */
#ifndef CORE_RESHAPE_H
#define CORE_RESHAPE_H

#include "core/command/rule.h"

/* `hit` after found.rename, sharing its values; NULL without memory. */
const struct json_value *reshape_rename(const struct rule_inquiry *inquiry,
					const struct json_value *hit, struct arena *mem);

/* The same after found.rename and then found.wrap. */
const struct json_value *reshape_hit(const struct rule_inquiry *inquiry,
				     const struct json_value *hit, struct arena *mem);

#endif
