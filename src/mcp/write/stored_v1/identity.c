/* Describes the server and the caller of a tool call, as version 1's business keys have them. */
#include "mcp/write/stored_v1/identity.h"

#include "mcp/session/intercepted.h"

static struct str digest_text(struct mcp_call *call, int64_t digest)
{
	struct str text = arena_printf(&call->editor.mem, "mcp#%llx", (unsigned long long)digest);

	call->editor.has_failed |= !text.at;
	return text;
}

/*
 * A wrapped server is its --name, or else its command without secrets. Its directory and variables
 * change for many reasons, so they free no key. But another destination never gets the result.
 */
static void identify_wrapped(struct mcp_call *call, struct request_input *input)
{
	const struct attach_hello *hello = &call->session->hello;

	if (hello->is_nameless)
		input->named.server = digest_text(call, hello->command);
	else
		input->named.former_server = digest_text(call, hello->command);
	input->named.credential = hello->scope;
	input->named.user = hello->destination;
}

void mcp_identify_as_version_1(struct mcp_call *call)
{
	struct request_input *input = &call->request->input;
	const struct mcp_session *session = call->session;

	if (call->own)
		return;
	if (call->envelope) {
		input->named.server = digest_text(call, session->url);
		if (call->envelope->first_url != session->url)
			input->named.former_server = digest_text(call, call->envelope->first_url);
		input->named.credential = call->envelope->named.credential;
		input->named.user = call->envelope->named.user;
	} else if (session->run || !session->is_pooled) {
		identify_wrapped(call, input);
	}
}
