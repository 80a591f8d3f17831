/*
 * A configuration written anew from its tree.
 *
 * What is kept is named here, key by key at the two levels where the outside world is spoken of;
 * a key that a later version knows is left out until somebody has thought of it.
 *
 * Always true: no URL, file, address or secret of the original is in what is written, but for
 * what stands inside an action's own rules, which name paths of the service alone.
 */
#include "drill/rehearsal/derived.h"

#include "config/settings/table.h"
#include "config/version.h"
#include "drill/rehearsal/standin.h"
#include "json/json.h"

enum { DEPTH_MAX = 64, INDENT = 2 };

static const char *const kept_sections[] = {"tokens", "undeclared", "statuses", "outbox",
					    "limits", "reads",	    "graphql"};
static const char *const kept_of_upstream[] = {"timeout",
					       "connect_timeout",
					       "max_connections",
					       "downstream_key",
					       "downstream_key_for",
					       "currency_digits",
					       "reads",
					       "graphql"};
static const char *const dropped_of_approval[] = {"by", "approvers"};
static const char *const kept_of_job[] = {"state", "completed", "failed", "cancelled"};

static void write_node(struct buf *out, const struct node *node, int depth);
static void write_upstreams(const struct node *upstreams, struct str url, struct buf *out);
static void write_actions(const struct node *actions, struct buf *out);

static bool is_one_of(struct str name, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (str_equal(name, str_from(names[i])))
			return true;
	}
	return false;
}

#define IS_ONE_OF(name, names) is_one_of(name, names, sizeof(names) / sizeof((names)[0]))

static void write_quoted(struct buf *out, struct str text)
{
	struct json_writer writer;

	json_writer_init(&writer, out);
	json_string(&writer, text);
}

void derived_write(const struct node *root, const struct derived_places *places, struct buf *out)
{
	buf_printf(out, "version: 2\naccounts: {from: credential}\nclient_mode: native\n");
	buf_printf(out, "listen: 127.0.0.1:0\nadmin: 127.0.0.1:0\nthreads: 1\ndata: ");
	write_quoted(out, places->data);
	buf_printf(out, "\nlog: {level: warning, requests: false}\n");
	write_upstreams(node_at(root, "upstreams"), places->upstream, out);
	for (const struct node *key = root->first; key; key = key->next) {
		if (!IS_ONE_OF(key->text, kept_sections))
			continue;
		write_quoted(out, key->text);
		buf_append_byte(out, ':');
		write_node(out, key->value, 1);
	}
	write_actions(node_at(root, "actions"), out);
}

/* -- the two levels that are chosen from --------------------------------------------- */

static void write_key(struct buf *out, const struct node *key, int depth)
{
	buf_printf(out, "%*s", depth * INDENT, "");
	write_quoted(out, key->text);
	buf_append_byte(out, ':');
}

static void write_upstreams(const struct node *upstreams, struct str url, struct buf *out)
{
	buf_printf(out, "upstreams:\n");
	if (!node_key(upstreams, STR("default"))) {
		buf_printf(out, "  default:\n    url: ");
		write_quoted(out, url);
		buf_append_byte(out, '\n');
	}
	for (const struct node *name = upstreams ? upstreams->first : NULL; name;
	     name = name->next) {
		write_key(out, name, 1);
		buf_printf(out, "\n    url: ");
		write_quoted(out, url);
		buf_append_byte(out, '\n');
		for (const struct node *key = name->value->first; key; key = key->next) {
			if (!IS_ONE_OF(key->text, kept_of_upstream))
				continue;
			write_key(out, key, 2);
			write_node(out, key->value, 3);
		}
	}
}

static void write_approval(const struct node *approval, struct buf *out)
{
	buf_append_byte(out, '\n');
	for (const struct node *key = approval->first; key; key = key->next) {
		if (IS_ONE_OF(key->text, dropped_of_approval))
			continue;
		write_key(out, key, 3);
		write_node(out, key->value, 4);
	}
}

