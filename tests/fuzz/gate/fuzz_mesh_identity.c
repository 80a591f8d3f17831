/* An identity fits its memory, and a further hop that names no caller keeps the header whole. */
#include "base/err.h"
#include "gate/caller/header_check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str header = str_of((const char *)bytes, size), identity, longer;
	struct arena mem;

	arena_init(&mem, SIZE_MAX / 2);
	identity = mesh_identity(header, &mem);
	require(identity.len <= size + 1 && !identity.len == !size);
	longer = arena_printf(&mem, "%.*s,Hash=1", STR_ARG(header));
	require(str_equal(mesh_identity(longer, &mem), longer));
	arena_fini(&mem);
	return 0;
}
