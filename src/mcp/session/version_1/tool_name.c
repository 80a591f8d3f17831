/*
 * Reads what a tool does from its name, as in `browser_click` or `API-post-search`, and names
 * the confirmation tool.
 *
 * A name is repeatable only if it has the form PREFIX* VERB ..., with a known verb. Verbs that can
 * start anything, such as `run`, also need a known object. An unknown word before the verb may be a
 * vendor's name or the real verb, so the known one then counts only where it cannot be a noun.
 */
#include "mcp/session/kind.h"

#include "base/hash.h"
#include "core/name.h"
#include "core/name_table.h"

#include <stdio.h>

enum { VENDOR_WORDS_MAX = 3 };

static bool is_in(struct str word, const char *list)
{
	return name_is_among(word, list) || (word.len > 2 && name_is_among(word, "*s") &&
					     name_is_among(str_of(word.at, word.len - 1), list));
}

static bool has_word(const struct words *words, size_t from, const char *list)
{
	for (size_t i = from; i < words->count; i++) {
		if (is_in(words->at[i], list))
			return true;
	}
	return false;
}

static bool has_object(const struct words *words, size_t at, const char *objects)
{
	while (at < words->count && is_in(words->at[at], name_table.fillers))
		at++;
	return at < words->count && is_in(words->at[at], objects);
}

static bool moves_money(const struct words *words, size_t from)
{
	return has_word(words, from, name_table.billing_words) ||
	       has_word(words, from, name_table.paying_words);
}

static bool sends_or_pays(const struct words *words, size_t from)
{
	return has_word(words, from, name_table.sending_words) || moves_money(words, from);
}

/* Names generated from OpenAPI put the HTTP method before the verb, as in `API-post-search`. */
static bool is_prefix(const struct words *words, size_t at)
{
	if (at + 1 == words->count)
		return false;
	if (is_in(words->at[at], "post"))
		return at > 0 && is_in(words->at[at - 1], "api") &&
		       has_word(words, words->count - 1, "search query");
	return is_in(words->at[at], name_table.session_namespaces) ||
	       is_in(words->at[at], name_table.service_namespaces);
}

/* `list_posts` reads, but `list_post` may not. `get_next_job` may take a job off a queue. */
static bool only_reads(const struct words *words, size_t at)
{
	for (size_t i = at + 1; i < words->count; i++) {
		struct str word = words->at[i];

		if (is_in(word, "next new"))
			return false;
		if (is_in(words->at[at], name_table.read_nouns) &&
		    ascii_lower(word.at[word.len - 1]) != 's' &&
		    (is_in(word, name_table.creating_verbs) || is_in(word, name_table.other_verbs)))
			return false;
	}
	return true;
}

static bool drives_session(const struct words *words, size_t at)
{
	struct str verb = words->at[at];
	bool is_last = at + 1 == words->count,
	     has_session = has_object(words, at + 1, name_table.session_objects);

	if (is_in(verb, name_table.browsers) || is_in(verb, name_table.session_verbs))
		return true;
	if (is_in(verb, name_table.gestures))
		return is_last || has_session ||
		       has_object(words, at + 1, name_table.gesture_objects) ||
		       (is_in(verb, "wait") && is_in(words->at[at + 1], "for until"));
	if (is_in(verb, name_table.general_verbs) && has_session)
		return true;
	/* `docker_run` and `notion_new_page` create something. */
	if (at > 0 && !is_in(words->at[at - 1], name_table.session_namespaces))
		return is_last && is_in(verb, "exec terminate shell sql");
	if (is_in(verb, "new"))
		return at + 2 == words->count && has_word(words, at + 1, "page tab window");
	return is_last && is_in(verb, name_table.bare_names);
}

/* `set_up_account` and `set_reminder` create one. In `set_add`, "set" is a noun. */
static bool sets_state(const struct words *words, size_t at)
{
	if (has_word(words, at, "add create insert append submit send increment decrement") ||
	    (is_in(words->at[at], "set") && has_word(words, at, "reminder timer alarm")))
		return false;
	return is_in(words->at[at], name_table.state_verbs) &&
	       !has_word(words, at, name_table.relative_words) && !has_object(words, at + 1, "up");
}

/* An unknown object may be an amount of money, as in `move_usdc` or `modify_margin`. */
static bool has_only_known_objects(const struct words *words, size_t verb)
{
	for (size_t i = verb + 1; i < words->count; i++) {
		if (!is_in(words->at[i], name_table.service_namespaces) &&
		    !is_in(words->at[i], name_table.movable_objects) &&
		    !(i > verb + 1 && is_in(words->at[i], name_table.fillers)))
			return false;
	}
	return verb + 1 < words->count;
}

/* Less certain than sets_state(): an edit of text, or of a block's children, may append. */
static bool replaces_state(const struct words *words, size_t at)
{
	if (has_object(words, at, "move modify change") && !has_only_known_objects(words, at))
		return false;
	if (has_object(words, at, "create") && has_object(words, at + 1, "or"))
		return has_object(words, at + 2, "update replace");
	if (has_object(words, at, "patch edit modify change"))
		return at + 1 < words->count && !words_end_in(name_table.writes, words) &&
		       !has_word(words, at, "children file block text image");
	return has_object(words, at, "move upsert") ||
	       (has_object(words, at, "deploy") && has_word(words, at, "function worker"));
}

