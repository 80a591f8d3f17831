/* Which headers count in a caller's stored digests. A write is compared in its own format. */
#ifndef GATE_CALLER_DIGEST_FORMAT_H
#define GATE_CALLER_DIGEST_FORMAT_H

enum digest_format { DIGESTS_VERSION_1, DIGESTS_VERSION_2 };

#endif
