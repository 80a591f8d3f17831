/*
 * Reads what a tool does from its name, as in `browser_click` or `API-post-search`.
 *
 * A name is repeatable only if it has the form NAMESPACE* VERB ..., with a known namespace and
 * verb. Verbs that can start anything, such as `run`, also need a known object. So a word that is
 * missing from those lists leaves a tool guarded.
 */
#include "mcp/session/kind.h"

#include "core/name.h"

#include <ctype.h>

enum { WORDS_MAX = 16 };

/* Each word also matches its plural. */
static const char session_namespaces[] =
	"mcp db database sql sqlite mysql postgres postgresql pg mongo mongodb redis shell "
	"terminal tmux process web page tab mouse keyboard screen performance devtools mobile "
	"computer desktop ui";
static const char service_namespaces[] =
	"api rest http v1 v2 v3 fs file filesystem directory memory git github gh gitlab gitea "
	"bitbucket jira confluence linear notion slack asana trello airtable google drive sheet "
	"calendar docker kubectl kubernetes k8s aws s3 batch bulk force";
static const char browsers[] = "browser playwright puppeteer selenium chrome";
static const char git_verbs[] =
	"add am apply bisect blame branch checkout cherry clean clone commit config diff fetch "
	"init log merge mv pull rebase reflog remote reset restore revert rm show stage stash "
	"status submodule switch tag unstage worktree";
static const char read_verbs[] = "get read find fetch retrieve describe inspect explain grep glob";
/* These are nouns in names such as `list_add_item`. */
static const char read_nouns[] = "list search query select show view lookup count diff status";
static const char other_verbs[] =
	"send publish push pay sell sale buy share subscribe invite notify broadcast dispatch "
	"deploy withdraw";
static const char state_verbs[] = "set unset update delete remove clear enable disable rename";
static const char session_verbs[] =
	"click dblclick hover scroll drag navigate goto emulate screenshot bash zsh powershell";
/* These have other meanings, as in `swipe_card`. They stand alone or have a known object. */
static const char gestures[] = "tap fill type press swipe reload resize focus wait sh cd";
static const char gesture_objects[] =
	"form field input key button text element selector link screen app coordinate up down "
	"left right enter load navigation";
static const char general_verbs[] =
	"run execute exec eval evaluate start stop restart kill terminate interact take open "
	"close handle switch go next previous";
static const char session_objects[] =
	"sql query statement command cmd shell bash terminal script code python javascript js "
	"cell test lint linter check process session search page tab window dialog url "
	"screenshot snapshot trace back forward expression";
/* These may stand alone, as in a shell server's only tool. */
static const char bare_names[] =
	"run execute exec eval evaluate terminate shell terminal sql python repl";
static const char editing_words[] =
	"edit editor move replace patch diff modify change alter amend revise mutate tweak "
	"overwrite rewrite refactor fix format reformat indent sort reorder organize swap flip "
	"rotate resize crop convert transform trim truncate clean prune toggle mark pin unpin "
	"switch configure activate deactivate close reopen undo redo revert reset restore "
	"refresh recalculate reindex build rebuild compile lint test lock unlock archive "
	"unarchive";
/* These create something, but elsewhere in a name they are nouns, as in `update_record`. */
static const char filing_verbs[] = "record log request report open issue store";
static const char fillers[] = "with in a the at on by for to";
static const char conjunctions[] = "and or then";
static const char relative_words[] = "last first next oldest newest latest random";
static const char creating_verbs[] =
	"create add insert append prepend new post submit upload import clone copy duplicate "
	"fork generate register schedule increment decrement make enqueue spawn provision "
	"reserve enroll join signup";
static const char paying_words[] =
	"pay paid payment payout payroll charge refund transfer withdraw withdrawal deposit "
	"purchase buy sell trade wire mint donate donation bid money fund liquidity";
static const char sending_words[] =
	"send push publish deploy deployment release pipeline workflow trigger dispatch notify "
	"notification email mail sms tweet reply invite broadcast call order book booking "
	"checkout invoice bill billing subscription credit debit balance wallet transaction "
	"reminder timer alarm";

struct words {
	struct str at[WORDS_MAX];
	size_t count;
};

static bool is_in(struct str word, const char *list)
{
	struct str rest = str_from(list), entry;
	struct str singular = word;

	if (word.len > 2 && ascii_lower(word.at[word.len - 1]) == 's')
		singular.len--;
	while (str_split(&rest, ' ', &entry)) {
		if (str_equal_nocase(entry, word) || str_equal_nocase(entry, singular))
			return true;
	}
	return false;
}

static bool has_word(const struct words *words, size_t from, const char *list)
{
	for (size_t i = from; i < words->count; i++) {
		if (is_in(words->at[i], list))
			return true;
	}
	return false;
}

/* At the capital of `getPage` and of `SQLQuery`. */
static bool starts_word(struct str name, size_t i)
{
	const unsigned char *at = (const unsigned char *)name.at + i;

	return isupper(at[0]) && (!isupper(at[-1]) || (i + 1 < name.len && islower(at[1])));
}

