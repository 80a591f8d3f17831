/*
 * Taking the facts of the rules out of a command.
 *
 * Each rule names parts of the request, and a part becomes a text: a string as it is, anything
 * else by its canonical text, a parameter of the route without its escapes. So 17 in a path and
 * "17" in a body name one thing, which is what two actions that share a lock need. The texts go
 * into a hash, each with its length before it, so that no two lists of parts give the same bytes.
 *
 * Names of locks are folded first: lower case for ASCII, which most are and which costs nothing,
 * else libunistring's full case folding and NFC. What is not UTF-8 (only an escape in a path can
 * be that) is taken byte by byte.
 *
 * Can fail: memory. A field of a lock or a budget that is not there is a mistake of ours or of the
 * check of the configuration; nothing is guessed then, and the request is not sent.
 */
#include "core/rules/rule_facts.h"

#include "base/err.h"
#include "core/command/cap.h"
#include "core/rules/mask.h"
#include "core/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <unicase.h>
#include <uninorm.h>
#include <unistr.h>

enum { PART_ABSENT = 1 };
enum {
	WHOLE_TEXT = 24,   /* a whole number of 64 bits and a NUL */
	FOLDED_SIZE = 512, /* bytes that are folded without asking for memory */
	SHOWN_MAX = 120,   /* bytes of a value in a lock's name */
};
static const struct str cut = {"…", sizeof("…") - 1};

/* One command being looked at. */
struct looking {
	const struct action *action;
	const struct json_value *command;
	struct str account, lock_account;
	struct str upstream, path;
	struct str values[ROUTE_SEGMENTS_MAX]; /* of the route's parameters */
	size_t value_count;
	struct arena *mem;
};

/* A part as a text. */
struct part_text {
	struct str text; /* in the command, the path, `whole` or memory */
	char whole[WHOLE_TEXT];
};

static void find_parameters(struct looking *looking, struct str path);
static int find_unique(struct looking *looking, struct rule_facts *facts);
static int find_lock(struct looking *looking, struct rule_facts *facts);
static int find_budget(struct looking *looking, struct rule_facts *facts);
static int find_opened(struct looking *looking, struct rule_facts *facts);

int rule_facts_of(const struct action *action, struct str account, struct str upstream,
		  struct str path, const struct json_value *command, struct arena *mem,
		  struct rule_facts *out_facts)
{
	struct rule_facts facts = {.has_unique = false};
	struct looking looking;
	int r;

	looking.action = action;
	looking.command = command;
	looking.account = account;
	looking.upstream = upstream;
	looking.lock_account = realm_account(account, action->lock_realm, mem);
	if (account.at && !looking.lock_account.at)
		return fail(FAIL_MEMORY);
	looking.mem = mem;
	find_parameters(&looking, path);
	r = action->contract == CONTRACT_BUSINESS_KEY ? 0 : find_unique(&looking, &facts);
	if (r == 0)
		r = find_lock(&looking, &facts);
	if (r == 0)
		r = find_budget(&looking, &facts);
	if (r == 0)
		r = find_opened(&looking, &facts);
	if (r == 0)
		r = cap_request_of(action, command, mem, &facts.caps);
	if (r == PART_ABSENT)
		return fail(FAIL_UNPLANNED);
	if (r == 0)
		*out_facts = facts;
	return r;
}

/* The path is split only for an action that has a rule with parts. */
static void find_parameters(struct looking *looking, struct str path)
{
	const struct action *action = looking->action;

	looking->path = path;
	looking->value_count = 0;
	if (action->unique.count == 0 && action->lock.count == 0 && !action->budget.is_declared)
		return;
	if (!route_values(&action->route, path, looking->values))
		return;
	looking->value_count = action->route.parameter_count;
}

/* Parts */

/* Whole numbers are the common ones, and their canonical text is plain digits. */
static int number_text(struct looking *looking, const struct json_value *value,
		       struct part_text *out_part)
{
	int64_t whole;

	if (!json_number_to_i64(&value->number, &whole))
		return json_canonical_str(value, looking->mem, &out_part->text);
	snprintf(out_part->whole, sizeof(out_part->whole), "%lld", (long long)whole);
	out_part->text = str_from(out_part->whole);
	return 0;
}

static int value_text(struct looking *looking, const struct json_value *value,
		      struct part_text *out_part)
{
	switch (value->type) {
	case JSON_NULL:
		return PART_ABSENT;
	case JSON_STRING:
		out_part->text = value->string;
		return 0;
	case JSON_TRUE:
	case JSON_FALSE:
		out_part->text = value->type == JSON_TRUE ? STR("true") : STR("false");
		return 0;
	case JSON_NUMBER:
		return number_text(looking, value, out_part);
	case JSON_ARRAY:
	case JSON_OBJECT:
		return json_canonical_str(value, looking->mem, &out_part->text);
	}
	impossible("a JSON value of no type");
}

