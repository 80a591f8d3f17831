/* Recognises servers that run elsewhere, and the URLs that mcp-remote may get (see rewrite.h). */
#include "base/url.h"
#include "config/profiles.h"
#include "core/name_words.h"
#include "mcp/install/document.h"
#include "mcp/install/rewrite.h"
#include "mcp/process/remote_header.h"

bool rewrite_url_is_plain(struct str text)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	struct str segment;
	struct url url;
	bool is_plain;

	is_plain =
		(str_starts_with(text, STR("https://")) || str_starts_with(text, STR("http://"))) &&
		str_span(text, REMOTE_HEADER_BYTES ".:/[]") == text.len &&
		url_read(text, URL_KEEPS_DOTS, &mem, &url);
	while (is_plain && str_split(&url.path, '/', &segment))
		is_plain = !segment.len || name_is_among(segment, "mcp sse api v1 v2 v3 v4");
	return is_plain;
}

const char *profile_obstacle(struct str word, bool is_program)
{
	if (is_program && name_is_among(word, "docker */docker podman */podman"))
		return "it runs in a container";
	if (name_is_among(word, "mcp-remote mcp-remote@* */mcp-remote") ||
	    (is_program && name_is_among(word, "ssh */ssh")))
		return "it is a remote server";
	return profile_is_bypassed_by(word) ? "it is known to bypass interception" : NULL;
}

bool rewrite_runs_bridge(const struct rewrite_entry *entry)
{
	bool is_bridge = entry->command && str_ends_with(entry->command->text, STR("mcp-remote"));

	for (const struct document_node *word = entry->argument; word; word = word->next)
		is_bridge |= name_is_among(word->text, "mcp-remote mcp-remote@*");
	return is_bridge;
}
