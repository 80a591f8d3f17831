/*
 * One value: from a node of the file into a member of the settings.
 *
 * Every kind has one reader. It checks the shape of the node, then the text, then the
 * range, reports the first of these that is wrong, and writes the member only when all are
 * right. Defaults of the table come this way, too.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/access.h"
#include "config/settings/values.h"
#include "core/command/money.h"
#include "core/secret.h"

#include <sched.h>
#include <stdarg.h>

enum { MEND_MAX = 256 };

static int read_scalar(struct reading *reading, const struct setting *setting, void *member,
		       struct node *node);
static int read_list(struct reading *reading, const struct setting *setting, void *member,
		     struct node *node);

/* What a node has to be. A status may stand alone, as a list of one. */
static enum node_kind shape_of(const struct setting *setting, const struct node *node)
{
	switch (setting->kind) {
	case KIND_ACCOUNTS:
	case KIND_WHEN:
	case KIND_POINTERS:
	case KIND_SELECTION:
	case KIND_STATUS:
		return node->kind == NODE_LIST ? NODE_LIST : NODE_SCALAR;
	case KIND_PATTERNS:
		return node->kind == NODE_MAP ? NODE_MAP : NODE_SCALAR;
	case KIND_HEADER_NAMES:
	case KIND_ROUTES:
	case KIND_ROUTE_PATHS:
	case KIND_STATUSES:
	case KIND_NETWORKS:
	case KIND_HEADERS:
	case KIND_VALUES:
	case KIND_PARTS:
	case KIND_PATHS:
	case KIND_WORDS:
	case KIND_ANCHORS:
	case KIND_WITNESSES:
	case KIND_CAPS:
	case KIND_CONDITIONS:
	case KIND_STRINGS:
		return NODE_LIST;
	case KIND_ENVIRONMENT:
	case KIND_CLAIMS:
	case KIND_DIGITS:
	case KIND_FIELDS:
	case KIND_ITEM:
		return NODE_MAP;
	default:
		return NODE_SCALAR;
	}
}

static bool is_nothing(const struct node *node)
{
	return node->kind == NODE_SCALAR && node->is_plain &&
	       (node->text.len == 0 || str_equal(node->text, STR("~")) ||
		str_equal(node->text, STR("null")));
}

static void list_choices(const struct setting *setting, char mend[MEND_MAX]);

static const char *sample(const struct setting *setting)
{
	return setting->example ? setting->example : setting->default_value;
}

static void report_shape(struct reading *reading, const struct setting *setting,
			 const struct node *node)
{
	static const char *const found[] = {"a single value", "a list", "a mapping"};
	char mend[MEND_MAX];

	snprintf(mend, sizeof(mend), "use %s, such as %s", setting_type(setting), sample(setting));
	if (setting->kind == KIND_CHOICE)
		list_choices(setting, mend);
	if (is_nothing(node))
		value_report(reading, setting, node->place, mend, "has no value");
	else
		value_report(reading, setting, node->place, mend, "is %s, but must be %s",
			     found[node->kind], setting_type(setting));
}

static int read_node(struct reading *reading, const struct setting *setting, void *member,
		     struct node *node)
{
	enum node_kind expected = shape_of(setting, node);

	if (setting->kind == KIND_VALUE)
		return value_read_of_action(reading, setting, member, node);
	if (is_nothing(node) || node->kind != expected) {
		report_shape(reading, setting, node);
		return 0;
	}
	if (expected == NODE_LIST)
		return read_list(reading, setting, member, node);
	if (setting->kind == KIND_CLAIMS)
		return read_required_claims(reading, setting, member, node);
	if (setting->kind == KIND_ENVIRONMENT)
		return read_environment(reading, setting, member, node);
	if (node->text.len > SETTINGS_TEXT_MAX) {
		value_report(reading, setting, node->place, "use at most 4096 bytes",
			     "is too long");
		return 0;
	}
	return read_scalar(reading, setting, member, node);
}

size_t reading_errors(const struct reading *reading)
{
	return reading->report->count + reading->report->left_out;
}

int value_read(struct reading *reading, const struct setting *setting, void *base,
	       struct node *node)
{
	size_t before = reading_errors(reading);
	int r;

	if (node->is_refused)
		return 0;
	r = expand_setting(reading, setting, node);
	check_comparison(reading, setting, node);
	if (r == 0 && reading_errors(reading) == before)
		r = read_node(reading, setting, (char *)base + setting->at, node);
	if (reading_errors(reading) > before)
		node->is_refused = true;
	return r;
}

