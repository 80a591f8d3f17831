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
		"checkout movefunds movemoney",
	[EFFECT_OVERWRITE] =
		"activate assign change close configure deactivate disable edit enable "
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

/* These outrank an earlier word, which may name a resource or a product, as in list_add_member. */
static const char creating_words[] = "add append create send submit";
/* These name neither, so only a creating word at the end outranks them. */
static const char reading_verbs[] = "describe explain fetch get preview read retrieve validate";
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

static enum tool_effect effect_of_part(const struct words *part)
{
	enum tool_effect effect = EFFECTS;
	bool is_reading = false;

	if (words_end_in(creating_words, part))
		return EFFECT_WRITE;
	for (size_t i = 0; i < part->count; i++) {
		enum tool_effect own = effect_at(part, i);
		/* As in create_or_update_file. */
		bool follows_or = i && name_is_among(part->at[i - 1], "or");

		if (effect == EFFECTS ||
		    (follows_or ? own == EFFECT_OVERWRITE
				: !is_reading && name_is_among(part->at[i], creating_words)))
			effect = own;
		is_reading |= name_is_among(part->at[i], reading_verbs);
	}
	if (effect != EFFECTS)
		return effect;
	return words_end_in(final_command_words, part) ? EFFECT_COMMAND : EFFECT_WRITE;
}

/* Each part around "and" is judged alone. One that writes decides, or else the first. */
enum tool_effect tool_effect_guess(struct str text)
{
	const struct words name = words_of_operation(text);
	enum tool_effect effect = EFFECTS;

	for (size_t i = 0; i <= name.count; i++) {
		struct words part = {0};
		enum tool_effect own;

		while (i < name.count && !name_is_among(name.at[i], "and"))
			part.at[part.count++] = name.at[i++];
		own = effect_of_part(&part);
		if (effect == EFFECTS || own == EFFECT_WRITE)
			effect = own;
	}
	return effect;
}
