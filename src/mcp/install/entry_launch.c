/* Expands the placeholders that hosts allow in an entry (see entry_launch.h). */
#include "mcp/install/entry_launch.h"

#include "core/name_words.h"
#include "mcp/install/document.h"
#include "mcp/process/remote_header.h"
#include "mcp/process/wrapper.h"

#include <stdlib.h>
#include <unistd.h>

#define TOO_LARGE "its command and environment are too large"

enum { NAME_SHOWN_MAX = 80 };

struct expansion {
	const struct document_node *own; /* the entry's `env`, except while that is expanded */
	struct str variable; /* that the user can set in place of this value; or empty */
	bool is_in_env;
	bool is_part; /* a placeholder is only a part of that value */
	enum host_kind host;
	struct str workspace, home;
	struct arena *mem;
	struct buf *out;
	const char *why; /* the first failure */
};

static void refuse(struct expansion *expansion, const char *why)
{
	if (!expansion->why)
		expansion->why = why ? why : TOO_LARGE;
}

static void refuse_placeholder(struct expansion *expansion, struct str start, struct str name)
{
	struct str variable = str_cut(expansion->variable, NAME_SHOWN_MAX);

	refuse(expansion,
	       arena_printf(expansion->mem, "only its host can expand %.*s%.*s}; %s%.*s",
			    STR_ARG(start), STR_ARG(str_cut(name, NAME_SHOWN_MAX)),
			    !variable.len ? "write its actions by hand"
			    : expansion->is_part
				    ? "to list its tools, run this command with the whole value, "
				      "as the host would send it, in "
				    : "to list its tools, run this command with a value in ",
			    STR_ARG(variable))
		       .at);
}

/* Those of VS Code and Cursor that do not depend on an open editor. `at` is NULL for any other. */
static struct str predefined(const struct expansion *expansion, struct str name)
{
	if (str_equal(name, STR("workspaceFolder")))
		return expansion->workspace;
	if (str_equal(name, STR("workspaceFolderBasename"))) {
		const char *slash = memrchr(expansion->workspace.at, '/', expansion->workspace.len);

		return str_from_index(expansion->workspace,
				      slash ? (size_t)(slash + 1 - expansion->workspace.at) : 0);
	}
	if (str_equal(name, STR("userHome")))
		return expansion->home;
	if (str_equal(name, STR("pathSeparator")) || str_equal(name, STR("/")))
		return STR("/");
	return (struct str){0};
}

static void expand_placeholder(struct expansion *expansion, struct str whole)
{
	struct str start = str_cut(whole, str_find(whole, '{') + 1);
	struct str inside = str_of(whole.at + start.len, whole.len - start.len - 1);
	struct str name = str_starts_with(inside, STR("env:")) && !str_contains(inside, STR(":-"))
				  ? str_after(inside, STR(":"))
				  : str_cut(inside, str_index(inside, STR(":-")));
	struct str fallback = str_after(inside, STR(":-"));
	bool has_fallback = str_contains(inside, STR(":-"));
	const char *variable = arena_str(expansion->mem, name).at;
	const char *value = variable ? getenv(variable) : NULL;

	if (predefined(expansion, inside).at)
		buf_append_str(expansion->out, predefined(expansion, inside));
	else if (!name.len || str_span(name, REMOTE_VARIABLE_BYTES) < name.len ||
		 str_contains(fallback, STR("${")))
		refuse_placeholder(expansion, start, name);
	else if (value && (value[0] || !has_fallback))
		buf_append_str(expansion->out, str_from(value));
	else if (has_fallback)
		buf_append_str(expansion->out, fallback);
	else if (document_member(expansion->own, name)) /* as for mcp-remote, which expands it */
		buf_append_str(expansion->out, whole);
	else
		refuse(expansion,
		       arena_printf(
			       expansion->mem,
			       "%.*s%.*s} has no value here; set that variable for this command",
			       STR_ARG(start), STR_ARG(str_cut(inside, NAME_SHOWN_MAX)))
			       .at);
}

/* Gemini CLI's $NAME. If it is unset, it stays in an argument, and is empty in `env`. */
static void expand_bare_name(struct expansion *expansion, struct str name)
{
	const char *variable = arena_str(expansion->mem, name).at;
	const char *value = variable ? getenv(variable) : NULL;

	if (value)
		buf_append_str(expansion->out, str_from(value));
	else if (!expansion->is_in_env || !name.len)
		buf_printf(expansion->out, "$%.*s", STR_ARG(name));
}

