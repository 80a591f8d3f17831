/* Reads a host's file, and prints what becomes of it (see host_entries.h). */
#include "cli/mcp/host_entries.h"

#include "base/line_wrap.h"
#include "base/text_file.h"
#include "cli/command.h"
#include "mcp/install/document.h"
#include "mcp/install/host_file.h"
#include "mcp/install/host_settings.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#define BY_HAND "wrap its servers by hand, as docs/guide/mcp.md shows"

enum { TREE_MEMORY = 1024 * 1024 * 1024 };

bool host_is_file(const char *path)
{
	return access(path, F_OK) == 0;
}

static enum document_format format_of(const char *path, struct str text)
{
	const char *extension = strrchr(path, '.');

	if (extension && strncasecmp(extension, ".json", strlen(".json")) == 0)
		return DOCUMENT_JSON;
	if (extension && strcasecmp(extension, ".toml") == 0)
		return DOCUMENT_TOML;
	text = text_file_without_bom(text);
	while (text.len && strchr(" \t\r\n", text.at[0]))
		text = str_from_index(text, 1);
	return text.len && strchr("{/", text.at[0]) ? DOCUMENT_JSON : DOCUMENT_TOML;
}

static void report_invalid(const char *path, const struct document *document)
{
	size_t line, column;

	document_position(document, &line, &column);
	if (document->format == DOCUMENT_TOML &&
	    !str_ends_with_nocase(str_from(path), STR(".toml")))
		command_message(
			"%s has an unknown format, which is neither JSON nor TOML; " BY_HAND, path);
	else
		command_message("%s:%zu:%zu: invalid %s: %s; the file was not changed", path, line,
				column, document->format == DOCUMENT_TOML ? "TOML" : "JSON",
				document->error);
}

/* A known host's file may have only other settings, unless it exists just for MCP. */
static bool may_hide_servers(const char *path, const struct host_place *place,
			     const struct document *document)
{
	const char *slash = strrchr(path, '/');
	const struct document_node *member = document->root->first;

	if (place->kind && !strstr(slash ? slash : path, "mcp"))
		return false;
	while (place->kind && member && !document_first(member))
		member = member->next;
	return member != NULL;
}

bool host_entries_rewrite(const struct rewrite *rewrite, const char *path, struct str text,
			  struct buf *listing, bool *out_is_unknown, struct buf *out)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {};
	struct document document = {.text = text, .format = format_of(path, text), .mem = &mem};
	struct rewrite with_host = *rewrite;
	struct host_settings host;
	int r;

	arena_init(&mem, TREE_MEMORY);
	host_settings_read(path, &host);
	with_host.host = &host;
	r = document_read(&document);
	if (r == DOCUMENT_INVALID)
		report_invalid(path, &document);
	else if (r == 0)
		r = rewrite_servers(&with_host, &document, out);
	if (r == REWRITE_BROKEN)
		command_message("%s was not changed, because an entry's " CONVERSION_MARK
				" options no "
				"longer fit it; restore that entry by hand",
				path);
	else if (r < 0 && mem.has_hit_ceiling)
		command_message("%s is too large to edit; the file was not changed", path);
	else if (r < 0)
		command_message("%s was not changed, because there is not enough memory to edit "
				"it; free some, or raise the limit (ulimit -v)",
				path);
	if (r == REWRITE_NO_LIST && listing && may_hide_servers(path, &host.place, &document)) {
		buf_printf(listing,
			   "  unknown format: it has no mcpServers, or other known list of "
			   "servers;\n  " BY_HAND "\n");
		if (out_is_unknown)
			*out_is_unknown = true;
	}
	arena_fini(&host.mem);
	return r == 0 || r == REWRITE_NO_LIST;
}

void host_entries_visit(const char *path, struct str text,
			void (*report)(void *owner, const struct rewrite_entry *entry), void *owner)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {};
	struct document document = {.text = text, .format = format_of(path, text), .mem = &mem};
	[[gnu::cleanup(buf_fini)]] struct buf unused = {.max = 0};

	arena_init(&mem, TREE_MEMORY);
	if (document_read(&document) == 0)
		(void)rewrite_servers(&(struct rewrite){.report = report, .owner = owner},
				      &document, &unused);
}

void host_print(const char *format, ...)
{
	va_list arguments;
	char *line;
	int len;

	va_start(arguments, format);
	len = vasprintf(&line, format, arguments);
	va_end(arguments);
	if (len < 0)
		return;
	line_print(stdout, "", str_from(line));
	free(line);
}

void host_print_listing(const char *host, const char *path, struct str listing)
{
	struct str line;
	[[gnu::cleanup(buf_fini)]] struct buf rows = {.max = 2 * (size_t)HOST_FILE_MAX};

	host_print("%s%s%s%s", path, host ? " (" : "", host ? host : "", host ? ")" : "");
	listing = listing.len ? listing : STR("  no MCP servers\n");
	while (listing.len && str_split(&listing, '\n', &line))
		line_wrap(&rows, line, line_columns(stdout), str_span(line, " ") + 2);
	fwrite(rows.at, 1, rows.len, stdout);
}

bool host_confirm(const char *verb, unsigned count, const char *noun)
{
	char question[COMMAND_MESSAGE_MAX];

	snprintf(question, sizeof(question), "%s %u %s%s?", verb, count, noun,
		 count == 1 ? "" : "s");
	return command_confirm(question);
}
