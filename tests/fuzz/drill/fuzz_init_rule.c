/*
 * Fuzzes --protect, --may-differ and --downstream-key, and the rules of `mcp init`. No value adds a
 * line of its own.
 */
#include "base/err.h"
#include "cli/mcp_init/rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str rest = str_of((const char *)bytes, size), line;
	struct init_rule rule = {0};
	enum init_part part = INIT_PROTECT;
	struct tool_rule tool;
	struct arena mem;
	struct buf out;
	size_t lines = 0;

	arena_init(&mem, TRACE_PARSE_MEMORY);
	buf_init(&out, SETTINGS_FILE_MAX);
	while (part < INIT_SEARCH && str_split(&rest, '\n', &line) &&
	       !init_rule_read(&rule, part, line, &mem))
		part++;
	if (part != INIT_PROTECT)
		init_rule_write(&rule, STR(""), &mem, &out);
	for (size_t i = 0; i < out.len; i++)
		lines += out.at[i] == '\n' || out.at[i] == '\r';
	require(lines == part + (rule.key_pointer.len > 0));
	buf_clear(&out);
	if (!tool_rule_read(str_of((const char *)bytes, size), false, &mem, &tool)) {
		init_rule_write(&tool.key, STR(""), &mem, &out);
		require(str_find(buf_str(&out), '\n') == out.len - 1);
	}
	buf_fini(&out);
	arena_fini(&mem);
	return 0;
}
