/* Fuzzing Java's trust stores and options. A store that the run writes keeps its certificates. */
#include "base/err.h"
#include "proxy/process/java.h"
#include "proxy/process/java_roots.h"
#include "proxy/process/roots.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);
	struct buf pem, store, again;
	char text[PATH_MAX];

	buf_init(&pem, ROOTS_MAX);
	buf_init(&store, ROOTS_MAX);
	buf_init(&again, ROOTS_MAX);
	java_roots_read(input, JAVA_PASSWORD, &pem);
	java_roots_write(buf_str(&pem), &store);
	java_roots_read(buf_str(&store), "", &again);
	require(!pem.len || again.len);
	snprintf(text, sizeof(text), "%.*s", STR_ARG(input));
	setenv(JAVA_VARIABLE, text, 1);
	require(java_property("a", text) || !text[0]);
	buf_fini(&pem);
	buf_fini(&store);
	buf_fini(&again);
	return 0;
}
