/* The tables of other spellings (aliases.h). */
#include "cli/aliases.h"

#include <string.h>

const char *alias_of_command(const char *parent, const char *word)
{
	static const struct {
		const char *parent, *word, *command;
	} aliases[] = {
		{"", "ops", "op"},
		{"", "operation", "op"},
		{"", "operations", "op"},
		{"", "explain", "op explain"},
		{"", "search", "op explain"},
		{"", "resolve", "op resolve"},
		{"", "keys", "key"},
		{"", "secrets", "secret"},
		{"op", "approve", "approve"},
		{"op", "deny", "deny"},
		{"op", "ls", "op list"},
		{"op", "get", "op show"},
		{"op", "search", "op explain"},
		{"op", "find", "op explain"},
		{"call", "key", "call token"},
		{"key", "ls", "key list"},
		{"secret", "ls", "secret list"},
		{"audit", "list", "audit show"},
		{"config", "validate", "config check"},
	};

	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (strcmp(aliases[i].parent, parent) == 0 && strcmp(aliases[i].word, word) == 0)
			return aliases[i].command;
	return NULL;
}

/* --token never means --key: a bearer token would be stored as an idempotency key. */
const char *alias_of_option(struct str name)
{
	static const struct {
		const char *alias, *option;
	} aliases[] = {
		{"--key", "--token"},	 {"--idempotency-key", "--key"},
		{"--reason", "--why"},	 {"--from", "--since"},
		{"--to", "--until"},	 {"--data-dir", "--data"},
		{"--operation", "--op"},
	};

	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (str_equal(name, str_from(aliases[i].alias)))
			return aliases[i].option;
	return NULL;
}

bool alias_is_operand(const char *command, struct str name)
{
	if (strcmp(command, "config check") == 0)
		return str_equal(name, STR("--config"));
	return strcmp(command, "audit verify") == 0 &&
	       (str_equal(name, STR("--data")) || str_equal(name, STR("--data-dir")));
}

bool alias_is_global(struct str name)
{
	return str_equal(name, STR("--data")) || str_equal(name, STR("--data-dir")) ||
	       str_equal(name, STR("--config")) || str_equal(name, STR("--admin")) ||
	       str_equal(name, STR("--key-file"));
}
