/* Logs the first lines of a server's stderr, and of its output that is not JSON-RPC. */
#include "mcp/session/session.h"

enum {
	JUNK_LINES_MAX = 100,
	JUNK_BYTES_MAX = 200,
};

static void log_output(struct mcp_session *session, const char *event, struct str text)
{
	struct editor editor;
	struct log_line line;

	session->recent_lines++;
	loop_soon(session->loop, &session->review);
	if (session->junk_lines == JUNK_LINES_MAX)
		return;
	session->junk_lines++;
	editor_init(&editor);
	text = mcp_mask_child(&editor, session, text, MASK_ANYWHERE);
	log_begin(&line, session->loop->log, LOG_WARNING, event);
	log_text(&line, "server", session->hello.name);
	log_str(&line, "line", str_cut(text, JUNK_BYTES_MAX));
	log_end(&line);
	editor_fini(&editor);
}

void mcp_server_log_junk(struct mcp_session *session, struct str text)
{
	log_output(session, "mcp-output-dropped", text);
}

void mcp_server_log_stderr(void *owner, struct str line, bool is_cut)
{
	log_output(owner, "mcp-server-stderr", line);
}
