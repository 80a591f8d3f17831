/* A pattern, a newline and a path. A request that it would exempt as a read, it also guards. */
#include "base/err.h"
#include "core/request_pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { MEM_MAX = 1 << 20, INPUT_MAX = 256 };

static bool matches_as(enum pattern_kind kind, struct str glob, struct str path)
{
	struct request_patterns patterns = {0};
	struct arena mem;
	bool matches;

	if (request_patterns_add(&patterns, kind, glob))
		return false;
	arena_init(&mem, MEM_MAX);
	matches = request_patterns_match(&patterns, &(struct pattern_subject){STR("POST"), path,
									      .mem = &mem}) == kind;
	arena_fini(&mem);
	return matches;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str path = str_of((const char *)bytes, size), glob;

	if (size > INPUT_MAX || !str_split(&path, '\n', &glob) || !path.len)
		return 0;
	require(matches_as(PATTERN_GUARD, glob, path) >= matches_as(PATTERN_READ, glob, path));
	return 0;
}
