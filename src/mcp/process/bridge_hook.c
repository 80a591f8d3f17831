/* The environment of the mcp-remote that a converted entry starts. */
#include "mcp/process/wrapper.h"

#include "core/text.h"

#include <limits.h>
#include <stdlib.h>
#include <uv.h>

enum { OPTIONS_MAX = 128 * 1024 };

static const char *const hook[] = {
#include "mcp/process/bridge_hook_text.h"
};

/* mcp-remote names its token files by URL, so two entries for one URL would share an account. */
void mcp_bridge_write_directory(struct str base, struct str name, struct buf *out)
{
	char home[PATH_MAX] = "";

	if (base.len)
		buf_append_str(out, base);
	else if (uv_os_homedir(home, &(size_t){sizeof(home)}) == 0)
		buf_printf(out, "%s/.mcp-auth", home);
	else
		buf_printf(out, ".mcp-auth");
	buf_printf(out, "/counterfoil-%.*s%c", STR_ARG(name), '\0');
}

/* Node.js loads hooks/node/mcp_remote.mjs from its options, so no file is needed. */
static void add_hook(void)
{
	const char *own = getenv("NODE_OPTIONS");
	struct buf options;

	buf_init(&options, OPTIONS_MAX);
	buf_printf(&options, "%s%s--import=data:text/javascript;base64,", own ? own : "",
		   own ? " " : "");
	text_append_base64(&options, str_from(hook[0]));
	if (buf_append_byte(&options, '\0') == 0)
		setenv("NODE_OPTIONS", options.at, 1);
	buf_fini(&options);
}

bool mcp_bridge_prepare(const char *name)
{
	const char *base = getenv(BRIDGE_DIRECTORY_VARIABLE);
	struct buf directory;
	bool is_set;

	add_hook();
	buf_init(&directory, OPTIONS_MAX);
	mcp_bridge_write_directory(str_from(base ? base : ""), str_from(name), &directory);
	is_set = !directory.is_spoiled && setenv(BRIDGE_DIRECTORY_VARIABLE, directory.at, 1) == 0;
	buf_fini(&directory);
	return is_set;
}