static const struct json_value *value_at(const struct looking *looking, struct str pointer)
{
	return looking->command ? json_at(looking->command, pointer) : NULL;
}

/* 0, PART_ABSENT (not there, or null), FAIL_MEMORY. */
static int find_part(struct looking *looking, const struct rule_part *part,
		     struct part_text *out_part)
{
	const struct json_value *value;

	if (part->pointer.len == 0)
		return part->parameter < looking->value_count
			       ? text_unescape_all(looking->values[part->parameter], looking->mem,
						   &out_part->text)
			       : PART_ABSENT;
	value = value_at(looking, part->pointer);
	return value ? value_text(looking, value, out_part) : PART_ABSENT;
}

/* Tag and its NUL, then the account: every hash begins with them. */
static void begin(struct hasher *hasher, struct str tag, struct str account)
{
	hasher_init(hasher);
	hasher_add(hasher, tag.at, tag.len + 1);
	hasher_add_part(hasher, account);
}

/* Identities */

/* With `is_plain`, the rule's `scope` and `ignore_case` are disregarded. */
static int hash_unique(const struct business_key *key, struct str account, bool is_plain,
		       struct hash *out_hash)
{
	struct hasher hasher;
	int r = 0;

	if (key->is_global && !is_plain)
		begin(&hasher, STR("counterfoil/global-unique/1"), STR(""));
	else
		begin(&hasher, STR("counterfoil/unique/1"), account);
	if (key->realm.len)
		hasher_add_part(&hasher, key->realm);
	hasher_add_part(&hasher, key->action);
	for (size_t i = 0; i < key->count && r == 0; i++) {
		if (key->ignores_case[i] && !is_plain)
			r = rule_add_folded(&hasher, key->parts[i]);
		else
			hasher_add_part(&hasher, key->parts[i]);
	}
	hasher_end(&hasher, out_hash);
	return r;
}

int business_key_hashes(const struct business_key *key, struct str account, struct hash out[2])
{
	bool may_differ = key->is_global;
	int r = hash_unique(key, account, false, &out[0]);

	for (size_t i = 0; i < key->count; i++)
		may_differ |= key->ignores_case[i];
	out[1] = out[0];
	return r == 0 && may_differ ? hash_unique(key, account, true, &out[1]) : r;
}

/* 0; PART_ABSENT if the request has no business key. The key may point into `parts`. */
static int read_unique(struct looking *looking, struct part_text parts[RULE_PARTS_MAX],
		       struct business_key *out_key)
{
	const struct rule_unique *unique = &looking->action->unique;

	require(unique->count <= RULE_PARTS_MAX);
	*out_key = (struct business_key){.action = looking->action->name,
					 .realm = looking->action->realm,
					 .is_global = unique->is_global,
					 .count = unique->count};
	for (size_t i = 0; i < unique->count; i++) {
		int r = find_part(looking, &unique->by[i], &parts[i]);

		if (r != 0 || parts[i].text.len == 0)
			return r < 0 ? r : PART_ABSENT;
		out_key->parts[i] = parts[i].text;
		out_key->ignores_case[i] = unique->by[i].ignores_case;
	}
	return unique->count ? 0 : PART_ABSENT;
}

int business_key_of(const struct action *action, struct str path, const struct json_value *command,
		    struct arena *mem, struct business_key *out_key)
{
	struct looking looking = {.action = action, .command = command, .mem = mem};
	struct part_text parts[RULE_PARTS_MAX];
	int r;

	find_parameters(&looking, path);
	r = read_unique(&looking, parts, out_key);
	if (r != 0)
		out_key->count = 0;
	for (size_t i = 0; i < out_key->count; i++) {
		out_key->parts[i] = arena_str(mem, out_key->parts[i]);
		if (!out_key->parts[i].at)
			return FAIL_MEMORY;
	}
	return r < 0 ? r : 0;
}

static int find_unique(struct looking *looking, struct rule_facts *facts)
{
	const struct rule_unique *unique = &looking->action->unique;
	struct part_text parts[RULE_PARTS_MAX];
	struct business_key key;
	struct hash hashes[2];
	int r = read_unique(looking, parts, &key);

	if (r != 0)
		return r < 0 ? r : 0;
	r = business_key_hashes(&key, looking->account, hashes);
	facts->unique = hashes[0];
	facts->plain_unique = hashes[1];
	facts->has_unique = true;
	facts->has_plain_unique = !hash_equal(&hashes[0], &hashes[1]);
	facts->unique_ms = unique->for_ms;
	return r;
}