/* The mock upstream names its jobs in Location, and nobody wants to wait for the next poll. */
static void write_job(const struct node *job, struct buf *out)
{
	buf_printf(out, "\n      every: 100ms\n");
	for (const struct node *key = job->first; key; key = key->next) {
		if (!IS_ONE_OF(key->text, kept_of_job))
			continue;
		write_key(out, key, 3);
		write_node(out, key->value, 4);
	}
}

/*
 * The mock upstream tells a POST search from a write by its path. It finds any value at once, so
 * the case that waits for `finish` needs neither the real `settle` nor the tested `values`.
 */
static void write_search(const struct node *search, bool is_for_finish, struct buf *out)
{
	buf_printf(out, "\n%s", is_for_finish ? "      settle: 200ms\n" : "");
	for (const struct node *key = search->first; key; key = key->next) {
		struct buf path;

		if (is_for_finish &&
		    (str_equal(key->text, STR("settle")) || str_equal(key->text, STR("values"))))
			continue;
		write_key(out, key, 3);
		if (!str_equal(key->text, STR("post"))) {
			write_node(out, key->value, 4);
			continue;
		}
		buf_init(&path, out->max);
		buf_printf(&path, STANDIN_SEARCH_PATH "%.*s", STR_ARG(key->value->text));
		out->is_spoiled |= path.is_spoiled;
		buf_append_byte(out, ' ');
		write_quoted(out, buf_str(&path));
		buf_append_byte(out, '\n');
		buf_fini(&path);
	}
}

static bool is_retired(struct str action_setting)
{
	char name[128];

	snprintf(name, sizeof(name), ACTION_PREFIX "%.*s", STR_ARG(action_setting));
	return version_replacement(name) != NULL;
}

static void write_actions(const struct node *actions, struct buf *out)
{
	bool has_any = false;

	for (const struct node *name = actions ? actions->first : NULL; name; name = name->next) {
		if (node_key(name->value, STR("inbox")) || node_key(name->value, STR("tool")))
			continue;
		if (!has_any)
			buf_printf(out, "actions:\n");
		has_any = true;
		write_key(out, name, 1);
		buf_append_byte(out, '\n');
		for (const struct node *key = name->value->first; key; key = key->next) {
			bool is_probe = str_equal(key->text, STR("probe"));

			if (is_retired(key->text))
				continue; /* a profile supplied it, and the gateway ignores it */
			if (str_equal(key->text, STR("client_mode")))
				continue; /* the cases speak the native protocol */
			if (str_equal(key->text, STR("succeeded_when")))
				continue; /* it describes the real upstream's responses */
			if ((is_probe || str_equal(key->text, STR("finish"))) &&
			    node_at(name->value, "probe.command"))
				continue; /* it would search the real upstream */
			write_key(out, key, 2);
			if (str_equal(key->text, STR("approval")) && key->value->kind == NODE_MAP)
				write_approval(key->value, out);
			else if (str_equal(key->text, STR("job")) && key->value->first)
				write_job(key->value, out);
			else if ((is_probe || str_equal(key->text, STR("lookup"))) &&
				 key->value->first)
				write_search(key->value, is_probe && node_at(name->value, "finish"),
					     out);
			else
				write_node(out, key->value, 3);
		}
	}
}

/* -- any tree, as it is -------------------------------------------------------------- */

static void write_children(struct buf *out, const struct node *node, int depth)
{
	buf_append_byte(out, '\n');
	for (const struct node *child = node->first; child; child = child->next) {
		if (node->kind == NODE_MAP) {
			write_key(out, child, depth);
			write_node(out, child->value, depth + 1);
		} else {
			buf_printf(out, "%*s-", depth * INDENT, "");
			write_node(out, child, depth + 1);
		}
	}
}

static void write_node(struct buf *out, const struct node *node, int depth)
{
	if (depth > DEPTH_MAX)
		out->is_spoiled = true;
	else if (node->kind != NODE_SCALAR && node->first)
		write_children(out, node, depth);
	else {
		buf_append_byte(out, ' ');
		if (node->kind == NODE_MAP)
			buf_printf(out, "{}");
		else if (node->kind == NODE_LIST)
			buf_printf(out, "[]");
		else if (node->is_plain)
			buf_append_str(out, node->text);
		else
			write_quoted(out, node->text);
		buf_append_byte(out, '\n');
	}
}
