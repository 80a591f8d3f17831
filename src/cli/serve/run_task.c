/* Names the task of a run (see run_task.h). */
#include "cli/serve/run_task.h"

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

/* NULL if the ID is valid. */
static const char *find_fault(struct str id)
{
	if (!id.len)
		return "is empty, perhaps because a variable is not set";
	if (id.len > TASK_ID_MAX)
		return "is longer than 255 bytes";
	if (!json_is_utf8(id))
		return "is not valid UTF-8";
	if (!is_printable(id))
		return "contains a control character, such as a line break";
	if (strspn(id.at, " ") == id.len)
		return "is only white space";
	if (id.at[0] == ' ' || id.at[id.len - 1] == ' ')
		return "starts or ends with a space";
	if (str_starts_with(id, STR("--")))
		return "is missing, or starts with --";
	return NULL;
}

int run_task_name(const struct command *command, const char *id, const char *run,
		  struct attach_client *attach)
{
	struct attach_task *task = &attach->hello.task;
	const char *fault = find_fault(str_from(id));

	if (fault)
		return command_misused(command, "the --task ID %s; give one such as issue-49",
				       fault);
	snprintf(task->id, sizeof(task->id), "%s", id);
	snprintf(task->run, sizeof(task->run), "%s", run);
	attach_require(attach, ATTACH_PROTOCOL_2, "--task");
	return EXIT_DONE;
}
