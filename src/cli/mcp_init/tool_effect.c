/*
 * The first known word of a name decides, as in issue__create or get_post. A name without one is a
 * write, because a needless rule costs one refused call and a missing one may cost a duplicate.
 */
#include "cli/mcp_init/tool_effect.h"

#include "core/name_words.h"

/*
 * In the format of name_words.h. Two words in a row are written as one, and outrank either.
 * A word that often names a resource, such as order or issue, must be in no list.
 */
static const char *const effect_words[] = {
	[EFFECT_WRITE] =
		"add append buy copy create duplicate fork forward insert invite new pay place "
		"post publish reply resend send share submit trigger upload checkin "
		"movefunds movemoney",
	[EFFECT_OVERWRITE] =
		"activate assign change close complete configure deactivate disable edit enable "
		"lock mark modify move overwrite patch pause put rename reopen replace reset "
		"resolve restore resume set switch sync unassign unlock update upsert writefile",
	[EFFECT_DELETE] = "archive cancel clean cleanup clear del delete destroy discard "
			  "disconnect drop kill prune purge remove revoke stop terminate trash "
			  "unarchive uninstall unlink",
	[EFFECT_COMMAND] = "bash cmd command compile eval evaluate exec lint repl script shell sql "
			   "terminal test tests runbuild runcode executecode runpython "
			   "executepython startprocess",
	[EFFECT_NAVIGATE] = "browser playwright puppeteer click connect drag fill focus goto hover "
			    "navigate press resize screenshot scroll select wait openfile openpage "
			    "openurl newpage newtab",
	[EFFECT_READ] =
		"analyze browse check compare count describe details diff download explain "
		"fetch find get help history info inspect list logs lookup ping preview query "
		"read retrieve search show stats status validate verify view whoami",
};

/* As the last word, these outrank an earlier one, as in task_list_create. */
static const char final_write_words[] = "add append create send submit";
/* Only as the last word, because run_payroll and execute_trade are writes. */
static const char final_command_words[] = "execute run";

/* EFFECTS if it is unknown. */
static enum tool_effect effect_at(const struct words *name, size_t at)
{
	for (size_t count = at + 1 < name->count ? 2 : 1; count; count--) {
		const struct words part = {{name->at[at], name->at[at + count - 1]}, count};

		for (enum tool_effect effect = EFFECT_WRITE; effect <= EFFECT_READ; effect++) {
			if (words_are(effect_words[effect], &part))
				return effect;
		}
	}
	return EFFECTS;
}

enum tool_effect tool_effect_guess(struct str text)
{
	const struct words name = words_of_operation(text);
	enum tool_effect effect = EFFECTS;

	if (words_end_in(final_write_words, &name))
		return EFFECT_WRITE;
	for (size_t i = 0; i < name.count; i++) {
		enum tool_effect own = effect_at(&name, i);
		struct str before = i ? name.at[i - 1] : STR("");

		/* As in find_and_send, and in create_or_update_file. */
		if (effect == EFFECTS || (own == EFFECT_WRITE && name_is_among(before, "and")) ||
		    (own == EFFECT_OVERWRITE && name_is_among(before, "or")))
			effect = own;
	}
	if (effect != EFFECTS)
		return effect;
	return words_end_in(final_command_words, &name) ? EFFECT_COMMAND : EFFECT_WRITE;
}