static bool is_git_command(const struct words *words, size_t at)
{
	return at > 0 && is_in(words->at[at - 1], "git") &&
	       is_in(words->at[at], name_table.git_verbs) && !sends_or_pays(words, at + 1) &&
	       !has_word(words, at + 1, "comment issue request");
}

static bool may_create(const struct words *words, size_t verb)
{
	return sends_or_pays(words, verb) || has_word(words, verb + 1, name_table.creating_verbs);
}

static enum mcp_name_meaning read_verb(const struct words *words, size_t at)
{
	struct str verb = words->at[at];

	if (at > 0 && at + 1 == words->count && is_in(words->at[at - 1], "git") &&
	    is_in(verb, "push"))
		return NAME_REPLACES_STATE;
	if (is_in(verb, name_table.read_verbs) || is_in(verb, name_table.read_nouns))
		return only_reads(words, at) ? NAME_LOOKS_UP : NAME_UNCLEAR;
	if (is_git_command(words, at))
		return NAME_DRIVES_SESSION;
	if (sets_state(words, at) && !moves_money(words, at))
		return NAME_SETS_STATE;
	return !may_create(words, at) && drives_session(words, at) ? NAME_DRIVES_SESSION
								   : NAME_UNCLEAR;
}

/* For a name without a known form, any of its words counts. */
static enum mcp_name_meaning read_words(const struct words *words, size_t verb)
{
	if (has_word(words, 0, name_table.paying_words) &&
	    !(verb < words->count && sets_state(words, verb)))
		return NAME_PAYS;
	if (has_word(words, 0, name_table.creating_verbs) || sends_or_pays(words, 0))
		return NAME_CREATES;
	if (has_object(words, verb, name_table.filing_verbs))
		return NAME_UNCLEAR;
	for (size_t i = 0; i < words->count; i++) {
		if (is_in(words->at[i], name_table.editing_words) ||
		    is_in(words->at[i], name_table.session_verbs) || sets_state(words, i) ||
		    (is_in(words->at[i], "write save") &&
		     has_word(words, 0, "file config setting buffer")))
			return NAME_EDITS;
	}
	return NAME_UNCLEAR;
}

static bool is_known_word(struct str word)
{
	const char *const lists[] = {
		name_table.read_verbs,	  name_table.read_nouns,     name_table.reads,
		name_table.state_verbs,	  name_table.session_verbs,  name_table.browsers,
		name_table.gestures,	  name_table.general_verbs,  name_table.bare_names,
		name_table.editing_words, name_table.filing_verbs,   name_table.creating_verbs,
		name_table.other_verbs,	  name_table.relative_words,
	};

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		if (name_is_among(word, lists[i]))
			return true;
	}
	return word_may_act(word) || is_in(word, name_table.sending_words) ||
	       is_in(word, name_table.billing_words) || is_in(word, name_table.paying_words);
}

/* Is it the verb, as in `acme_update_row`, or an object, as in `circulate_update_to_team`? */
static bool is_verb_after_unknown(const struct words *words, size_t at)
{
	struct str word = words->at[at], before = words->at[at - 1];

	for (size_t i = at + 1; i < words->count; i++) {
		if (name_is_among(words->at[i], name_table.writes))
			return false;
	}
	if (is_prefix(words, at - 1))
		return true;
	if (at + 1 < words->count)
		return !name_is_among(word, "list status count view diff") &&
		       !name_is_among(words->at[at + 1], "to for on with about request notice");
	return name_is_among(word, name_table.final_verbs) ||
	       (name_is_among(word, name_table.state_verbs) &&
		(word_is_plural(before) || name_is_among(before, name_table.subjects)));
}

static size_t find_verb(const struct words *words)
{
	size_t first = 0, unknown = 0;

	while (first < words->count && is_prefix(words, first))
		first++;
	for (size_t at = first; at < words->count && unknown <= VENDOR_WORDS_MAX; at++) {
		if (is_prefix(words, at))
			continue;
		if (is_known_word(words->at[at]) || is_git_command(words, at))
			return at == first || is_verb_after_unknown(words, at) ? at : first;
		unknown++;
	}
	return first;
}

enum mcp_name_meaning mcp_name_meaning(struct str name)
{
	return name_is_read_tool(name) ? NAME_READS : mcp_name_meaning_as_write(name).meaning;
}

struct mcp_write_name mcp_name_meaning_as_write(struct str name)
{
	const struct words words = words_of_operation(name);
	enum mcp_name_meaning meaning = NAME_UNCLEAR;
	size_t verb = find_verb(&words);

	if (verb < words.count && !has_word(&words, 0, name_table.conjunctions))
		meaning = read_verb(&words, verb);
	if (meaning == NAME_SETS_STATE && may_create(&words, verb))
		return (struct mcp_write_name){meaning, read_words(&words, verb)};
	if (meaning != NAME_UNCLEAR)
		return (struct mcp_write_name){meaning, meaning};
	meaning = read_words(&words, verb);
	if (replaces_state(&words, verb) && !moves_money(&words, 0) &&
	    !has_word(&words, 0, "and then") && !has_word(&words, 0, name_table.relative_words))
		return (struct mcp_write_name){NAME_REPLACES_STATE, meaning};
	return (struct mcp_write_name){meaning, meaning};
}
