/*
 * Finds `"ok": false` in a tool result, and suggests a condition for an error (see denial.h).
 *
 * A suggestion is only shown to an operator, and decides nothing. It quotes only the error's first
 * words, and none that YAML or a terminal would interpret.
 */
#include "core/rules/denial.h"

#include "core/rules/response.h"

#define TEXT_POINTER "/content/0/text"

enum { QUOTE_MAX = 40, TREE_FIXED_MEMORY = 64 * 1024, TREE_FACTOR = 96 };

struct denial {
	const struct json_value *object; /* NULL: there is none */
	const char *prefix;		 /* of a condition's pointer into it */
};

static struct denial find_in_result(const struct json_value *result, struct arena *trees);
static struct str condition_on_error(struct denial denial, struct arena *mem);
static struct str quote(struct str text);

bool denial_is_in_result(struct str result)
{
	[[gnu::cleanup(arena_fini)]] struct arena trees = {};

	if (!str_contains(result, STR("false")))
		return false;
	arena_init(&trees, TREE_FIXED_MEMORY + TREE_FACTOR * result.len);
	return find_in_result(response_json(STR(""), result, &trees, NULL), &trees).object;
}

struct str denial_condition(struct str body, bool is_tool_result, struct arena *mem)
{
	const struct json_value *response, *flag;
	struct str condition = STR("");
	struct denial denial;
	[[gnu::cleanup(arena_fini)]] struct arena trees = {};

	arena_init(&trees, TREE_FIXED_MEMORY + TREE_FACTOR * body.len);
	response = response_json(STR(""), body, &trees, NULL);
	flag = json_member(response, STR("isError"));
	denial = is_tool_result ? find_in_result(response, &trees)
				: (struct denial){response_denial(response) ? response : NULL, ""};
	if (denial.object)
		condition = condition_on_error(denial, mem);
	else if (is_tool_result && flag && flag->type == JSON_TRUE)
		condition = arena_printf(mem, "{at: " TEXT_POINTER ", contains: \"%.*s\"}",
					 STR_ARG(quote(json_str_at(response, STR(TEXT_POINTER)))));
	return condition;
}

static struct denial find_in_result(const struct json_value *result, struct arena *trees)
{
	const struct json_value *object = json_member(result, STR("structuredContent"));

	if (response_denial(object))
		return (struct denial){object, "/structuredContent"};
	if (!result || json_at(result, STR("/content/1")))
		return (struct denial){0};
	object = response_json(STR(""), json_str_at(result, STR(TEXT_POINTER)), trees, NULL);
	return (struct denial){response_denial(object) ? object : NULL, TEXT_POINTER ", json: "};
}

/* A success may have the same status or code, such as 200 or 0. */
static bool is_error_number(const struct json_value *value, int64_t *out_number)
{
	return value && value->type == JSON_NUMBER &&
	       json_number_to_i64(&value->number, out_number) && *out_number &&
	       *out_number / 100 != 2;
}

static struct str condition_on_error(struct denial denial, struct arena *mem)
{
	struct str pointer;
	struct str pointers = STR("/error /error/code /error/type /error/status /error/message "
				  "/errors/0/code /errors/0/message /errors/0 /error_code /code "
				  "/statusCode /reason /message /detail /description /status");
	int64_t number;

	while (str_split(&pointers, ' ', &pointer)) {
		struct str text = json_str_at(denial.object, pointer);

		if (text.len)
			return arena_printf(mem, "{at: %s%.*s, %s: \"%.*s\"}", denial.prefix,
					    STR_ARG(pointer),
					    str_equal(quote(text), text) ? "is" : "contains",
					    STR_ARG(quote(text)));
		if (is_error_number(json_at(denial.object, pointer), &number))
			return arena_printf(mem, "{at: %s%.*s, is: %lld}", denial.prefix,
					    STR_ARG(pointer), (long long)number);
	}
	return arena_printf(mem, "{at: %s%s, is: false}", denial.prefix,
			    response_denial(denial.object));
}

static struct str quote(struct str text)
{
	size_t len = str_span(str_cut(text, QUOTE_MAX),
			      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 :_-");

	while (len && len < text.len && !strchr(" :,.\n", text.at[len]))
		len--;
	return len ? str_cut(text, len) : STR("TEXT");
}