/* Appends the value and a NUL. */
static void expand(struct expansion *expansion, const struct document_node *node)
{
	struct str text = node->text;

	if (node->kind > DOCUMENT_STRING || str_find(text, '\0') < text.len)
		refuse(expansion, "its args, env or cwd have a value that is not text");
	if (expansion->host == HOST_VS_CODE && !expansion->is_in_env &&
	    (str_equal(text, STR("~")) || str_starts_with(text, STR("~/")))) {
		buf_append_str(expansion->out, expansion->home);
		text = str_from_index(text, 1);
	}
	while (!expansion->why && text.len) {
		size_t end = strchr("${", text.at[0]) ? str_find(text, '}') : text.len;

		if (end < text.len &&
		    name_is_among(text, host_facts[expansion->host].placeholders)) {
			expand_placeholder(expansion, str_cut(text, ++end));
		} else if (expansion->host == HOST_GEMINI && text.at[0] == '$') {
			text = str_from_index(text, 1);
			end = str_span(text, REMOTE_VARIABLE_BYTES);
			expand_bare_name(expansion, str_of(text.at, end));
		} else {
			end = 1;
			buf_append_byte(expansion->out, text.at[0]);
		}
		text = str_from_index(text, end);
	}
	buf_append_byte(expansion->out, '\0');
}

static void write_directory(struct expansion *expansion, const struct document_node *node,
			    struct str base)
{
	struct buf *out = expansion->out, given;

	buf_init(&given, out->max);
	expansion->out = &given;
	if (node && node->kind == DOCUMENT_STRING && node->text.len)
		expand(expansion, node);
	expansion->out = out;
	if (!str_starts_with(buf_str(&given), STR("/")))
		buf_printf(out, "%.*s%s", STR_ARG(base), given.len ? "/" : "");
	buf_append_str(out, given.len ? buf_str(&given) : STR("\0"));
	out->is_spoiled |= given.is_spoiled;
	buf_fini(&given);
}

/* Of two variables with one name, the later one counts. */
static void write_environment(struct expansion *expansion, const struct document_node *env)
{
	expansion->is_in_env = true;
	for (char **variable = environ; *variable; variable++) {
		if (**variable)
			buf_append(expansion->out, *variable, strlen(*variable) + 1);
	}
	for (const struct document_node *item = document_first(env); item; item = item->next) {
		const char *name = arena_str(expansion->mem, item->name).at;
		/* The host would ask the user for it, or read it from a file. */
		bool needs_host = str_contains(item->text, STR("${input:")) ||
				  str_contains(item->text, STR("{file:"));

		if (item->kind == DOCUMENT_SCALAR && str_equal(item->text, STR("null")))
			continue;
		if (needs_host && name && getenv(name))
			continue;
		expansion->variable = needs_host ? item->name : STR("");
		expansion->is_part = !name_is_among(item->text, "${* {*") ||
				     str_find(item->text, '}') + 1 < item->text.len;
		buf_printf(expansion->out, "%.*s=", STR_ARG(item->name));
		if (expansion->host == HOST_VS_CODE && str_equal(item->name, STR("PATH")) &&
		    getenv("PATH"))
			buf_printf(expansion->out, "%s:", getenv("PATH"));
		expand(expansion, item);
	}
	expansion->variable = STR("");
	expansion->is_in_env = false;
}

/* As its wrapper sets them, from the environment that is written so far. */
static void write_bridge_variables(struct expansion *expansion, struct str name)
{
	struct str environment = arena_str(expansion->mem, buf_str(expansion->out));

	expansion->out->is_spoiled |= !environment.at;
	mcp_bridge_write_variables(environment, name, expansion->out);
}

/* As its wrapper adds them. */
static void write_headers(struct expansion *expansion, const struct rewrite_entry *entry)
{
	const struct document_node *option = NULL;
	struct remote_header header;

	while ((option = rewrite_next_option(entry, REMOTE_HEADER_OPTION, option))) {
		if (remote_header_read(option->text, &header) &&
		    (document_member(expansion->own, header.variable) ||
		     getenv(header.variable.at)))
			buf_printf(expansion->out, REMOTE_HEADER_OPTION "%c%.*s%c", '\0',
				   STR_ARG(remote_header_argument(&header, expansion->mem)), '\0');
	}
}

const char *entry_launch_write(const struct rewrite_entry *entry, const struct host_place *place,
			       struct arena *mem, struct buf *out)
{
	struct expansion expansion = {.host = place->kind,
				      .workspace = entry->project.len ? entry->project
								      : str_from(place->workspace),
				      .home = str_from(getenv("HOME") ? getenv("HOME") : "/"),
				      .mem = mem,
				      .out = out};
	bool starts_at_home = place->kind == HOST_VS_CODE && !place->is_projects;

	if (entry->is_opencode && !place->kind)
		expansion.host = HOST_OPENCODE;
	else if (!place->kind && str_equal(entry->list->name, STR("servers")))
		expansion.host = HOST_VS_CODE;
	write_directory(&expansion, document_member(entry->table, STR("cwd")),
			starts_at_home ? expansion.home : expansion.workspace);
	write_environment(&expansion, entry->env);
	if (entry->is_converted)
		write_bridge_variables(&expansion, entry->server);
	buf_append_byte(out, '\0');
	expansion.own = entry->env;
	expand(&expansion, entry->command);
	for (const struct document_node *item = entry->argument; item; item = item->next)
		expand(&expansion, item);
	write_headers(&expansion, entry);
	if (out->is_spoiled)
		refuse(&expansion, TOO_LARGE);
	return expansion.why;
}
