/* Writes the settings for one write (see snippet.h). */
#include "drill/command/snippet.h"

#include "config/openapi/import_parts.h"
#include "core/text.h"
#include "drill/command/shape.h"

#include <sys/param.h>

enum { TEXT_MAX = 64 * 1024, ACTION_NAME_MAX = 48 };

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* "POST /v1/invoices/{id}/paid" becomes "invoices.paid". */
static struct str name_action(const struct traced_request *request, struct str route,
			      struct arena *mem)
{
	struct str rest = request->kind == TRACED_HTTP ? str_after(route, STR(" ")) : request->name;
	struct str segment;
	struct buf name;

	buf_init(&name, TEXT_MAX);
	while (str_split(&rest, '/', &segment)) {
		segment.len = str_span(segment, WORD "-.");
		if (str_span(segment, "v.-_0123456789") == segment.len) {
			name.len = segment.len ? 0 : name.len;
			continue;
		}
		buf_append_str(&name, name.len ? STR(".") : STR(""));
		text_append_lower(&name,
				  str_from_index(segment, str_span(segment, ".-_0123456789")));
	}
	buf_append_str(&name, name.len ? STR("") : STR("write"));
	return str_cut(text_take(&name, mem), ACTION_NAME_MAX);
}

struct snippet snippet_of(const struct traced_request *request, struct str route, struct arena *mem,
			  struct buf *out)
{
	struct str upstream = request->kind == TRACED_TOOL ? request->server : request->upstream;

	return (struct snippet){
		.request = request,
		.route = route,
		.upstream = upstream.len ? upstream : STR("NAME"),
		.action = request->action.len ? request->action : name_action(request, route, mem),
		.mem = mem,
		.out = out,
	};
}

static struct str quote_unless(struct str text, const char *plain, struct arena *mem)
{
	struct buf quoted;

	if (str_span(text, WORD "/") && str_span(text, plain) == text.len &&
	    !str_ends_with(text, STR(" ")))
		return text;
	buf_init(&quoted, TEXT_MAX);
	import_literal(&quoted, text);
	return text_take(&quoted, mem);
}

struct str snippet_scalar(struct str text, struct arena *mem)
{
	return quote_unless(text, WORD " /.-{}", mem);
}

struct str snippet_item(struct str text, struct arena *mem)
{
	return quote_unless(text, WORD "/.-*", mem);
}

struct str snippet_path(const struct snippet *snippet, struct str *out_parameters)
{
	const struct traced_request *request = snippet->request;
	struct str path = request->kind == TRACED_HTTP ? str_after(snippet->route, STR(" "))
						       : shape_of_path(request->path, snippet->mem);
	struct buf names;

	for (size_t i = 0; i < request->base_len; i++) {
		if (request->path.at[i] == '/')
			path = str_from_index(path, 1 + str_find(str_from_index(path, 1), '/'));
	}
	buf_init(&names, TEXT_MAX);
	path = shape_declared(path.len && request->kind != TRACED_TOOL ? path : STR("/"),
			      snippet->count ? snippet->all : &request,
			      request->action.len ? 0 : MAX(snippet->count, 1), &names,
			      snippet->mem);
	*out_parameters = text_take(&names, snippet->mem);
	return path;
}

static struct str route_of(const struct snippet *snippet)
{
	struct str unused, path = snippet_path(snippet, &unused);

	return snippet_scalar(
		arena_printf(snippet->mem, "%s %.*s", snippet->request->method.at, STR_ARG(path)),
		snippet->mem);
}

const char *snippet_list(const struct snippet *snippet, enum marking marking)
{
	const struct traced_request *request = snippet->request;

	if (request->kind == TRACED_TOOL)
		return "read";
	/* A list in the file would replace the profile's. */
	return marking == MARKED_READ && request->kind == TRACED_HTTP && !request->profile.len
		       ? "reads"
		       : NULL;
}

struct str snippet_list_entry(const struct snippet *snippet)
{
	const struct traced_request *request = snippet->request;

	return request->kind == TRACED_TOOL ? snippet_scalar(request->name, snippet->mem)
					    : route_of(snippet);
}

static void put_setting(const struct snippet *snippet, const char *margin, const char *name,
			struct str value)
{
	buf_printf(snippet->out, "%s  %s: %.*s\n", margin, name, STR_ARG(value));
}

void snippet_action(const struct snippet *snippet, const char *margin)
{
	const struct traced_request *request = snippet->request;
	struct arena *mem = snippet->mem;

	buf_printf(snippet->out, "%s%.*s:\n", margin, STR_ARG(snippet->action));
	if (request->action.len)
		return;
	if (request->kind == TRACED_TOOL) {
		put_setting(snippet, margin, "tool",
			    snippet_scalar(arena_printf(mem, "%.*s/%s", STR_ARG(snippet->upstream),
							request->name.at),
					   mem));
		return;
	}
	put_setting(snippet, margin, "route", route_of(snippet));
	if (request->kind != TRACED_HTTP)
		put_setting(snippet, margin,
			    request->kind == TRACED_MUTATION ? "mutation" : "operation",
			    snippet_scalar(request->name, mem));
	if (!str_equal(snippet->upstream, STR("default")))
		put_setting(snippet, margin, "upstream", snippet->upstream);
}

void snippet_unique(const struct snippet *snippet, const char *margin, struct str fields)
{
	struct str parameters;

	snippet_path(snippet, &parameters);
	if (parameters.len && !fields.len)
		buf_printf(snippet->out, "%s  unique: {by: [%.*s]}", margin,
			   (int)parameters.len - 2, parameters.at);
	else
		buf_printf(snippet->out, "%s  unique: {by: [%.*sFIELD]}", margin,
			   STR_ARG(parameters));
	buf_printf(snippet->out, "%s%.*s\n", fields.len ? "   # its fields: " : "",
		   STR_ARG(fields));
}
