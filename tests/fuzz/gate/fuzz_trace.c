/* Fuzzes the traceparent parser: a trace id is 32 hexadecimal digits, or absent. */
#include "base/err.h"
#include "gate/http/trace.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str id = trace_id_read(str_of((const char *)bytes, size));
	uint8_t raw[16];

	require(!id.len || hex_read(id, raw, sizeof(raw)));
	return 0;
}
