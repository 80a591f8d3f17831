/*
 * Decide whether an operation's name says that it only reads.
 *
 * "get" and "describe" are always verbs. "list" and "search" are also nouns, as in `share_list` and
 * `list_import`, so the words around them must not be able to act as the verb.
 */
#include "core/name.h"
#include "core/name_table.h"

#include <ctype.h>

enum {
	PREFIX_WORDS_MAX = 3, /* mcp__google_drive__list_files */
	DIGITS_MAX = 2,	      /* ListEc2InstancesV2 */
};

bool word_is_plural(struct str word)
{
	return word.len > 2 && name_is_among(word, "*s") && !name_is_among(word, "*ss *us");
}

/* Also with a prefix, as in unpin, resend and deregister. */
static bool is_verb_in(struct str word, const char *list)
{
	return name_is_among(word, list) || (word.len > 4 && name_is_among(word, "un* re* de*") &&
					     name_is_among(str_from_index(word, 2), list));
}

static bool has_write(const struct words *words)
{
	for (size_t i = 0; i < words->count; i++) {
		struct str word = words->at[i];

		if (is_verb_in(word, name_table.writes) ||
		    name_is_among(word, name_table.conjunctions))
			return true;
	}
	return false;
}

bool word_may_act(struct str word)
{
	return is_verb_in(word, name_table.writes) ||
	       is_verb_in(word, name_table.writes_or_nouns) ||
	       name_is_among(word, name_table.particles) || name_is_among(word, "*ize *ify");
}

/* Could one of the first `count` words be the verb, or make the next word an object? */
static bool has_verb_before(const struct words *words, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (word_may_act(words->at[i]) &&
		    !(name_is_among(words->at[i], "merge") &&
		      name_is_among(words->at[i + 1], "request requests")))
			return true;
	}
	return false;
}

/* `list_42` and `search-9f3a` identify a resource. */
static bool has_id(struct str name, struct str word)
{
	struct str after = str_from_index(name, (size_t)(word.at - name.at) + word.len);
	size_t digits = 0;

	for (size_t i = 0; i < after.len; i++) {
		if (isdigit((unsigned char)after.at[i]) &&
		    (++digits > DIGITS_MAX || !i || !isalpha((unsigned char)after.at[i - 1])))
			return true;
	}
	return false;
}

/* Are the words after "list" or "search" its object? In `list_import` they are the verb. */
static bool has_object(const struct words *words, size_t at)
{
	bool has_plural = false, has_verb = false;

	for (size_t i = at + 1; i < words->count; i++) {
		struct str word = words->at[i];
		bool is_verb = is_verb_in(word, name_table.writes_or_nouns);

		if (is_verb && i == at + 1 && name_is_among(words->at[at], "list") &&
		    !(i + 1 < words->count &&
		      name_is_among(words->at[i + 1], "requests comments jobs tasks")))
			return false;
		has_plural |= word_is_plural(word);
		has_verb = is_verb || (has_verb && !word_is_plural(word)) ||
			   (!has_plural && name_is_among(word, "on to"));
	}
	/* After a prefix, only a plural tells `slack_list_users` from `acme_list_entry`. */
	return !has_verb && (has_plural || at == 0 || name_is_among(words->at[at], "search"));
}

/* In `contact.list` and `task/list`, the first word is a namespace. */
static bool is_kind_of_list(const struct words *words, size_t at)
{
	return at > 0 && name_is_among(words->at[at - 1], name_table.kinds_of_list) &&
	       str_find(STR("./:"), words->at[at].at[-1]) == 3;
}

static bool reads_at(struct str name, const struct words *words, size_t at, bool is_tool)
{
	bool is_last = at + 1 == words->count;

	if (!name_is_among(words->at[at], name_table.reads) || (!is_last && at > PREFIX_WORDS_MAX))
		return false;
	if (name_is_among(words->at[at], name_table.never_nouns))
		return is_last || !has_verb_before(words, at);
	return !has_verb_before(words, at) && !has_id(name, words->at[at]) &&
	       (is_tool || !is_kind_of_list(words, at)) && (is_last || has_object(words, at));
}

static bool reads(struct str name, bool is_tool)
{
	const struct words words = words_of_operation(name);

	for (size_t at = 0; at < words.count; at++) {
		if (reads_at(name, &words, at, is_tool))
			return !has_write(&words);
	}
	return false;
}

bool name_is_read(struct str name)
{
	return reads(name, false);
}

static bool reads_status(struct str name)
{
	const struct words words = words_of_operation(name);
	size_t last = words.count - 1;

	if (!words_end_in("status", &words))
		return false;
	return !last || (name_is_among(words.at[last - 1], name_table.subjects) &&
			 !has_write(&words) && !has_verb_before(&words, last - 1) &&
			 (last == 1 || !name_is_among(words.at[0], "log record")));
}

bool name_is_read_tool(struct str name)
{
	return reads(name, true) || reads_status(name);
}

/* The service's name is left out, because it may hold a verb: CodeDeploy_20141006. */
bool name_is_read_aws(struct str target, bool is_verb_first)
{
	struct str operation = target, part;

	while (str_split(&target, '.', &part))
		operation = part;
	if (is_verb_first)
		return name_next_word(&operation, NAME_CASE_SPLITS, &part) &&
		       name_is_among(
			       part,
			       "get list describe search query select filter lookup receive poll");
	return name_is_exactly_among(operation, "Query Scan") ||
	       str_starts_with(operation, STR("AssumeRole")) || reads(operation, false);
}