void value_report(struct reading *reading, const struct setting *setting, struct place place,
		  const char *mend, const char *format, ...)
{
	char what[MEND_MAX];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(what, sizeof(what), format, arguments);
	va_end(arguments);
	report_add(reading->report, place, mend, "%s %s", setting_short_name(setting), what);
}

typedef bool number_reader(struct str text, int64_t *out_number);

static void report_not_a(struct reading *reading, const struct setting *setting,
			 const struct node *node, const char *mend)
{
	value_report(reading, setting, node->place, mend, "is `%s`, which is not %s",
		     QUOTE(node->text), setting_type(setting));
}

/* The two ends of "1s to 10m", in the setting's own unit. */
static void read_range(const struct setting *setting, number_reader *read, int64_t *out_min,
		       int64_t *out_max)
{
	const char *middle = strstr(setting->range, " to ");

	require(middle);
	require(read(str_of(setting->range, (size_t)(middle - setting->range)), out_min));
	require(read(str_from(middle + 4), out_max));
}

/* A number in its range: true and *out; else it has been reported. */
static bool read_number(struct reading *reading, const struct setting *setting,
			const struct node *node, number_reader *read, const char *mend,
			int64_t *out)
{
	char range_mend[MEND_MAX];
	int64_t number, min, max;

	if (!read(node->text, &number)) {
		report_not_a(reading, setting, node, mend);
		return false;
	}
	read_range(setting, read, &min, &max);
	if (number < min || number > max) {
		snprintf(range_mend, sizeof(range_mend), "use %s", setting->range);
		value_report(reading, setting, node->place, range_mend,
			     "is %s, which is out of range", QUOTE(node->text));
		return false;
	}
	*out = number;
	return true;
}

static void read_size(struct reading *reading, const struct setting *setting, size_t *member,
		      const struct node *node)
{
	int64_t bytes;

	if (read_number(reading, setting, node, value_size,
			"use a number of bytes, or add KiB, MiB or GiB (powers of 1024) or KB, MB "
			"or GB (powers of 1000)",
			&bytes))
		*member = (size_t)bytes;
}

/* The processors this process may run on, at least one. */
static uint32_t count_cores(void)
{
	cpu_set_t set;
	int count;

	CPU_ZERO(&set);
	if (sched_getaffinity(0, sizeof(set), &set) != 0)
		return 1;
	count = CPU_COUNT(&set);
	if (count < 1)
		return 1;
	return count > SETTINGS_THREADS_MAX ? SETTINGS_THREADS_MAX : (uint32_t)count;
}

static void read_count(struct reading *reading, const struct setting *setting, uint32_t *member,
		       const struct node *node)
{
	int64_t count;

	if (setting->kind == KIND_THREADS && str_equal(node->text, STR("cores")))
		*member = count_cores();
	else if (read_number(reading, setting, node, value_count, "use digits only", &count))
		*member = (uint32_t)count;
}

static void read_bool(struct reading *reading, const struct setting *setting, bool *member,
		      const struct node *node)
{
	enum json_type type = yaml_keyword(node->text, true);

	if (type == JSON_TRUE || type == JSON_FALSE)
		*member = type == JSON_TRUE;
	else
		report_not_a(reading, setting, node, "use true or false");
}

/* Cut the next word off "a | b | c"; false at the end. */
static bool next_word(struct str *words, struct str *out_word)
{
	if (!str_split(words, '|', out_word))
		return false;
	*out_word = str_trim(*out_word);
	return true;
}

static void list_choices(const struct setting *setting, char mend[MEND_MAX])
{
	struct str words = str_from(setting->range), word;

	mend[0] = '\0';
	while (next_word(&words, &word)) {
		size_t used = strlen(mend);

		snprintf(mend + used, MEND_MAX - used, "%s %.*s", used ? " |" : "use",
			 STR_ARG(word));
	}
}

static void read_choice(struct reading *reading, const struct setting *setting, int *member,
			const struct node *node)
{
	struct str words = str_from(setting->range), word;
	enum json_type type = yaml_keyword(node->text, true);
	char mend[MEND_MAX];

	for (int i = 0; next_word(&words, &word); i++) {
		if (str_equal(node->text, word) ||
		    (type == JSON_TRUE && str_equal(word, STR("true"))) ||
		    (type == JSON_FALSE && str_equal(word, STR("false")))) {
			*member = i;
			return;
		}
	}
	list_choices(setting, mend);
	value_report(reading, setting, node->place, mend, "is `%s`, which is not an allowed value",
		     QUOTE(node->text));
}