/* Locks */

static int add_lower(struct hasher *hasher, struct str text)
{
	char small[FOLDED_SIZE];
	char *lower = text.len > sizeof(small) ? malloc(text.len) : small;

	if (!lower)
		return FAIL_MEMORY;
	for (size_t i = 0; i < text.len; i++)
		lower[i] = ascii_lower(text.at[i]);
	hasher_add_part(hasher, str_of(lower, text.len));
	if (lower != small)
		free(lower);
	return 0;
}

int rule_add_folded(struct hasher *hasher, struct str text)
{
	const uint8_t *bytes = (const uint8_t *)text.at;
	uint8_t small[FOLDED_SIZE], *folded;
	size_t len = sizeof(small);

	if (text_is_ascii(text) || u8_check(bytes, text.len))
		return add_lower(hasher, text);
	folded = u8_casefold(bytes, text.len, NULL, UNINORM_NFC, small, &len);
	if (!folded)
		return FAIL_MEMORY;
	hasher_add_part(hasher, str_of((const char *)folded, len));
	if (folded != small)
		free(folded);
	return 0;
}

static bool has_secret(const struct action_field *fields, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (fields[i].is_secret || has_secret(fields[i].fields, fields[i].field_count))
			return true;
	}
	return false;
}

bool rule_is_secret(const struct action *action, struct str pointer)
{
	const struct action_field *fields = action->fields, *field;
	size_t count = action->field_count;

	while (pointer.len) {
		field = action_field_enter(fields, count, &pointer);
		if (!field)
			return false;
		if (field->is_secret)
			return true;
		fields = field->fields;
		count = field->field_count;
	}
	return has_secret(fields, count);
}

static char *put(char *out, struct str text)
{
	if (text.len)
		memcpy(out, text.at, text.len);
	return out + text.len;
}

/* A value for people: on one line, and not as long as a client likes. */
static char *write_shown(char *out, struct str text)
{
	size_t len = text.len > SHOWN_MAX ? SHOWN_MAX : text.len;

	while (len > 0 && len < text.len && ((unsigned char)text.at[len] & 0xc0) == 0x80)
		len--; /* not in the middle of a character */
	for (size_t i = 0; i < len; i++)
		*out++ = (char)(text_is_control(text.at[i]) || text.at[i] == '\t' ? ' '
										  : text.at[i]);
	return len < text.len ? put(out, cut) : out;
}

static bool is_secret_part(const struct looking *looking, const struct rule_part *part)
{
	struct masked_path room;

	if (part->pointer.len)
		return rule_is_secret(looking->action, part->pointer);
	return part->parameter < looking->value_count &&
	       !str_contains(mask_path(looking->action, looking->path, STR(PATH_MASK), &room),
			     looking->values[part->parameter]);
}

/* "deployments environment=production service=web" */
static int name_lock(struct looking *looking, const struct part_text *parts, struct str *out_name)
{
	const struct rule_lock *lock = &looking->action->lock;
	size_t size = lock->resource.len;
	char *name, *end;

	for (size_t i = 0; i < lock->count; i++)
		size += 2 + lock->on[i].name.len + SHOWN_MAX + cut.len;
	name = arena_alloc(looking->mem, size);
	if (!name)
		return FAIL_MEMORY;
	end = put(name, lock->resource);
	for (size_t i = 0; i < lock->count; i++) {
		const struct rule_part *part = &lock->on[i];

		if (end > name)
			*end++ = ' ';
		end = put(end, part->name);
		*end++ = '=';
		end = is_secret_part(looking, part) ? put(end, STR("(secret)"))
						    : write_shown(end, parts[i].text);
	}
	*out_name = str_of(name, (size_t)(end - name));
	return 0;
}

/* Beyond 64 bits no lock has such a version, on either side. */
static int64_t version_of(const struct json_number *number)
{
	int64_t version;

	if (json_number_to_i64(number, &version))
		return version;
	return number->is_negative ? INT64_MIN : INT64_MAX;
}

static void find_version(struct looking *looking, struct rule_facts *facts)
{
	const struct rule_lock *lock = &looking->action->lock;
	const struct json_value *value = NULL;

	if (lock->version.len)
		value = value_at(looking, lock->version);
	facts->has_version = value && value->type == JSON_NUMBER;
	if (facts->has_version)
		facts->version = version_of(&value->number);
}

/* "environment", whether it is the field of that name or the parameter. */
static struct str name_of_part(const struct rule_part *part)
{
	return part->pointer.len ? str_from_index(part->pointer, 1) : part->name;
}

/*
 * What kind of thing is held: the resource that is named, or the names of its parts. A ticket 5 is
 * no order 5; but two actions that call one thing by different names can say so.
 */
