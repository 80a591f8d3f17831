/* Which headers count in a caller's stored digests. A write is compared in its own format. */
#ifndef GATE_CALLER_DIGEST_FORMAT_H
#define GATE_CALLER_DIGEST_FORMAT_H

#include "config/settings.h"

enum digest_format { DIGESTS_VERSION_1, DIGESTS_VERSION_2 };

/* Of new writes. */
static inline enum digest_format digest_format_of(const struct settings *settings)
{
	return settings_is_version_2(settings) ? DIGESTS_VERSION_2 : DIGESTS_VERSION_1;
}

#endif
