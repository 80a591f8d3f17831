/*
 * Fuzzing stored key definitions and their index.
 *
 * A definition that is read and written again has the same key, and an index the same bytes.
 */
#include "base/err.h"
#include "core/rules/declared/definition.h"
#include "store/definitions.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size);
	struct key_definition first, second;
	struct definition_index index;
	struct arena mem;

	arena_init(&mem, INT32_MAX);
	if (size && definition_index_read(text, &mem, &index) == 0)
		require(str_equal(definition_index_text(&index, &mem), text));
	if (key_definition_read(text, &mem, &first) == 0 &&
	    (text = key_definition_write(&first, &mem)).at) {
		require(key_definition_read(text, &mem, &second) == 0);
		require(second.id == first.id);
		require(key_definition_contains(&first, &second));
		require(!key_definition_removed_part(&first, &second).len);
	}
	arena_fini(&mem);
	return 0;
}