static int add_kind(struct hasher *hasher, const struct rule_lock *lock)
{
	int r = rule_add_folded(hasher, lock->resource);

	for (size_t i = 0; i < lock->count && r == 0 && !lock->resource.len; i++)
		hasher_add_part(hasher, name_of_part(&lock->on[i]));
	return r;
}

static int hash_lock(struct looking *looking, const struct part_text *parts, bool is_global,
		     struct hash *out_hash)
{
	const struct rule_lock *lock = &looking->action->lock;
	struct hasher hasher;
	int r;

	if (is_global)
		begin(&hasher, STR("counterfoil/global-lock/1"), looking->action->lock_realm);
	else
		begin(&hasher, STR("counterfoil/lock/1"), looking->lock_account);
	r = add_kind(&hasher, lock);
	for (size_t i = 0; i < lock->count && r == 0; i++)
		r = rule_add_folded(&hasher, parts[i].text);
	hasher_end(&hasher, out_hash);
	return r;
}

static int find_lock(struct looking *looking, struct rule_facts *facts)
{
	const struct rule_lock *lock = &looking->action->lock;
	struct part_text parts[RULE_PARTS_MAX];
	int r = 0;

	if (lock->count == 0)
		return 0;
	require(lock->count <= RULE_PARTS_MAX);
	for (size_t i = 0; i < lock->count && r == 0; i++) {
		r = find_part(looking, &lock->on[i], &parts[i]);
		if (r == PART_ABSENT && looking->action->tool.len) { /* an optional argument */
			parts[i].text = STR("");
			r = 0;
		}
	}
	if (r == 0)
		r = hash_lock(looking, parts, lock->is_global, &facts->lock);
	if (r == 0 && lock->is_global)
		r = hash_lock(looking, parts, false, &facts->plain_lock);
	if (r == 0)
		r = name_lock(looking, parts, &facts->lock_name);
	if (r != 0)
		return r;
	facts->has_plain_lock = lock->is_global;
	facts->has_lock = true;
	facts->lock_queues = lock->is_queue;
	find_version(looking, facts);
	return 0;
}

/* Budgets */

struct str realm_account(struct str account, struct str realm, struct arena *mem)
{
	if (!realm.len)
		return account;
	return arena_printf(mem, "%.*s\n%.*s", STR_ARG(account), STR_ARG(realm));
}

void budget_hash(struct str account, struct str upstream, struct str id, struct hash *out_hash)
{
	struct hasher hasher;

	begin(&hasher, STR("counterfoil/budget/1"), account);
	hasher_add_part(&hasher, upstream);
	hasher_add_part(&hasher, id);
	hasher_end(&hasher, out_hash);
}

/* Money as command_read() has it. Less than nothing counts as nothing: given back, or taken away,
 * it would make room for others on a stranger's word. */
static int find_money(struct looking *looking, struct str pointer, struct money *out_money)
{
	const struct json_value *value = value_at(looking, pointer), *currency, *amount;

	currency = value ? json_member(value, STR("currency")) : NULL;
	amount = value ? json_member(value, STR("minor_units")) : NULL;
	if (!currency || currency->type != JSON_STRING ||
	    currency->string.len >= sizeof(out_money->currency) || !amount ||
	    amount->type != JSON_NUMBER ||
	    !json_number_to_i64(&amount->number, &out_money->minor_units))
		return PART_ABSENT;
	if (out_money->minor_units < 0)
		out_money->minor_units = 0;
	out_money->digits = &looking->action->currency_digits;
	memset(out_money->currency, 0, sizeof(out_money->currency));
	memcpy(out_money->currency, currency->string.at, currency->string.len);
	return 0;
}

static int find_budget(struct looking *looking, struct rule_facts *facts)
{
	const struct rule_budget *budget = &looking->action->budget;
	struct part_text whose;
	int r;

	if (!budget->is_declared)
		return 0;
	r = find_part(looking, &budget->of, &whose);
	if (r == 0)
		r = find_money(looking, budget->amount, &facts->spends);
	if (r != 0)
		return r;
	budget_hash(looking->account, looking->upstream, whose.text, &facts->budget);
	facts->has_budget = true;
	facts->lets_unknown_budget = budget->lets_unknown;
	return 0;
}

static int find_opened(struct looking *looking, struct rule_facts *facts)
{
	const struct rule_opens_budget *opens = &looking->action->opens_budget;
	int r;

	if (!opens->is_declared)
		return 0;
	r = find_money(looking, opens->amount, &facts->opens);
	if (r != 0)
		return r;
	facts->opens_budget = true;
	facts->budget_ms = opens->for_ms;
	return 0;
}
