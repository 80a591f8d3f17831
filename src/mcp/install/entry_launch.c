/* Expands the placeholders that hosts allow in an entry (see entry_launch.h). */
#include "mcp/install/entry_launch.h"

#include "mcp/install/document.h"

#include <stdlib.h>
#include <unistd.h>

#define NAME_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define TOO_LARGE  "its command and environment are too large"

enum { NAME_SHOWN_MAX = 80 };

struct expansion {
	const struct document_node *own; /* the entry's `env`, except while that is expanded */
	struct str variable; /* that the user can set in place of this value; or empty */
	struct str workspace;
	struct arena *mem;
	struct buf *out;
	const char *why; /* the first failure */
};

static void refuse(struct expansion *expansion, const char *why)
{
	if (!expansion->why)
		expansion->why = why ? why : TOO_LARGE;
}

static void refuse_placeholder(struct expansion *expansion, struct str name)
{
	struct str variable = str_cut(expansion->variable, NAME_SHOWN_MAX);

	refuse(expansion,
	       arena_printf(expansion->mem, "only its host can expand ${%.*s}; %s%.*s",
			    STR_ARG(str_cut(name, NAME_SHOWN_MAX)),
			    variable.len ? "to list its tools, run this command with a value in "
					 : "write its actions by hand",
			    STR_ARG(variable))
		       .at);
}

static void expand_placeholder(struct expansion *expansion, struct str inside)
{
	struct str name = str_starts_with(inside, STR("env:")) && !str_contains(inside, STR(":-"))
				  ? str_after(inside, STR(":"))
				  : str_cut(inside, str_index(inside, STR(":-")));
	struct str fallback = str_after(inside, STR(":-"));
	bool has_fallback = str_contains(inside, STR(":-"));
	const char *variable = arena_str(expansion->mem, name).at;
	const char *value = variable ? getenv(variable) : NULL;

	if (str_equal(inside, STR("workspaceFolder")))
		buf_append_str(expansion->out, expansion->workspace);
	else if (!name.len || str_span(name, NAME_BYTES) < name.len ||
		 str_contains(fallback, STR("${")))
		refuse_placeholder(expansion, name);
	else if (value && (value[0] || !has_fallback))
		buf_append_str(expansion->out, str_from(value));
	else if (has_fallback)
		buf_append_str(expansion->out, fallback);
	else if (document_member(expansion->own, name)) /* as for mcp-remote, which expands it */
		buf_printf(expansion->out, "${%.*s}", STR_ARG(inside));
	else
		refuse(expansion,
		       arena_printf(expansion->mem,
				    "${%.*s} has no value here; set that variable for this command",
				    STR_ARG(str_cut(inside, NAME_SHOWN_MAX)))
			       .at);
}

/* Appends the value and a NUL. */
static void expand(struct expansion *expansion, const struct document_node *node)
{
	struct str text = node->text;

	if (node->kind > DOCUMENT_STRING || str_find(text, '\0') < text.len)
		refuse(expansion, "its args, env or cwd have a value that is not text");
	while (!expansion->why) {
		struct str rest = str_after(text, STR("${"));
		size_t end = str_find(rest, '}');

		if (end == rest.len)
			break;
		buf_append(expansion->out, text.at, str_index(text, STR("${")));
		expand_placeholder(expansion, str_of(rest.at, end));
		text = str_from_index(rest, end + 1);
	}
	buf_append_str(expansion->out, text);
	buf_append_byte(expansion->out, '\0');
}

static void write_directory(struct expansion *expansion, const struct document_node *node)
{
	struct buf *out = expansion->out, given;

	buf_init(&given, out->max);
	expansion->out = &given;
	if (node && node->kind == DOCUMENT_STRING && node->text.len)
		expand(expansion, node);
	expansion->out = out;
	if (!str_starts_with(buf_str(&given), STR("/")))
		buf_printf(out, "%.*s%s", STR_ARG(expansion->workspace), given.len ? "/" : "");
	buf_append_str(out, given.len ? buf_str(&given) : STR("\0"));
	out->is_spoiled |= given.is_spoiled;
	buf_fini(&given);
}

/* Of two variables with one name, the later one counts. */
static void write_environment(struct expansion *expansion, const struct document_node *env)
{
	for (char **variable = environ; *variable; variable++) {
		if (**variable)
			buf_append(expansion->out, *variable, strlen(*variable) + 1);
	}
	for (const struct document_node *item = env && env->kind == DOCUMENT_TABLE ? env->first
										   : NULL;
	     item; item = item->next) {
		const char *name = arena_str(expansion->mem, item->name).at;

		if (item->kind == DOCUMENT_SCALAR && str_equal(item->text, STR("null")))
			continue;
		/* The host would ask the user for it. */
		if (str_contains(item->text, STR("${input:")) && name && getenv(name))
			continue;
		expansion->variable =
			str_contains(item->text, STR("${input:")) ? item->name : STR("");
		buf_printf(expansion->out, "%.*s=", STR_ARG(item->name));
		expand(expansion, item);
	}
	expansion->variable = STR("");
	buf_append_byte(expansion->out, '\0');
}

const char *entry_launch_write(const struct rewrite_entry *entry, struct str workspace,
			       struct arena *mem, struct buf *out)
{
	const struct document_node *env = document_member(entry->table, STR("env"));
	struct expansion expansion = {.workspace = workspace, .mem = mem, .out = out};

	write_directory(&expansion, document_member(entry->table, STR("cwd")));
	write_environment(&expansion, env);
	expansion.own = env;
	expand(&expansion, entry->command);
	for (const struct document_node *item = entry->argument; item; item = item->next)
		expand(&expansion, item);
	if (out->is_spoiled)
		refuse(&expansion, TOO_LARGE);
	return expansion.why;
}
