/*
 * Reading and writing the text of vault.json (see box.h).
 *
 * Members that are not known are refused: a later version's file read as if they were not there
 * could lose what they say.
 */
#include "vault/box.h"

#include "json/json.h"

enum { TREE_MAX = 4 << 20 };

static bool member_number(const struct json_value *object, const char *name, int64_t min,
			  int64_t max, int64_t *out)
{
	*out = json_member_integer(object, name, -1);
	return *out >= min && *out <= max;
}

static bool read_master(const struct json_value *master, struct box *box)
{
	struct str kind = json_member_str(master, "kind");
	int64_t passes, memory;

	if (!master || master->type != JSON_OBJECT)
		return false;
	if (str_equal(kind, STR("raw")))
		return master->object.count == 1;
	if (!str_equal(kind, STR("argon2id")) || master->object.count != 4 ||
	    !member_number(master, "passes", 1, BOX_PASSES_MAX, &passes) ||
	    !member_number(master, "memory_kib", BOX_MEMORY_KIB_MIN, BOX_MEMORY_KIB_MAX, &memory))
		return false;
	box->has_passphrase = true;
	box->passes = (uint32_t)passes;
	box->memory_kib = (uint32_t)memory;
	return hex_read(json_member_str(master, "salt"), box->salt, sizeof(box->salt));
}

static bool read_key(const struct json_value *value, int64_t above, struct box_key *key)
{
	int64_t number;

	if (value->type != JSON_OBJECT || value->object.count != 3 ||
	    !member_number(value, "number", above + 1, UINT32_MAX, &number) ||
	    !member_number(value, "made_ms", 0, INT64_MAX, &key->made_ms))
		return false;
	key->number = (uint32_t)number;
	return hex_read(json_member_str(value, "wrapped"), key->wrapped, sizeof(key->wrapped));
}

static bool read_keys(const struct json_value *keys, struct box *box)
{
	if (!keys || keys->type != JSON_ARRAY || !keys->array.count ||
	    keys->array.count > VAULT_KEYS_MAX)
		return false;
	for (size_t i = 0; i < keys->array.count; i++) {
		int64_t above = i ? box->keys[i - 1].number : 0;

		if (!read_key(keys->array.items[i], above, &box->keys[i]))
			return false;
	}
	box->count = keys->array.count;
	return true;
}

static const char *read_tree(const struct json_value *tree, struct box *box)
{
	int64_t version;

	if (tree->type != JSON_OBJECT || !member_number(tree, "version", 1, INT64_MAX, &version))
		return "is not a vault file";
	if (version != 1)
		return "was written by a newer counterfoil";
	if (tree->object.count != 3 || !read_master(json_member(tree, STR("master")), box))
		return "has no valid master key description";
	if (!read_keys(json_member(tree, STR("keys")), box))
		return "has no list of data keys";
	return NULL;
}

bool box_read(struct str text, struct box *out_box, const char **out_why)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TREE_MAX};
	const struct json_value *tree;

	*out_box = (struct box){0};
	if (text.len > BOX_TEXT_MAX)
		*out_why = "is too long";
	else if (!(tree = json_parse(text, &mem)))
		*out_why = "is not valid JSON";
	else
		*out_why = read_tree(tree, out_box);
	return !*out_why;
}

static void write_master(struct json_writer *json, const struct box *box)
{
	json_put_object(json, "master");
	json_put_c_text(json, "kind", box->has_passphrase ? "argon2id" : "raw");
	if (box->has_passphrase) {
		json_put_hex(json, "salt", box->salt, sizeof(box->salt));
		json_put_integer(json, "passes", box->passes);
		json_put_integer(json, "memory_kib", box->memory_kib);
	}
	json_close_object(json);
}

void box_write(const struct box *box, struct buf *out)
{
	struct json_writer json;

	json_writer_init(&json, out);
	json_open_object(&json);
	json_put_integer(&json, "version", 1);
	write_master(&json, box);
	json_put_array(&json, "keys");
	for (size_t i = 0; i < box->count; i++) {
		const struct box_key *key = &box->keys[i];

		json_open_object(&json);
		json_put_integer(&json, "number", key->number);
		json_put_integer(&json, "made_ms", key->made_ms);
		json_put_hex(&json, "wrapped", key->wrapped, sizeof(key->wrapped));
		json_close_object(&json);
	}
	json_close_array(&json);
	json_close_object(&json);
	buf_append_byte(out, '\n');
}