/* Text without control characters, in the settings' own memory. */
static int keep_text(struct reading *reading, const struct setting *setting, struct str *member,
		     const struct node *node)
{
	if (node->text.len == 0) {
		value_report(reading, setting, node->place, "set a value, or remove the setting",
			     "is empty");
		return 0;
	}
	for (size_t i = 0; i < node->text.len; i++) {
		unsigned char c = (unsigned char)node->text.at[i];

		if ((c == '\n' || c == '\t') &&
		    strcmp(setting_short_name(setting), "description") == 0)
			continue;
		if (c < 0x20 || c == 0x7f) {
			value_report(reading, setting, node->place,
				     c == '\n' ? "write the value on one line" : "remove it",
				     "contains a control character");
			return 0;
		}
	}
	return read_keep(reading, node->text, member);
}

/* What a reader of values.h said, passed on. */
static int pass_on(struct reading *reading, const struct setting *setting, const struct node *node,
		   int r, const struct value_refusal *refusal)
{
	if (r != VALUE_REFUSED)
		return r;
	value_report(reading, setting, node->place, refusal->mend, "%s", refusal->what);
	return 0;
}

static int read_checked(struct reading *reading, const struct setting *setting, struct str *member,
			const struct node *node, int (*check)(struct str, struct value_refusal *))
{
	struct value_refusal refusal;
	int r = check(node->text, &refusal);

	if (r != 0)
		return pass_on(reading, setting, node, r, &refusal);
	return keep_text(reading, setting, member, node);
}

/* Only a name: a secret itself has no place in a file, and is not shown if it is there. */
static int read_secret_name(struct reading *reading, const struct setting *setting,
			    struct str *member, const struct node *node)
{
	if (secret_name_is_fine(node->text))
		return keep_text(reading, setting, member, node);
	value_report(reading, setting, node->place,
		     "use 1 to 64 letters, digits, `.`, `-` or `_`, and store the value with "
		     "`counterfoil secret set NAME`",
		     "is not a valid secret name");
	return 0;
}

/* One status into a set. */
static void read_status(struct reading *reading, const struct setting *setting, uint64_t member[8],
			const struct node *node)
{
	int64_t status;

	if (read_number(reading, setting, node, value_count,
			"use status codes, such as 200 or [429, 503]", &status))
		status_class_add(member, (int)status);
}

/* Reading an upstream's `currency_digits`: {IDR: 0, ISK: 2}. */

enum { DIGITS_MAX = 4, CODE_LENGTH = 3 };

static int read_currency_digits(struct reading *reading, const struct setting *setting,
				struct currency_digits *member, const struct node *map)
{
	struct arena *mem = &reading->settings->mem;

	member->overrides = arena_zalloc(mem, (map->count + 1) * sizeof(*member->overrides));
	if (!member->overrides)
		return fail(FAIL_MEMORY);
	for (const struct node *key = map->first; key; key = key->next) {
		struct str code = arena_str(mem, key->text);
		uint64_t digits;

		if (!code.at)
			return fail(FAIL_MEMORY);
		if (key->is_refused || key->value->is_refused)
			continue;
		if (strspn(code.at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != CODE_LENGTH ||
		    money_exponent(code) < 0)
			value_report(reading, setting, key->place,
				     "use an upper-case ISO 4217 code, such as IDR",
				     "contains the unknown currency `%s`", QUOTE(code));
		else if (!str_to_u64(key->value->text, DIGITS_MAX, &digits))
			value_report(reading, setting, key->value->place,
				     "use an integer from 0 to 4",
				     "has an invalid number of decimal places for %s", code.at);
		else if (!read_is_duplicate(reading, map, key))
			member->overrides[member->count++] =
				(struct currency_override){code, (int)digits};
	}
	return 0;
}

static int read_scalar(struct reading *reading, const struct setting *setting, void *member,
		       struct node *node)
{
	struct arena *mem = &reading->settings->mem;
	struct value_refusal refusal;

