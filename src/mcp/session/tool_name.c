/*
 * Reads what a tool does from its name, as in `browser_click` or `API-post-search`.
 *
 * A name is repeatable only if it has the form NAMESPACE* VERB ..., with a known namespace and
 * verb. Verbs that can start anything, such as `run`, also need a known object. So a word that is
 * missing from those lists leaves a tool guarded.
 */
#include "mcp/session/kind.h"

#include <ctype.h>

enum { WORDS_MAX = 16 };

/* Each word also matches its plural. */
static const char namespaces[] =
	"api mcp rest http v1 v2 v3 db database sql sqlite mysql postgres postgresql pg mongo "
	"mongodb "
	"redis fs file filesystem directory memory shell terminal tmux process git github gh "
	"gitlab "
	"gitea bitbucket jira confluence linear notion slack asana trello airtable google drive "
	"sheet calendar docker kubectl kubernetes k8s aws s3 web page tab mouse keyboard screen "
	"performance devtools mobile batch bulk force";
static const char browsers[] = "browser playwright puppeteer selenium chrome";
static const char git_verbs[] =
	"add am apply bisect blame branch checkout cherry clean clone commit config diff fetch "
	"init "
	"log merge mv pull rebase reflog remote reset restore revert rm show stage stash status "
	"submodule switch tag unstage worktree";
static const char read_verbs[] = "get read find fetch retrieve describe inspect explain grep glob";
/* These are nouns in names such as `list_add_item`. */
static const char read_nouns[] = "list search query select show view lookup count diff status";
static const char other_verbs[] = "send publish push pay sell share subscribe invite";
static const char state_verbs[] = "set unset update delete remove clear enable disable rename";
static const char session_verbs[] =
	"click dblclick tap hover fill type press scroll swipe drag navigate goto reload resize "
	"emulate focus wait screenshot bash sh zsh powershell cd";
static const char general_verbs[] =
	"run execute exec eval evaluate start stop restart kill terminate interact take open "
	"close handle switch go next previous";
static const char session_objects[] =
	"sql query statement command cmd shell bash terminal script code python javascript js cell "
	"test lint linter check process session search page tab window dialog url screenshot "
	"snapshot trace back forward";
/* These may stand alone, as in a shell server's only tool. */
static const char bare_names[] =
	"run execute exec eval evaluate terminate shell terminal sql python repl";
static const char fillers[] = "with in a the";
static const char conjunctions[] = "and or then";
static const char relative_words[] = "last first next oldest newest latest random";
static const char creating_verbs[] =
	"create add insert append new post submit upload import clone copy duplicate fork generate "
	"register schedule increment decrement";
static const char sending_words[] =
	"send push publish deploy deployment release pipeline workflow trigger dispatch notify "
	"notification email mail sms tweet reply invite broadcast pay payment payout payroll "
	"charge "
	"refund transfer withdraw withdrawal deposit order purchase buy sell trade book booking "
	"invoice bill credit debit balance wire transaction mint reminder timer alarm";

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

static bool has_session_object(const struct words *words, size_t at)
{
	while (at < words->count && is_in(words->at[at], fillers))
		at++;
	return at < words->count && is_in(words->at[at], session_objects);
}

/* Names generated from OpenAPI put the HTTP method before the verb, as in `API-post-search`. */
static bool is_prefix(const struct words *words, size_t at)
{
	if (at + 1 == words->count)
		return false;
	if (is_in(words->at[at], "post"))
		return at > 0 && is_in(words->at[at - 1], "api") &&
		       has_word(words, words->count - 1, "search query");
	return is_in(words->at[at], namespaces);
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

static enum mcp_name_meaning read_verb(const struct words *words, size_t at)
{
	struct str verb = words->at[at];
	bool is_last = at + 1 == words->count, is_git = at > 0 && is_in(words->at[at - 1], "git");

	if (is_git && is_last && is_in(verb, "push"))
		return NAME_PUBLISHES_STATE;
	if (is_in(verb, read_verbs) || is_in(verb, read_nouns))
		return only_reads(words, at) ? NAME_READS : NAME_UNCLEAR;
	if (has_word(words, at, sending_words))
		return NAME_CREATES;
	if (is_git && is_in(verb, git_verbs) && !has_word(words, at + 1, "comment issue request"))
		return NAME_DRIVES_SESSION;
	if (has_word(words, at + 1, creating_verbs))
		return NAME_UNCLEAR;
	if (is_in(verb, state_verbs))
		return has_word(words, at, relative_words) ? NAME_UNCLEAR : NAME_SETS_STATE;
	if (is_in(verb, browsers) || is_in(verb, session_verbs) ||
	    (is_last && is_in(verb, bare_names)) ||
	    (is_in(verb, "new") && at + 2 == words->count &&
	     has_word(words, at + 1, "page tab window")) ||
	    (is_in(verb, general_verbs) && has_session_object(words, at + 1)))
		return NAME_DRIVES_SESSION;
	return NAME_UNCLEAR;
}

enum mcp_name_meaning mcp_name_meaning(struct str name)
{
	enum mcp_name_meaning meaning = NAME_UNCLEAR;
	struct words words = {0};
	size_t verb = 0;

	if (!split(name, &words))
		return NAME_CREATES; /* nothing rules it out */
	while (verb < words.count && is_prefix(&words, verb))
		verb++;
	if (verb < words.count && !has_word(&words, 0, conjunctions))
		meaning = read_verb(&words, verb);
	if (meaning == NAME_UNCLEAR &&
	    (has_word(&words, 0, creating_verbs) || has_word(&words, 0, sending_words)))
		return NAME_CREATES;
	return meaning;
}
