/* Fuzzes the shapes of two lines: a widened route matches both, and field names need no quoting. */
#include "base/err.h"
#include "drill/command/shape.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str second = str_of((const char *)bytes, size), first, fields, wider;
	struct arena mem;

	if (!str_split(&second, '\n', &first) || !second.at)
		return 0;
	arena_init(&mem, TRACE_PARSE_MEMORY);
	fields = shape_fields(
		&(struct traced_request){
			.payload = {.query = first, .body = second, .is_form = true}},
		&mem);
	require(!fields.len || !strpbrk(fields.at, "\n\"#@"));
	first = shape_of_path(first, &mem);
	second = shape_of_path(second, &mem);
	wider = shape_widen(first, second, &mem);
	require(!wider.len ||
		(shape_matches(wider, first, false) && shape_matches(wider, second, false)));
	shape_declared(first, NULL, 0, NULL, &mem);
	arena_fini(&mem);
	return 0;
}
