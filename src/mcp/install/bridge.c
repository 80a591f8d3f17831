/* Recognises mcp-remote, and the URLs that it may get as an argument (see rewrite.h). */
#include "core/name_words.h"
#include "mcp/install/document.h"
#include "mcp/install/rewrite.h"
#include "mcp/process/remote_header.h"

bool rewrite_url_is_plain(struct str url)
{
	struct str rest = str_after(url, STR("://")), segment;
	bool is_plain =
		(str_starts_with(url, STR("https://")) || str_starts_with(url, STR("http://"))) &&
		rest.len && str_split(&rest, '/', &segment);

	while (is_plain && str_split(&rest, '/', &segment))
		is_plain = !segment.len || name_is_among(segment, "mcp sse api v1 v2 v3 v4");
	return is_plain && str_span(url, REMOTE_HEADER_BYTES ".:/[]") == url.len;
}

bool rewrite_runs_bridge(const struct rewrite_entry *entry)
{
	bool is_bridge = entry->command && str_ends_with(entry->command->text, STR("mcp-remote"));

	for (const struct document_node *word = entry->argument; word; word = word->next)
		is_bridge |= str_equal(word->text, STR("mcp-remote")) ||
			     str_starts_with(word->text, STR("mcp-remote@"));
	return is_bridge;
}