	switch (setting->kind) {
	case KIND_ADDRESS:
		return pass_on(reading, setting, node,
			       value_address(node->text, mem, member, &refusal), &refusal);
	case KIND_URL:
		return pass_on(reading, setting, node, value_url(node->text, mem, member, &refusal),
			       &refusal);
	case KIND_ENDPOINT:
		return pass_on(reading, setting, node,
			       value_endpoint(node->text, mem, member, &refusal), &refusal);
	case KIND_ACCOUNTS:
		return read_accounts(reading, setting, member, node);
	case KIND_PROXY:
		return read_checked(reading, setting, member, node, value_proxy);
	case KIND_DIGITS:
		return read_currency_digits(reading, setting, member, node);
	case KIND_SELECTION:
		read_bool(reading, setting, &((struct selection *)member)->is_all, node);
		return 0;
	case KIND_PATH:
	case KIND_TEXT:
		return keep_text(reading, setting, member, node);
	case KIND_HEADER:
		return read_checked(reading, setting, member, node, value_header);
	case KIND_DURATION:
		read_number(reading, setting, node, value_duration,
			    "use the units ms, s, m, h, d or w, such as 30s or 1h30m; write months "
			    "and years in days",
			    member);
		return 0;
	case KIND_SIZE:
		read_size(reading, setting, member, node);
		return 0;
	case KIND_COUNT:
	case KIND_THREADS:
		read_count(reading, setting, member, node);
		return 0;
	case KIND_BOOL:
		read_bool(reading, setting, member, node);
		return 0;
	case KIND_CHOICE:
		read_choice(reading, setting, member, node);
		return 0;
	case KIND_SENT:
		return read_checked(reading, setting, member, node, value_sent_header);
	case KIND_SECRET:
		return read_secret_name(reading, setting, member, node);
	case KIND_CREDENTIAL_HEADER:
		return str_equal_nocase(node->text, STR("Authorization"))
			       ? keep_text(reading, setting, member, node)
			       : read_checked(reading, setting, member, node, value_sent_header);
	case KIND_STATUS:
		read_status(reading, setting, member, node);
		return 0;
	default:
		return value_read_of_rule(reading, setting, member, node);
	}
}

bool read_is_item(struct reading *reading, const struct setting *setting, const struct node *item)
{
	char mend[MEND_MAX];

	if (item->is_refused)
		return false;
	if (item->kind == NODE_SCALAR && !is_nothing(item))
		return true;
	snprintf(mend, sizeof(mend), "use a list such as %s", sample(setting));
	value_report(reading, setting, item->place, mend, "has an item that is not a single value");
	return false;
}

bool read_is_repeated(const struct node *list, const struct node *item)
{
	for (const struct node *other = list->first; other != item; other = other->next) {
		if (other->kind == NODE_SCALAR && str_equal(other->text, item->text))
			return true;
	}
	return false;
}

static void report_item(struct reading *reading, const struct setting *setting,
			const struct node *item, const struct value_refusal *refusal)
{
	value_report(reading, setting, item->place, refusal->mend, "lists `%s`, which %s",
		     QUOTE(item->text), refusal->what);
}

static const struct value_refusal repeated = {"is a duplicate", "remove one of them"};

static void read_statuses(struct reading *reading, const struct setting *setting,
			  uint64_t member[8], const struct node *node)
{
	memset(member, 0, 8 * sizeof(*member));
	for (const struct node *item = node->first; item; item = item->next) {
		if (!read_is_item(reading, setting, item))
			continue;
		if (read_is_repeated(node, item))
			report_item(reading, setting, item, &repeated);
		else
			read_status(reading, setting, member, item);
	}
	if (setting->kind == KIND_STATUS && node->count == 0)
		value_report(reading, setting, node->place, "list at least one status, such as 200",
			     "is empty");
}

static int read_networks(struct reading *reading, const struct setting *setting,
			 struct network_list *member, const struct node *node)
{
	struct settings_network *networks =
		arena_alloc(&reading->settings->mem, (node->count + 1) * sizeof(*networks));
	struct value_refusal refusal;
	size_t count = 0;

	if (!networks)
		return fail(FAIL_MEMORY);
	for (const struct node *item = node->first; item; item = item->next) {
		if (!read_is_item(reading, setting, item))
			continue;
		if (value_network(item->text, &networks[count], &refusal) != 0)
			report_item(reading, setting, item, &refusal);
		else if (read_is_repeated(node, item))
			report_item(reading, setting, item, &repeated);
		else
			count++;
	}
	*member = (struct network_list){.networks = networks, .count = count};
	return 0;
}

static int read_list(struct reading *reading, const struct setting *setting, void *member,
		     struct node *node)
{
	if (node->count > SETTINGS_LIST_MAX) {
		value_report(reading, setting, node->place, "list at most 256 items",
			     "has too many items");
		return 0;
	}
	switch (setting->kind) {
	case KIND_STATUSES:
	case KIND_STATUS:
		read_statuses(reading, setting, member, node);
		return 0;
	case KIND_ACCOUNTS:
		return read_accounts(reading, setting, member, node);
	case KIND_STRINGS:
		return read_strings(reading, setting, member, node);
	case KIND_NETWORKS:
		return read_networks(reading, setting, member, node);
	case KIND_ROUTES:
	case KIND_ROUTE_PATHS:
		return read_routes(reading, setting, member, node);
	default:
		return value_read_of_rule(reading, setting, member, node);
	}
}
