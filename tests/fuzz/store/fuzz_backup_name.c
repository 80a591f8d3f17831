/* Fuzzes the names in a backup: an accepted one stays inside the data directory. */
#include "base/err.h"
#include "store/backup/archive.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	if (!archive_name_is_safe(str_of((const char *)bytes, size)))
		return 0;
	require(size && size <= ARCHIVE_NAME_MAX && bytes[0] != '/' && bytes[0] != '.');
	require(!memmem(bytes, size, "/..", 3) && !memchr(bytes, 0, size));
	return 0;
}
