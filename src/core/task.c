/* Validates the IDs of tasks and attempts. */
#include "core/task.h"

#include "base/terminal.h"
#include "json/json.h"

/* Control characters would be shown as escapes, which no filter matches. */
static bool is_printable(struct str id)
{
	struct buf shown;
	bool is_same;

	buf_init(&shown, TASK_ID_MAX);
	terminal_append(&shown, id);
	is_same = !shown.is_spoiled && str_equal(buf_str(&shown), id);
	buf_fini(&shown);
	return is_same;
}

const char *task_id_fault(struct str id)
{
	if (!id.len)
		return "is empty, perhaps because a variable is not set";
	if (id.len > TASK_ID_MAX)
		return "is longer than 255 bytes";
	if (!json_is_utf8(id))
		return "is not valid UTF-8";
	if (!is_printable(id))
		return "contains a control character, such as a line break";
	if (!str_trim(id).len)
		return "is only white space";
	if (id.at[0] == ' ' || id.at[id.len - 1] == ' ')
		return "starts or ends with a space";
	if (str_starts_with(id, STR("--")))
		return "is missing, or starts with --";
	return NULL;
}
