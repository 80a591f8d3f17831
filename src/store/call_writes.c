/* Lists a tool call's HTTP writes in its operation (see call_writes.h). */
#include "store/call_writes.h"

#include "core/rules/tool_call.h"

struct str call_writes_of(const struct store_operation *operation)
{
	return str_equal(operation->method, STR(TOOL_CALL_METHOD)) &&
			       str_starts_with(operation->resource, STR(CALL_WRITES_PREFIX))
		       ? str_from_index(operation->resource, strlen(CALL_WRITES_PREFIX))
		       : STR("");
}

size_t call_writes_read(const struct store_operation *operation,
			struct operation_id out[CALL_WRITES_MAX])
{
	struct str rest = call_writes_of(operation), text;
	size_t count = 0;

	while (rest.len && count < CALL_WRITES_MAX && str_split(&rest, ',', &text))
		count += operation_id_read(text, &out[count]);
	return count;
}

bool call_writes_belie_failure(const struct store_operation *operation)
{
	for (size_t i = 0; operation->state == STATE_FAILED && i < operation->write_count; i++) {
		if (operation->writes[i]->state == STATE_COMPLETED)
			return true;
	}
	return false;
}