/* False: the name has too many words, or is not ASCII. */
static bool split(struct str name, struct words *out)
{
	bool is_in_word = false;

	for (size_t i = 0; i < name.len; i++) {
		unsigned char byte = (unsigned char)name.at[i];

		if (byte > 127)
			return false;
		if (isalnum(byte) && (!is_in_word || starts_word(name, i))) {
			if (out->count == WORDS_MAX)
				return false;
			out->at[out->count++] = str_of(name.at + i, 0);
		}
		is_in_word = isalnum(byte);
		if (is_in_word)
			out->at[out->count - 1].len++;
	}
	return true;
}

static bool has_object(const struct words *words, size_t at, const char *objects)
{
	while (at < words->count && is_in(words->at[at], fillers))
		at++;
	return at < words->count && is_in(words->at[at], objects);
}

static bool sends_or_pays(const struct words *words, size_t from)
{
	return has_word(words, from, sending_words) || has_word(words, from, paying_words);
}

/* Names generated from OpenAPI put the HTTP method before the verb, as in `API-post-search`. */
static bool is_prefix(const struct words *words, size_t at)
{
	if (at + 1 == words->count)
		return false;
	if (is_in(words->at[at], "post"))
		return at > 0 && is_in(words->at[at - 1], "api") &&
		       has_word(words, words->count - 1, "search query");
	return is_in(words->at[at], session_namespaces) || is_in(words->at[at], service_namespaces);
}

/* `list_posts` reads, but `list_post` may not. `get_next_job` may take a job off a queue. */
static bool only_reads(const struct words *words, size_t at)
{
	for (size_t i = at + 1; i < words->count; i++) {
		struct str word = words->at[i];

		if (is_in(word, "next new"))
			return false;
		if (is_in(words->at[at], read_nouns) && ascii_lower(word.at[word.len - 1]) != 's' &&
		    (is_in(word, creating_verbs) || is_in(word, other_verbs)))
			return false;
	}
	return true;
}

static bool drives_session(const struct words *words, size_t at)
{
	struct str verb = words->at[at];
	bool is_last = at + 1 == words->count,
	     has_session = has_object(words, at + 1, session_objects);

	if (is_in(verb, browsers) || is_in(verb, session_verbs))
		return true;
	if (is_in(verb, gestures))
		return is_last || has_session || has_object(words, at + 1, gesture_objects) ||
		       (is_in(verb, "wait") && is_in(words->at[at + 1], "for until"));
	if (is_in(verb, general_verbs) && has_session)
		return true;
	/* `docker_run` and `notion_new_page` create something. */
	if (at > 0 && !is_in(words->at[at - 1], session_namespaces))
		return is_last && is_in(verb, "exec terminate shell sql");
	if (is_in(verb, "new"))
		return at + 2 == words->count && has_word(words, at + 1, "page tab window");
	return is_last && is_in(verb, bare_names);
}

/* `set_up_account` creates one. */
static bool sets_state(const struct words *words, size_t at)
{
	return is_in(words->at[at], state_verbs) && !has_word(words, at, relative_words) &&
	       !has_object(words, at + 1, "up");
}

static bool is_git_command(const struct words *words, size_t at)
{
	return at > 0 && is_in(words->at[at - 1], "git") && is_in(words->at[at], git_verbs) &&
	       !sends_or_pays(words, at + 1) && !has_word(words, at + 1, "comment issue request");
}

static enum mcp_name_meaning read_verb(const struct words *words, size_t at)
{
	struct str verb = words->at[at];

	if (at > 0 && at + 1 == words->count && is_in(words->at[at - 1], "git") &&
	    is_in(verb, "push"))
		return NAME_PUBLISHES_STATE;
	if (is_in(verb, read_verbs) || is_in(verb, read_nouns))
		return only_reads(words, at) ? NAME_LOOKS_UP : NAME_UNCLEAR;
	if (is_git_command(words, at))
		return NAME_DRIVES_SESSION;
	if (sends_or_pays(words, at) || has_word(words, at + 1, creating_verbs))
		return NAME_UNCLEAR;
	if (sets_state(words, at))
		return NAME_SETS_STATE;
	return drives_session(words, at) ? NAME_DRIVES_SESSION : NAME_UNCLEAR;
}

/* For a name without a known form, any of its words counts. */
static enum mcp_name_meaning read_words(const struct words *words, size_t verb)
{
	if (has_word(words, 0, paying_words) && !(verb < words->count && sets_state(words, verb)))
		return NAME_PAYS;
	if (has_word(words, 0, creating_verbs) || sends_or_pays(words, 0))
		return NAME_CREATES;
	if (has_object(words, verb, filing_verbs))
		return NAME_UNCLEAR;
	for (size_t i = 0; i < words->count; i++) {
		if (is_in(words->at[i], editing_words) || is_in(words->at[i], session_verbs) ||
		    sets_state(words, i) ||
		    (is_in(words->at[i], "write save") &&
		     has_word(words, 0, "file config setting buffer")))
			return NAME_EDITS;
	}
	return NAME_UNCLEAR;
}

enum mcp_name_meaning mcp_name_meaning(struct str name)
{
	enum mcp_name_meaning meaning = NAME_UNCLEAR;
	struct words words = {0};
	size_t verb = 0;

	if (name_is_read_tool(name))
		return NAME_READS;
	if (!split(name, &words))
		return NAME_UNCLEAR;
	while (verb < words.count && is_prefix(&words, verb))
		verb++;
	if (verb < words.count && !has_word(&words, 0, conjunctions))
		meaning = read_verb(&words, verb);
	return meaning == NAME_UNCLEAR ? read_words(&words, verb) : meaning;
}
